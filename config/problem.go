package config

import (
	"fmt"
	"strings"

	"github.com/seambus/seambus/internal/dialect"
)

// Problem is something that is wrong with a configuration. Its fields contain no secrets.
type Problem struct {
	// Where is the file, the environment variable or the flag that contains the value.
	Where string `json:"where"`
	// Line is the line in the file, from 1. It is zero if Where is not a file.
	Line int `json:"line,omitempty"`
	// Key is the full key, with dots between its parts. It is empty if the problem is the file as a
	// whole.
	Key string `json:"key,omitempty"`
	// Text says what is wrong. It includes the value, unless this is a secret.
	Text string `json:"text"`
	// Remedy says what to write instead.
	Remedy string `json:"remedy,omitempty"`

	cause error
}

func (p Problem) String() string {
	var b strings.Builder
	b.WriteString(p.Where)
	if p.Line > 0 {
		fmt.Fprintf(&b, ":%d", p.Line)
	}
	for _, part := range []string{p.Key, p.Text, p.Remedy} {
		if part == "" {
			continue
		}
		if b.Len() > 0 {
			b.WriteString(": ")
		}
		b.WriteString(part)
	}
	return b.String()
}

// Error contains all problems of a configuration, in the order of the file. [Load], [Open] and
// [Stack.Run] return it; find it with errors.As.
type Error struct{ Problems []Problem }

// Unwrap returns the original errors of databases and brokers.
func (e *Error) Unwrap() []error {
	var causes []error
	for _, p := range e.Problems {
		if p.cause != nil {
			causes = append(causes, p.cause)
		}
	}
	return causes
}

func (e *Error) Error() string {
	if len(e.Problems) == 1 {
		return "config: " + e.Problems[0].String()
	}
	lines := make([]string, 0, len(e.Problems)+1)
	lines = append(lines, fmt.Sprintf("config: %d problems", len(e.Problems)))
	for _, p := range e.Problems {
		lines = append(lines, p.String())
	}
	return strings.Join(lines, "\n  ")
}

// nearest returns a remedy with the most similar name or, if none is similar, with all names.
func nearest(name string, names []string) string {
	best, distance := "", max(2, len(name)/3)+1
	for _, n := range names {
		if d := edits(name, n); d < distance {
			best, distance = n, d
		}
	}
	switch {
	case best != "":
		return fmt.Sprintf("did you mean %q?", best)
	case len(names) == 0:
		return "leave it out"
	default:
		return "use one of " + strings.Join(names, ", ")
	}
}

// edits returns the number of different letters in two words (Levenshtein distance).
func edits(a, b string) int {
	if len(a) > 100 {
		return len(a)
	}
	one := func(byte) int { return 1 }
	return distance([]byte(a), []byte(b), one, func(x, y byte) int {
		if x == y {
			return 0
		}
		return 1
	})
}

// distance returns the lowest cost of changing a into b. Adding an element costs 1.
func distance[T any](a, b []T, remove func(T) int, replace func(x, y T) int) int {
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for _, x := range a {
		diagonal := row[0]
		row[0] += remove(x)
		for j, y := range b {
			replaced := diagonal + replace(x, y)
			diagonal = row[j+1]
			row[j+1] = min(replaced, row[j+1]+remove(x), row[j]+1)
		}
	}
	return row[len(b)]
}

// shown returns a value for an error message.
func shown(text string) string {
	if runes := []rune(text); len(runes) > 60 {
		text = string(runes[:60]) + "…"
	}
	return fmt.Sprintf("%q", text)
}

// failed returns a problem for the setting at path. It contains the text of err without secrets.
func (c *Config) failed(err error, path ...string) Problem {
	text := c.in().resolver.scrub(strings.ReplaceAll(err.Error(), "\n", "; "))
	if len(c.in().databases) == 0 { // a database of [WithDatabase] may be missing in the file, so --config would not help
		text = dialect.WithFlags(text, "--config", c.in().name)
	}
	p := c.problem(text, "", path...)
	p.cause = err
	return p
}
