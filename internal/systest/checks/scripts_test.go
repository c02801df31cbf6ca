package checks_test

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// portableScripts are those of make test and make check, which must also run on macOS.
var portableScripts = []string{"scripts/test", "scripts/check", "scripts/lint", "scripts/need-linux"}

// notOnMacOS has what bash 3.2 and BSD's programs lack, each with an example.
var notOnMacOS = map[string]string{
	`\b(declare|local|readonly|typeset) +-\w*[Agnlu]`:     "declare -A pids",
	`\b(mapfile|readarray|coproc|BASHPID|EPOCH\w+)\b`:     "mapfile -t lines",
	`\bwait -[nf]|\bshopt -s (globstar|lastpipe|inherit)`: "wait -n",
	`\$\{\w+(,|\^|@[A-Za-z])|\[-\d+\]\}|\[\[? +-v `:       "echo ${name,,}",
	`\|&|&>>|;;?&`: "make |& tee log",
	`\b(runuser|nproc|realpath|tac|sha256sum)\b|(^|[^-])\btimeout \d`:                 "timeout 5 make",
	`\bsed +(-\w*[irsz]|--)|\bsed .*(\\[+?|swb]|[a-z]\}')`:                            "sed -n '1{p}'",
	`\b(grep -\w*P|readlink -[fem]|env -[CS]|xargs -\w*[rd]|sort -V|date -d|stat -c)`: "readlink -f .",
	`\b(mktemp (-p|--)|head -n -|cp -\w*[Tu]|find .* -printf)`:                        "mktemp -p .",
}

func TestScriptsOfTestAndCheckUseOnlyWhatMacOSHas(t *testing.T) {
	t.Parallel()
	for pattern, example := range notOnMacOS {
		lacking := regexp.MustCompile(pattern)
		if !lacking.MatchString(example) {
			t.Errorf("%s does not match its example %q", pattern, example)
		}
		for _, script := range portableScripts {
			for i, line := range strings.Split(readFile(t, script), "\n") {
				if found := lacking.FindString(line); found != "" && !strings.HasPrefix(strings.TrimSpace(line), "#") {
					t.Errorf("%s:%d: macOS does not have %q", script, i+1, found)
				}
			}
		}
	}
}

// These programs replace the tools. The "tests" print their arguments and their server.
var fakePrograms = map[string]string{
	"uname": "echo Darwin",
	"git":   "case $* in *diff*) echo README.md ;; esac",
	"go": `case $* in
tool*) for last; do :; done; command -v "$last" ;;
*tools/postgres) [ -n "$FREE" ] && echo "$FREE superuser=${SUPERUSER:-true}" ;;
*tools/affected) echo bus ;;
"list -e "*) printf 'example.com/%s\n' ${LISTED:-bus} ;;
*" test "*) echo "$OUTPUT"; echo "tested on <$SEAMBUS_TEST_POSTGRES_URL> with $*"; exit "${STATUS:-0}" ;;
esac`,
	"golangci-lint": "echo linted",
	"getconf":       "echo ${PROCESSORS:-8}",
}

// onMacOS runs a copy of the scripts with fakePrograms and with only a few other programs.
func onMacOS(t *testing.T, command string, env ...string) (out string, err error) {
	t.Helper()
	dir := t.TempDir()
	bin := filepath.Join(dir, "bin")
	problems := []error{os.CopyFS(filepath.Join(dir, "scripts"), os.DirFS(root+"scripts")), os.Mkdir(bin, 0o700)}
	for name, text := range fakePrograms {
		problems = append(problems, os.WriteFile(filepath.Join(bin, name), []byte("#!/bin/sh\n"+text+"\n"), 0o700))
	}
	for _, name := range strings.Fields("awk bash cat dirname grep head mktemp nice rm sed sort tee") {
		path, err := exec.LookPath(name)
		problems = append(problems, err, os.Symlink(path, filepath.Join(bin, name)))
	}
	if err := errors.Join(problems...); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), filepath.Join(bin, "bash"), "-c", command)
	cmd.Dir, cmd.Env = dir, append(env, "PATH="+bin, "TMPDIR="+dir)
	text, err := cmd.CombinedOutput()
	return string(text), err
}

// The test is not parallel: Linux cannot run a new script while another test's child has its file open.
func TestWithoutLinuxTestAndCheckUseTheGivenServerOrSayWhatTheyLeaveOut(t *testing.T) {
	const given = "SEAMBUS_TEST_POSTGRES_URL=postgres://own"
	for _, command := range []string{"scripts/test quick", "scripts/check"} {
		for name, c := range map[string]struct {
			env        []string
			has, lacks string
			fails      bool
		}{
			"no server":       {has: "Not run: the tests on PostgreSQL", lacks: "Also passed"},
			"no server in CI": {env: []string{"CI=true"}, has: "needs Linux", lacks: "tested on", fails: true},
			"a server":        {env: []string{given, "FREE=400"}, has: "tested on <postgres://own>", lacks: "Not run"},
			"a large server":  {env: []string{given, "FREE=400"}, has: "-parallel 6", lacks: "-parallel 3"},
			"a small server":  {env: []string{given, "FREE=399"}, has: "-parallel 3", lacks: "Not run"},
			"a failed test":   {env: []string{"STATUS=1", "OUTPUT=--- FAIL: TestOne"}, has: "Failed:\n--- FAIL: TestOne", lacks: "Passed", fails: true},
			"a wrong server":  {env: []string{given}, has: "Using the PostgreSQL", lacks: "tested on", fails: true},
			"an ordinary role": {
				env: []string{given, "FREE=400", "SUPERUSER=false"},
				has: "Not run: the tests that need a superuser", lacks: "Also passed",
			},
		} {
			out, err := onMacOS(t, command, c.env...)
			if (err != nil) != c.fails || !strings.Contains(out, c.has) || strings.Contains(out, c.lacks) || strings.Contains(out, "not found") {
				t.Errorf("%s with %s: got %v, want %q and not %q in:\n%s", command, name, err, c.has, c.lacks, out)
			}
		}
	}
}

func TestRunPrintsItsSlowestPackages(t *testing.T) {
	out, err := onMacOS(t, "scripts/test quick", "OUTPUT=ok  \tquick\t9.5s\nok  \tkept\t(cached)\nFAIL\tslow\t12.0s")
	if want := "The slowest packages:\n12 s  slow\n9 s  quick\n"; err != nil || !strings.Contains(out, want) {
		t.Errorf("got %v, want %q in:\n%s", err, want, out)
	}
}

func TestMakeTestLetsGoKeepResultsAndLeavesOutMostOfWhatIsNotTheProduct(t *testing.T) {
	const listed = "LISTED=bus bus/internal/dispatch examples/fulfillment examples/jobs internal/tools/breaks internal/systest/checks internal/systest/released"
	const quick = "example.com/bus example.com/examples/fulfillment example.com/internal/systest/released example.com/bus/internal/dispatch\n"
	for setting, want := range map[string]string{
		"PACKAGES=":      "-parallel 6 " + quick,
		"CI=true":        "-count=1 " + quick,
		"PACKAGES=./...": "-count=1 example.com/internal/systest/checks\n",
	} {
		out, err := onMacOS(t, "scripts/test quick", setting, listed, "SEAMBUS_TEST_POSTGRES_URL=postgres://own", "FREE=400")
		out = regexp.MustCompile(`-gcflags=\S+ -dwarf=false `).ReplaceAllString(out, "")
		if err != nil || !strings.Contains(out, want) || strings.Contains(out, "-exec") {
			t.Errorf("with %s: got %v, want %q and no -exec in:\n%s", setting, err, want, out)
		}
	}
}

func TestMakeTestCompilesLessAtOnceOnASmallMachine(t *testing.T) {
	for settings, want := range map[string]string{
		"PROCESSORS=2 FREE=400": `-p 4 .*-dwarf=false -c=1 example`,
		"PROCESSORS=3 FREE=400": `-p 8 .*-dwarf=false example`,
		"PROCESSORS=2 FREE=399": `-p 2 -parallel 3 -gcflags`,
	} {
		out, err := onMacOS(t, settings+" scripts/test quick", "SEAMBUS_TEST_POSTGRES_URL=postgres://own")
		if err != nil || !regexp.MustCompile(want).MatchString(out) {
			t.Errorf("with %s: got %v, want %q in:\n%s", settings, err, want, out)
		}
	}
}

func TestWithoutLinuxCommandsThatStartServersRefuse(t *testing.T) {
	for _, command := range []string{"test all", "test soak", "test mysql", "test newest-postgres", "services up", "services-kafka up", "clusters", "fulldisk"} {
		out, err := onMacOS(t, "scripts/"+command)
		if err == nil || !strings.Contains(out, "needs Linux") || strings.Contains(out, "not found") {
			t.Errorf("scripts/%s: got %v, want a refusal that names Linux:\n%s", command, err, out)
		}
	}
}
