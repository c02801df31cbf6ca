package checks_test

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// captures returns the first group of each match. In the pattern, ^ and $ match at each line.
func captures(pattern, text string) (all []string) {
	for _, match := range regexp.MustCompile("(?m)"+pattern).FindAllStringSubmatch(text, -1) {
		all = append(all, match[1])
	}
	return all
}

func readWorkflow(t *testing.T, name string) (stages, steps []string) {
	t.Helper()
	text := readFile(t, ".github/workflows/"+name+".yml")
	return strings.Split(strings.Join(captures(`^ +stage: \[(.*)\]`, text), ", "), ", "), captures(`^ +- run: (.*)`, text)
}

// workflowsRun returns a function that reports whether a step or a stage of a workflow has a
// command with all these words.
func workflowsRun(t *testing.T) func(words string) bool {
	t.Helper()
	var code []string
	for _, name := range []string{"ci", "nightly", "weekly"} {
		stages, steps := readWorkflow(t, name)
		code = append(code, steps...)
		for _, stage := range stages {
			body := captures(`^stage_`+stage+`\(\) \{( .*|(?:\n .*)+)`, readFile(t, ".ci/run"))
			if body == nil {
				t.Errorf("the workflow %s runs the stage %q, which .ci/run does not have", name, stage)
			}
			code = append(code, body...)
		}
	}
	commands := captures(`^([^#;\n]+)`, strings.Join(code, "\n"))
	return func(words string) bool {
		return slices.ContainsFunc(commands, func(command string) bool {
			isMissing := func(word string) bool { return !slices.Contains(strings.Fields(command), word) }
			return !slices.ContainsFunc(strings.Fields(words), isMissing)
		})
	}
}

func TestWorkflowsHaveTheStagesOfTheScript(t *testing.T) {
	t.Parallel()
	script := readFile(t, ".ci/run")
	all := []string{"race"} // the workflows run its parts
	for workflow, list := range map[string]string{"ci": "CHANGE", "nightly": "NIGHTLY", "weekly": "WEEKLY"} {
		got, _ := readWorkflow(t, workflow)
		if want := strings.Fields(captures(`^readonly `+list+`="(.*)"`, script)[0]); !slices.Equal(got, want) {
			t.Errorf("the workflow %s has the stages %q, and .ci/run has %q", workflow, got, want)
		}
		all = append(all, got...)
	}
	for _, stage := range captures(`^stage_([\w-]+)\(`, script) {
		if !slices.Contains(all, stage) {
			t.Errorf("no workflow runs the stage %s", stage)
		}
	}
}

func TestEachTargetThatTestsBelongsToAWorkflow(t *testing.T) {
	t.Parallel()
	// These targets write files, start servers or call .ci/run.
	withoutOwnTests := strings.Fields("help services generate guarantees release release-record bench site ci nightly weekly")
	var race []string
	for part := range strings.FieldsSeq(captures(`^readonly PARTS="(.*)"`, readFile(t, "scripts/test"))[0]) {
		race = append(race, "PART="+part+" scripts/test ci")
	}
	divided := map[string][]string{
		"compat-check": race,
		"test-all":     append([]string{"scripts/test callers"}, race...),
		"soak":         {"scripts/test full-size", "scripts/test long-call", "scripts/test older-rabbitmq", "SEAMBUS_TEST_SOAK=60s make bench-once"},
	}
	runs := workflowsRun(t)
	for _, target := range captures(`^([a-z-]+):.*## `, readFile(t, "Makefile")) {
		commands := divided[target]
		if commands == nil && !slices.Contains(withoutOwnTests, target) {
			commands = []string{"make " + target}
		}
		for _, command := range commands {
			if !runs(command) {
				t.Errorf("target %s: no workflow runs %s", target, command)
			}
		}
	}
}

const stageWorkflow = ".github/workflows/stage.yml"

// testedServers has the command that tests each server, and the text in a file that chooses its version.
var testedServers = []struct{ server, command, file, text string }{
	{"PostgreSQL 15", "scripts/test ci", stageWorkflow, "-bookworm"},
	{"PostgreSQL 18", "make test-newest-postgres", "scripts/test", "NEWEST_POSTGRES=18"},
	{"MariaDB 10.11", "scripts/test ci", stageWorkflow, "-bookworm"},
	{"MySQL 8.4", "make test-mysql", "scripts/services-mysql", "VERSION=8.4."},
	{"SQLite 3.54", "make test", "go.mod", "modernc.org/sqlite v1.62."},
	{"PgBouncer 1.18", "scripts/test ci", stageWorkflow, "-bookworm"},
	{"Kafka 4.2", "scripts/test ci", "scripts/services-kafka", "VERSION:-4.2."},
	{"nats-server 2.14.2", "scripts/test ci", "scripts/services", "NATS_VERSION=2.14.2"},
	{"RabbitMQ 4.2", "scripts/test ci", "scripts/services-rabbitmq", "VERSION=4.2"},
	{"RabbitMQ 3.10", "scripts/test older-rabbitmq", stageWorkflow, "-bookworm"},
	{"Redis 7.0", "make examples", stageWorkflow, "-bookworm"},
}

func TestEachServerThatTheManualCallsTestedBelongsToAWorkflow(t *testing.T) {
	t.Parallel()
	runs := workflowsRun(t)
	tested := map[string]bool{}
	for _, s := range testedServers {
		tested[s.server] = runs(s.command) && strings.Contains(readFile(t, s.file), s.text)
	}
	err := fs.WalkDir(os.DirFS(root), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && isOutsideTheSource(name):
			return fs.SkipDir
		case path.Ext(name) == ".md" && name != "CHANGELOG.md", entry.Name() == "doc.go":
			for _, server := range calledTested(readFile(t, name)) {
				if !tested[server] {
					t.Errorf("%s calls %s tested, but no workflow runs it; see testedServers", name, server)
				}
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

var (
	saysTested     = regexp.MustCompile(`(?i)\btested\b|\btests run on\b`)
	serverVersions = regexp.MustCompile(`(PostgreSQL|MariaDB|MySQL|SQLite|PgBouncer|Kafka|NATS|nats-server|RabbitMQ|Redis) (\d[\d.]*(?:(?:,| and) \d[\d.]*)*)`)
)

// calledTested returns each server with a version in the lines that call something tested.
func calledTested(text string) (servers []string) {
	for sentence := range strings.Lines(strings.ReplaceAll(text, ". ", "\n")) {
		if !saysTested.MatchString(strings.ReplaceAll(sentence, "not tested", "")) {
			continue
		}
		for _, match := range serverVersions.FindAllStringSubmatch(sentence, -1) {
			for _, version := range captures(`(\d+(?:\.\d+)*)`, match[2]) {
				servers = append(servers, match[1]+" "+version)
			}
		}
	}
	return servers
}

func TestServersThatATextCallsTestedAreFound(t *testing.T) {
	t.Parallel()
	got := calledTested("| MySQL 9.7 | tested. It needs MySQL 8 |\n| Kafka 3 | not tested |\nTests run on RabbitMQ 4.2 and 3.10.")
	if want := []string{"MySQL 9.7", "RabbitMQ 4.2", "RabbitMQ 3.10"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
