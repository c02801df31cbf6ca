package cli

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/joho/godotenv"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/safetext/input"
)

const (
	// envMark separates a configuration from its file of variables: --config shop.yaml,env=shop.env.
	envMark = ",env="
	// envHelp ends the help of each --config that may be repeated.
	envHelp = "; FILE" + envMark + "shop.env gives it its own environment variables"

	// maxFileBytes limits a file of variables, and a configuration that has one.
	maxFileBytes = 1 << 20
	// maxValueLines limits a quoted value. A chain of certificates has about 100 lines.
	maxValueLines = 300
)

// splitConfig returns the files that a value of --config names. A file with exactly this name is a
// configuration without variables.
func splitConfig(value string) (file, envFile string, hasEnv bool) {
	if _, err := os.Stat(value); err == nil {
		return value, "", false
	}
	return strings.Cut(value, envMark)
}

// loadWithVariables is [config.Load] for a value of --config. Messages name the configuration by
// the whole value, so a command that they recommend gets the same variables.
func loadWithVariables(value string, opts ...config.Option) (*config.Config, error) {
	file, _, hasEnv := splitConfig(value)
	if !hasEnv {
		return config.Load(file, opts...)
	}
	text, err := input.ReadFile(file, maxFileBytes)
	if err != nil {
		return nil, fmt.Errorf("config: %w", err)
	}
	return parseWithVariables(value, text, opts...)
}

// parseWithVariables is [loadWithVariables] for a text that replaces the content of the file.
func parseWithVariables(value string, text []byte, opts ...config.Option) (*config.Config, error) {
	_, envFile, hasEnv := splitConfig(value)
	if !hasEnv {
		return config.Parse(value, text, opts...)
	}
	own, err := readVariables(envFile)
	if err != nil {
		return nil, err
	}
	pairs, err := own.environment(string(text))
	if err != nil {
		return nil, err
	}
	return config.Parse(value, text, append(opts, config.WithEnvironment(slices.Concat(os.Environ(), pairs)))...)
}

// dotenv is the content of a .env file. Its errors quote nothing from the file but the names
// of variables that a configuration uses, because any line may be a part of a secret.
type dotenv struct {
	file   string
	byName map[string]setting
}

type setting struct {
	value string
	line  int
	// problem says why value may not be what the user means. It matters only if the variable is used.
	problem string
}

func readVariables(file string) (*dotenv, error) {
	text, err := readText(file)
	if err != nil {
		return nil, fmt.Errorf("the file of variables after %q: %w", envMark, err)
	}
	all := &dotenv{file: file, byName: make(map[string]setting)}
	// The library's errors have no line numbers and quote the rest of the file. So it gets one
	// statement at a time: a line, or the lines of a quoted value.
	lines := strings.Split(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text), "\n")
	for at := 0; at < len(lines); {
		n := all.addFirst(lines[at:], at+1)
		if n == 0 {
			return nil, fmt.Errorf("%s:%d: %s", file, at+1, whyUnreadable(lines[at:]))
		}
		at += n
	}
	if len(all.byName) == 0 {
		return nil, fmt.Errorf("%s has no variables: write a line NAME=value for each", file)
	}
	return all, nil
}

// readText reads a regular file that has no NUL.
func readText(file string) (string, error) {
	if file == "" {
		return "", errors.New("its name is empty")
	}
	if info, err := os.Stat(file); err == nil && !info.Mode().IsRegular() {
		return "", fmt.Errorf("%s is not a regular file: a command reads it several times, so save the variables in one", file)
	}
	data, err := input.ReadFile(file, maxFileBytes)
	if err != nil {
		return "", err
	}
	if slices.Contains(data, 0) {
		return "", fmt.Errorf("%s is not text in UTF-8: save it as UTF-8", file)
	}
	return string(data), nil
}

var (
	// assignment matches the beginning of a statement. The library would also take "set NAME", or the
	// scheme of a URL, as a name.
	assignment = regexp.MustCompile(`^\s*(?:export\s+)?[A-Za-z_][\w.]*\s*(?:=|:\s)\s*(["']?)`)
	noContent  = regexp.MustCompile(`^[\s\x{a0}]*(#|$)`)
	braced     = regexp.MustCompile(`\$\{\w+\}`)
)

// addFirst adds the statement with which lines begin. It returns the number of its lines, or zero if
// it cannot be read.
func (all *dotenv) addFirst(lines []string, line int) int {
	if noContent.MatchString(lines[0]) {
		return 1
	}
	begin := assignment.FindStringSubmatch(lines[0])
	if begin == nil {
		return 0
	}
	for n := 1; n <= min(len(lines), maxValueLines); n++ {
		// The library would silently drop $NAME from a password. Text has no NUL, so that can hide the $.
		found, err := godotenv.Unmarshal(strings.ReplaceAll(strings.Join(lines[:n], "\n"), "$", "\x00") + "\n")
		if err != nil {
			continue
		}
		if len(found) != 1 {
			return 0
		}
		for name, value := range found {
			v := all.resolve(strings.ReplaceAll(value, "\x00", "$"), begin[1] == "'")
			v.line = line
			all.byName[name] = v
		}
		return n
	}
	return 0
}

// resolve replaces each ${NAME} by a variable of an earlier line, unless the value is literal.
func (all *dotenv) resolve(value string, literal bool) setting {
	v := setting{value: value}
	if strings.ContainsFunc(value, pasted) {
		v.problem = "has a typographic quote, an invisible character, or one that is not UTF-8: type the line again, and save the file as UTF-8"
	}
	if literal {
		return v
	}
	if strings.Contains(braced.ReplaceAllString(value, ""), "$") {
		v.problem = "has a $, which tools read differently: put the value in single quotes, or write ${NAME} for a variable of an earlier line"
	}
	v.value = braced.ReplaceAllStringFunc(value, func(ref string) string {
		earlier, ok := all.byName[strings.Trim(ref, "${}")]
		if !ok {
			earlier.problem = "refers to a variable that no earlier line sets: set it there, or put the value in single quotes"
		}
		v.problem = cmp.Or(v.problem, earlier.problem)
		return earlier.value
	})
	return v
}

func pasted(r rune) bool {
	return strings.ContainsRune("“”„‘’\ufffd", r) || !unicode.IsPrint(r) && !strings.ContainsRune("\t\r\n", r)
}

// whyUnreadable explains why lines do not begin with a statement.
func whyUnreadable(lines []string) string {
	if causes := input.Pasted([]byte(lines[0])); len(causes) > 0 {
		return causes[0].Text + ": " + causes[0].Remedy
	}
	if assignment.MatchString(lines[0]) {
		return "the quotes of the value do not match: end it with the quote that begins it, and write only a # comment after it"
	}
	return "is not NAME=value: write one variable on each line, and begin a comment with #"
}

// environment returns the variables as NAME=value. It refuses doubtful ones that the configuration
// uses. The others belong to the service's own code.
func (all *dotenv) environment(configuration string) (pairs []string, err error) {
	texts := []string{configuration}
	for _, v := range all.byName {
		texts = append(texts, v.value) // a variable that sets a key may refer to another one
	}
	configuration = strings.Join(texts, "\n")
	for _, name := range slices.Sorted(maps.Keys(all.byName)) {
		v := all.byName[name]
		used := strings.HasPrefix(name, "SEAMBUS_") || strings.Contains(configuration, "${env:"+name+"}")
		if used && v.problem != "" {
			err = errors.Join(err, fmt.Errorf("%s:%d: %s %s", all.file, v.line, name, v.problem))
		}
		pairs = append(pairs, name+"="+v.value)
	}
	return pairs, err
}

// ofDrivers matches the variables that pgx and the AWS SDK read from the process themselves.
var ofDrivers = regexp.MustCompile(`^(PG(HOST|PORT|DATABASE|USER|PASSWORD|PASSFILE|SERVICE|SERVICEFILE|SSL[A-Z]+|OPTIONS)|` +
	`AWS_(ACCESS_KEY_ID|SECRET_ACCESS_KEY|SESSION_TOKEN|PROFILE|REGION|ENDPOINT_URL\w*))$`)

// unseenByDrivers returns the names of those that differ from the environment of the process.
func (all *dotenv) unseenByDrivers() (names []string) {
	for _, name := range slices.Sorted(maps.Keys(all.byName)) {
		if ofDrivers.MatchString(name) && os.Getenv(name) != all.byName[name].value {
			names = append(names, name)
		}
	}
	return names
}
