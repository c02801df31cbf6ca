package checks_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	runbookURL     = regexp.MustCompile(`runbook_url: ".*/docs/operations/([a-z-]+\.md)#([a-z-]+)"`)
	runbookHeading = regexp.MustCompile(`(?m)^#+ (.+)`)
	toAnchor       = strings.NewReplacer(" ", "-", "'", "", "?", "", ",", "")
)

// An alert and the table in on-call.md must lead to the same heading.
func TestEachAlertLinksToItsRunbook(t *testing.T) {
	t.Parallel()
	rows := strings.Split(readFile(t, "docs/operations/on-call.md"), "\n")
	for _, rule := range strings.Split(readFile(t, "docs/alerts.yml"), "- alert: ")[1:] {
		alert, _, _ := strings.Cut(rule, "\n")
		link := runbookURL.FindStringSubmatch(rule)
		if link == nil {
			t.Errorf("%s has no runbook_url with a page and a heading", alert)
			continue
		}
		page, anchor := link[1], link[2]
		headings := runbookHeading.FindAllStringSubmatch(readFile(t, "docs/operations/"+page), -1)
		if !slices.ContainsFunc(headings, func(h []string) bool { return toAnchor.Replace(strings.ToLower(h[1])) == anchor }) {
			t.Errorf("%s: %s has no heading for #%s", alert, page, anchor)
		}
		leadsThere := func(row string) bool {
			return strings.Contains(row, "`"+alert+"`") && strings.Contains(row, "#"+anchor+")")
		}
		if !slices.ContainsFunc(rows, leadsThere) {
			t.Errorf("on-call.md has no row that leads from %s to #%s", alert, anchor)
		}
	}
}

func TestOnCallHasARowForEachProblemOfTheStatus(t *testing.T) {
	t.Parallel()
	names := func(row, page string) []string {
		all := captures("`(\\w+)`", strings.Join(captures(row, readFile(t, page)), " "))
		slices.Sort(all)
		return slices.Compact(all)
	}
	listed := names(`^\| (?:critical|warning|unknown)[a-z ]* \| ([^|]+)`, "docs/tables/problems.md")
	if onCall := names(`^\| [^|]+ \|([^|]*)\|[^|]*\|[^|]+\|$`, "docs/operations/on-call.md"); !slices.Equal(onCall, listed) || len(listed) < 20 {
		t.Errorf("on-call.md has rows for %q, and problems.md lists %q", onCall, listed)
	}
}

// captures returns the first group of each match. In the pattern, ^ and $ match at each line.
func captures(pattern, text string) (all []string) {
	for _, match := range regexp.MustCompile("(?m)"+pattern).FindAllStringSubmatch(text, -1) {
		all = append(all, match[1])
	}
	return all
}
