package checks_test

import (
	"io/fs"
	"os"
	"strings"
	"testing"
)

// The count is that of `wc -w`, so it includes code and the bars of tables.
func TestManualDoesNotGrow(t *testing.T) {
	t.Parallel()
	const limit = 36_800
	var words int
	for _, part := range []string{"guide", "operations", "reference"} {
		pages, err := fs.Glob(os.DirFS(root), "docs/"+part+"/*.md")
		if err != nil || len(pages) == 0 {
			t.Fatalf("docs/%s has no pages (%v)", part, err)
		}
		for _, page := range pages {
			words += len(strings.Fields(readFile(t, page)))
		}
	}
	if words > limit {
		t.Errorf("guide, runbooks and reference have %d words, want at most %d: see CONTRIBUTING.md#rules-for-text", words, limit)
	}
}
