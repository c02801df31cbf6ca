package config

import (
	"fmt"
	"strings"

	"github.com/seambus/seambus/internal/dialect"
	"github.com/seambus/seambus/internal/spelling"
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
		if d := spelling.Edits(name, n); d < distance {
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
