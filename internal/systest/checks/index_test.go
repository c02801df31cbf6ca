package checks_test

import (
	"path"
	"regexp"
	"strings"
	"testing"
)

// indexEntry is a link of docs/README.md to a whole page below docs.
var indexEntry = regexp.MustCompile(`\[([^\]]+)\]\((\w[\w/-]*\.md)\)`)

func TestIndexNamesEachPageByItsTitle(t *testing.T) {
	t.Parallel()
	entries := indexEntry.FindAllStringSubmatch(readFile(t, "docs/README.md"), -1)
	for _, entry := range entries {
		name, page := entry[1], "docs/"+entry[2]
		if title, _, _ := strings.Cut(readFile(t, page), "\n"); title != "# "+name {
			t.Errorf("docs/README.md calls %s %q, but the page begins with %q", page, name, title)
		}
	}
	if len(entries) < 40 {
		t.Errorf("found %d pages, want at least 40: the pattern does not match the index", len(entries))
	}
}

func TestEachPageOfTheGuideLeadsToTheNextOneOfTheIndex(t *testing.T) {
	t.Parallel()
	entries := indexEntry.FindAllStringSubmatch(readFile(t, "docs/README.md"), -1)
	checked := 0
	for i, entry := range entries {
		if path.Dir(entry[2]) != "guide" {
			continue
		}
		checked++
		page, want := "docs/"+entry[2], "docs/"+entries[i+1][2]
		_, next, _ := strings.Cut(readFile(t, page), "\n## Next\n")
		if links := linksOf(page, next); len(links) == 0 || links[0] != want {
			t.Errorf("the section Next of %s links to %q, want %s first", page, links, want)
		}
	}
	if checked < 10 {
		t.Errorf("found %d pages, want at least 10: the pattern does not match the index", checked)
	}
}
