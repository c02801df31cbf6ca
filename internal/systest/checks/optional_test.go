package checks_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// A wrapper that forgets an optional method hides an ability in silence. So only one package asks for them.
func TestOnlyPackageBrokerAsksForOptionalInterfaces(t *testing.T) {
	t.Parallel()
	const optional = `transport\.(Beginner|Creator|Examiner|Finder|Identifier|InProcess|Inspector|Lagger|Locator|Namer|NeedsChecker|` +
		`Peeker|Pinger|Planner|Preparer|Promiser|Reporter|Retainer|TopicChecker|URLReader)\b`
	asks := regexp.MustCompile(`\.\(` + optional + `|case ` + optional)
	for _, p := range packages(t) {
		name := strings.TrimPrefix(strings.TrimPrefix(p.ImportPath, module), "/")
		if name == "internal/broker" || strings.HasPrefix(name, "examples/") || strings.HasPrefix(name, systest) {
			continue
		}
		files, _ := filepath.Glob(filepath.Join(root, name, "*.go")) // the pattern is valid
		for _, file := range files {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			if found := asks.Find(text); found != nil && !strings.HasSuffix(file, "_test.go") {
				t.Errorf("%s has %q: use broker.Of or broker.SettingsOf", file, found)
			}
		}
	}
}
