package inboxstore

import (
	"os"
	"regexp"
	"slices"
	"testing"
)

func TestEachArrowInTheDrawingIsAnAllowedChange(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../docs/contributing/architecture.md")
	if err != nil {
		t.Fatal(err)
	}
	arrows := regexp.MustCompile(`(?m)^  ([a-z]+) --> ([a-z]+)`).FindAllStringSubmatch(string(page), -1)
	if len(arrows) == 0 {
		t.Fatal("the page has no drawing of the states")
	}
	var allowed []string
	for _, c := range changes {
		for _, from := range c.from {
			allowed = append(allowed, "  "+string(from)+" --> "+string(c.to))
		}
	}
	for _, arrow := range arrows {
		if !slices.Contains(allowed, arrow[0]) {
			t.Errorf("no change leads from %s to %s", arrow[1], arrow[2])
		}
	}
}
