// Package doctest checks that a page of the manual shows tested code and real output.
package doctest

import (
	"log"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/seambus/seambus/internal/testkit/await"
)

// Same fails the test unless each Go block of page consists of excerpts of the files. If a file is
// YAML, this also holds for the YAML blocks. Indentation is ignored in Go. A block may leave out
// text only at an empty line that is followed by a line without indentation.
//
// Same also fails if the page has fewer than least Go blocks. Otherwise a page without readable
// blocks would pass. Paths are relative to the test's directory.
func Same(t *testing.T, least int, page string, files ...string) {
	t.Helper()
	tested := make(map[string]string)
	for _, file := range files {
		tested[strings.TrimPrefix(filepath.Ext(file), ".")] += "\n" + Read(t, file)
	}
	for language, text := range tested {
		for _, block := range Blocks(t, page, language) {
			for _, excerpt := range excerpts(block) {
				if !strings.Contains(withoutTabs(text), withoutTabs("\n"+excerpt+"\n")) {
					t.Errorf("%s shows this, but %v does not have it:\n%s", page, files, excerpt)
				}
			}
		}
	}
	if n := len(Blocks(t, page, "go")); n < least {
		t.Errorf("%s has %d Go blocks, want at least %d", page, n, least)
	}
}

func excerpts(block string) []string {
	var all []string
	for paragraph := range strings.SplitSeq(block, "\n\n") {
		if len(all) > 0 && strings.HasPrefix(paragraph, "\t") {
			all[len(all)-1] += "\n\n" + paragraph
			continue
		}
		all = append(all, paragraph)
	}
	return all
}

func withoutTabs(text string) string { return strings.ReplaceAll(text, "\t", "") }

// Outputs compares the blocks of page that are marked "text" with the outputs, in their order. Each
// block needs an output. In a block, "…" stands for any text within a line.
func Outputs(t *testing.T, page string, outputs ...string) {
	t.Helper()
	blocks := Blocks(t, page, "text")
	if len(blocks) != len(outputs) {
		t.Fatalf("%s shows %d outputs, but the test has %d:\n%s", page, len(blocks), len(outputs), strings.Join(outputs, "\n\n"))
	}
	for i, block := range blocks {
		pattern := "^" + strings.ReplaceAll(regexp.QuoteMeta(block), "…", ".*") + "$"
		if !regexp.MustCompile(pattern).MatchString(strings.TrimSpace(outputs[i])) {
			t.Errorf("%s shows\n%s\nbut the output is\n%s", page, block, outputs[i])
		}
	}
}

// Blocks returns the content of the fenced blocks of page that are marked with language.
func Blocks(t *testing.T, page, language string) []string {
	t.Helper()
	blocks := strings.Split(Read(t, page), "```"+language+"\n")[1:]
	for i, rest := range blocks {
		block, _, closed := strings.Cut(rest, "\n```\n")
		if !closed {
			t.Fatalf("%s: %s block %d has no end", page, language, i+1)
		}
		blocks[i] = block
	}
	return blocks
}

// Log collects what package log and [log/slog.Default] write until the test ends, without the
// times. The test must not be parallel.
func Log(t *testing.T) *await.Buffer {
	t.Helper()
	writer := log.Writer()
	flags := log.Flags()
	t.Cleanup(func() {
		log.SetOutput(writer)
		log.SetFlags(flags)
	})
	lines := new(await.Buffer)
	log.SetOutput(lines)
	log.SetFlags(0)
	return lines
}

// Lines returns the lines of text that match the regular expression.
func Lines(text, pattern string) string {
	return strings.Join(regexp.MustCompile("(?m)^.*(?:"+pattern+").*$").FindAllString(text, -1), "\n")
}

// Failures is a test that collects the messages of Errorf instead of failing.
type Failures struct {
	testing.TB
	await.Buffer
}

// Errorf appends the message to the buffer.
func (f *Failures) Errorf(format string, args ...any) {
	log.New(&f.Buffer, "", 0).Printf(format, args...)
}

// Read returns the content of a file.
func Read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path) //nolint:gosec // the test chooses the path
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
