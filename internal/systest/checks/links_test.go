package checks_test

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/fstest"
)

func TestEachLinkLeadsToAFileAndItsHeading(t *testing.T) {
	t.Parallel()
	broken, checked := brokenLinks(t, os.DirFS(root))
	for _, link := range broken {
		t.Errorf("%s: no such file or heading", link)
	}
	if checked < 200 {
		t.Errorf("found %d links, want at least 200: the patterns do not match the files", checked)
	}
}

func TestBrokenLinksAreFound(t *testing.T) {
	t.Parallel()
	files := fstest.MapFS{}
	for name, text := range map[string]string{
		"docs/a.md":   "# The transport `sql`\n\n## Twice\n\n## Twice\n\n```sh\n# Comment\nf[T](gone)\n```\n\n[a](#twice-1) [b](#comment) `f[T](gone)`",
		"README.md":   `[a](docs/a.md#the-transport-sql) [b](docs) [c](https://example.com/x.md) [d](docs/b.md) <img src="gone.png">`,
		"a.go":        `// See docs/a.md#twice, docs/a.md#once and https://example.com/docs/x.md.` + "\n" + `const page = "../docs/c.md"`,
		"alerts.yml":  "description: See docs/ops/d.md.",
		"scripts/run": "promtool check rules docs/alerts.yml",
	} {
		files[name] = &fstest.MapFile{Data: []byte(text)}
	}
	want := []string{
		"README.md: docs/b.md", "README.md: gone.png", "a.go: docs/a.md#once", "a.go: docs/c.md",
		"alerts.yml: docs/ops/d.md", "docs/a.md: docs/a.md#comment", "scripts/run: docs/alerts.yml",
	}
	if got, _ := brokenLinks(t, files); !slices.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

var (
	fencedCode   = regexp.MustCompile("(?ms)^ *```.*?^ *```")
	inlineCode   = regexp.MustCompile("`[^`\n]*`")
	markdownLink = regexp.MustCompile(`(?:\]\(|<img src=")([^\s)"]+)`)
	webAddress   = regexp.MustCompile(`https?://[^\s)"]+`)
	// Errors, comments and alerts name a file of the manual by its path from the module's root.
	manualPath    = regexp.MustCompile(`\bdocs/[\w/-]+\.(?:md|yml|json|png|svg)(?:#[\w-]+)?`)
	pageHeading   = regexp.MustCompile(`(?m)^#{1,6} (.+)`)
	notInAnAnchor = regexp.MustCompile(`[^\pL\pN _-]`)
)

// brokenLinks returns each link that leads nowhere as "file: target", and the number of all links.
func brokenLinks(t *testing.T, files fs.FS) (broken []string, checked int) {
	t.Helper()
	err := fs.WalkDir(files, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && isOutsideTheSource(name):
			return fs.SkipDir
		case !entry.Type().IsRegular() || !mayHaveLinks(name):
			return nil
		}
		text, err := fs.ReadFile(files, name)
		for _, target := range linksOf(name, string(text)) {
			checked++
			if !linkWorks(files, target) {
				broken = append(broken, name+": "+target)
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return broken, checked
}

// isOutsideTheSource reports whether a directory has caches, tools or the data of earlier releases.
func isOutsideTheSource(dir string) bool {
	base := path.Base(dir)
	hidden := strings.HasPrefix(base, ".") && !slices.Contains([]string{".", ".ci", ".github"}, base)
	return hidden || base == "testdata" || base == "node_modules"
}

func mayHaveLinks(name string) bool {
	if path.Base(name) == "links_test.go" { // it has broken ones on purpose
		return false
	}
	isScript := slices.Contains([]string{"scripts", ".ci"}, path.Dir(name)) || name == "Makefile" || name == "bench/run"
	return isScript || slices.Contains([]string{".md", ".go", ".yml", ".yaml", ".json", ".html", ".sh"}, path.Ext(name))
}

// linksOf returns the targets of a file's links, as paths from the module's root with their anchors.
func linksOf(name, text string) (targets []string) {
	if path.Ext(name) == ".md" {
		prose := inlineCode.ReplaceAllString(fencedCode.ReplaceAllString(text, ""), "")
		for _, link := range markdownLink.FindAllStringSubmatch(prose, -1) {
			switch target := link[1]; {
			case strings.HasPrefix(target, "#"):
				targets = append(targets, name+target)
			case !strings.Contains(target, ":"):
				targets = append(targets, path.Join(path.Dir(name), target))
			}
		}
		text = markdownLink.ReplaceAllString(text, "")
	}
	if !strings.Contains(text, "docs/") {
		return targets
	}
	return append(targets, manualPath.FindAllString(webAddress.ReplaceAllString(text, ""), -1)...)
}

func linkWorks(files fs.FS, target string) bool {
	name, anchor, hasAnchor := strings.Cut(target, "#")
	if !hasAnchor {
		_, err := fs.Stat(files, name)
		return err == nil
	}
	page, err := fs.ReadFile(files, name)
	return err == nil && anchorsOf(string(page))[anchor]
}

// anchorsOf returns the anchors that GitHub gives the headings of a page.
func anchorsOf(page string) map[string]bool {
	anchors := make(map[string]bool)
	for _, heading := range pageHeading.FindAllStringSubmatch(fencedCode.ReplaceAllString(page, ""), -1) {
		first := strings.ReplaceAll(notInAnAnchor.ReplaceAllString(strings.ToLower(heading[1]), ""), " ", "-")
		anchor := first
		for n := 1; anchors[anchor]; n++ {
			anchor = first + "-" + strconv.Itoa(n)
		}
		anchors[anchor] = true
	}
	return anchors
}
