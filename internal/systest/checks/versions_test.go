package checks_test

import (
	"go/scanner"
	"go/token"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

func TestTextsForUsersNameNoReleaseBeforeTheFirstStableOne(t *testing.T) {
	t.Parallel()
	for _, place := range earlyReleasesIn(t, os.DirFS(root)) {
		t.Errorf("%s: describe today's product, and put what an upgrade needs into docs/untagged.md", place)
	}
}

func TestNamesOfEarlyReleasesAreFound(t *testing.T) {
	t.Parallel()
	files := fstest.MapFS{}
	for name, text := range map[string]string{
		"bus/a.go":                "// As v0.5.0 does.\nconst library = `v0.14.6`",
		"bus/a_test.go":           "// As v0.5.0 does.",
		"bus/internal/b.go":       "// As v0.5.0 does.\nconst text = \"unless it is of v0.4\"\nconst key = \"v0.3.0\"",
		"console/page.html":       "<p>v0.6.0</p>",
		"guide/a.md":              "River v0.51.2\nSince v0.x.",
		"docs/untagged.md":        "From v0.5.0",
		"internal/systest/a/a.go": `const text = "rollout of v0.5.0"`,
	} {
		files[name] = &fstest.MapFile{Data: []byte(text)}
	}
	want := []string{"bus/a.go names v0.5", "bus/internal/b.go names v0.4", "console/page.html names v0.6", "guide/a.md names v0.x"}
	if got := earlyReleasesIn(t, files); !slices.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

// earlyRelease matches v0.1.0 to v0.9.0, and not the version v0.51.2 of a library.
var earlyRelease = regexp.MustCompile(`\bv0\.[1-9x]\b`)

// mayNameEarlyReleases has the page about their upgrades, and what only contributors read.
var mayNameEarlyReleases = []string{
	"docs/untagged.md", "docs/contributing", "bench", "internal/systest", "internal/testkit", "internal/tools",
}

func earlyReleasesIn(t *testing.T, files fs.FS) (places []string) {
	t.Helper()
	err := fs.WalkDir(files, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		exempt := slices.Contains(mayNameEarlyReleases, name)
		if entry.IsDir() && (exempt || isOutsideTheSource(name)) {
			return fs.SkipDir
		}
		isText := slices.Contains([]string{".md", ".go", ".html", ".yml", ".yaml"}, path.Ext(name))
		if exempt || !isText || !entry.Type().IsRegular() || strings.HasSuffix(name, "_test.go") {
			return nil
		}
		text, err := fs.ReadFile(files, name)
		for _, found := range earlyRelease.FindAllString(textForUsers(name, text), -1) {
			places = append(places, name+" names "+found)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return places
}

// textForUsers returns what a user may read of a file. Of internal code these are only the strings with
// several words, which may be printed.
func textForUsers(name string, text []byte) string {
	if path.Ext(name) != ".go" || !strings.Contains("/"+name, "/internal/") {
		return string(text)
	}
	var source scanner.Scanner
	source.Init(token.NewFileSet().AddFile(name, -1, len(text)), text, nil, 0)
	var printed []string
	for {
		_, kind, literal := source.Scan()
		if kind == token.EOF {
			return strings.Join(printed, "\n")
		}
		if kind == token.STRING && strings.Contains(literal, " ") {
			printed = append(printed, literal)
		}
	}
}
