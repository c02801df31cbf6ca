package config

import (
	"cmp"
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"net"
	"regexp"
	"slices"
	"strings"

	"github.com/seambus/seambus/config/internal/file"
	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/safetext/errtext"
	"github.com/seambus/seambus/internal/safetext/input"
	"github.com/seambus/seambus/internal/safetext/password"
)

// Problem describes one error or warning about a configuration. Its fields contain no secrets.
type Problem struct {
	// Where is the file, the environment variable or the flag that contains the value.
	Where string `json:"where"`
	// Line is the line in the file, from 1. It is zero if Where is not a file.
	Line int `json:"line,omitempty"`
	// Key is the dotted path of the setting. It is empty if the problem concerns the whole file.
	Key string `json:"key,omitempty"`
	// Text says what is wrong. It includes the value, unless this is a secret.
	Text string `json:"text"`
	// Remedy says what to write instead.
	Remedy string `json:"remedy,omitempty"`

	cause      error
	unresolved bool // a reference has no value
	absent     bool // that reference is well formed, so another machine may have its value
}

func problemOf(p file.Problem) Problem {
	return Problem{Where: p.Where, Line: p.Line, Key: p.Key, Text: p.Text, Remedy: p.Remedy, unresolved: p.Unresolved, absent: p.Absent}
}

func problemsOf(found []file.Problem) (problems []Problem) {
	for _, p := range found {
		problems = append(problems, problemOf(p))
	}
	return problems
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

// Error lists all problems of a configuration, in file order. [Load], [Open] and [Stack.Run] return
// it; use errors.As to inspect it.
type Error struct{ Problems []Problem }

// Unwrap returns the original errors of databases and brokers.
func (e *Error) Unwrap() []error {
	var causes []error
	for _, p := range e.Problems {
		if p.unresolved {
			causes = append(causes, input.ErrReference)
		}
		if p.cause != nil {
			causes = append(causes, p.cause)
		}
	}
	return causes
}

func (e *Error) Error() string {
	problems := merged(e.Problems)
	if len(problems) == 1 {
		return "config: " + problems[0].String()
	}
	lines := make([]string, 0, len(problems)+1)
	lines = append(lines, fmt.Sprintf("config: %d problems", len(problems)))
	for _, p := range problems {
		lines = append(lines, p.String())
	}
	return strings.Join(lines, "\n  ")
}

// merged returns the problems for a message that says each thing once. Parts that fail in the same
// way share a line, and only the last of the lines with the same remedy has it.
func merged(problems []Problem) (lines []Problem) {
	for _, p := range problems {
		same := slices.IndexFunc(lines, func(l Problem) bool {
			return l.cause != nil && p.cause != nil && l.Where == p.Where && l.Text == p.Text && l.Remedy == p.Remedy
		})
		if same < 0 {
			lines = append(lines, p)
		} else {
			lines[same].Key += ", " + p.Key
		}
	}
	for i, p := range lines {
		if p.cause != nil && slices.ContainsFunc(lines[i+1:], func(l Problem) bool { return l.Remedy == p.Remedy }) {
			lines[i].Remedy = ""
		}
	}
	return lines
}

// sorted returns the problems in the order of the file, followed by those of variables and flags.
// It removes duplicates.
func sorted(name string, problems []Problem) *Error {
	elsewhere := func(p Problem) int {
		if p.Where == name {
			return 0
		}
		return 1
	}
	slices.SortStableFunc(problems, func(a, b Problem) int {
		return cmp.Or(elsewhere(a)-elsewhere(b), strings.Compare(a.Where, b.Where), a.Line-b.Line)
	})
	return &Error{Problems: slices.CompactFunc(problems, func(a, b Problem) bool { return a.String() == b.String() })}
}

// problem returns a problem of the value at path.
func (c *Config) problem(text, remedy string, path ...string) Problem {
	return problemOf(c.in().file.Problem(text, remedy, path...))
}

// partName matches the beginning of an error of a part. The key of a problem already names the part.
var partName = regexp.MustCompile(`^(outbox: new|inbox|sql): `)

// failed returns a problem for the setting at path. It contains the text of err without secrets.
func (c *Config) failed(err error, path ...string) Problem {
	text := c.in().file.Scrub(strings.ReplaceAll(err.Error(), "\n", "; "))
	if path[0] != "databases" {
		text = partName.ReplaceAllString(text, "")
	}
	if len(c.in().databases) == 0 { // a database of [WithDatabase] may be missing in the file, so --config would not help
		text = strings.ReplaceAll(text, dbschema.MigrateUp+" --set "+dialect.SetLog+"`", dbschema.MigrateUp+"`") // the file names all sets
		text = dbschema.WithFlags(text, "--config", c.in().name)
	}
	remedy := ""
	if i := strings.LastIndex(text, ": run `"+dbschema.MigrateUp); i >= 0 && strings.HasSuffix(text, "`") {
		remedy = text[i+len(": "):]
		text = text[:i]
	}
	p := c.problem(text, remedy, path...)
	p.cause = err
	return p
}

// unreached returns the error for a database server that gives no connection. The drivers' own texts
// repeat the address, the user, and the cause for each try.
func (l Link) unreached(err error) error {
	if password.IsHidden(err) {
		return fmt.Errorf("%s: cannot get a connection: %w", l, err)
	}
	cause := err
	if refusal, ok := errors.AsType[interface {
		error
		SQLState() string
	}](err); ok {
		cause = refusal
	} else if network, ok := errors.AsType[*net.OpError](err); ok && network.Op == "dial" {
		text := strings.TrimPrefix(network.Err.Error(), "connect: ")
		return errtext.Reworded(fmt.Sprintf("%s does not answer: %s: check the address, and that the server is running", l, text), err)
	}
	text := fmt.Sprintf("%s: cannot get a connection: %s", l, cause)
	switch {
	case dialect.TroubleOf(err).RefusesLogin():
		text = fmt.Sprintf("%s refuses the login: %s: check the user, its password and its privileges", l, cause)
	case serverError.MatchString(cause.Error()):
		text = fmt.Sprintf("%s answers with an error: %s", l, cause)
	case isSilence(err):
		text = fmt.Sprintf("%s does not answer: %s", l, cause)
	}
	return errtext.Reworded(text, err)
}

// isSilence reports whether a connection has timed out or ended without an answer. A failed TLS handshake,
// for example, is an answer.
func isSilence(err error) bool {
	causes := []error{dialect.ErrNoAnswer, context.DeadlineExceeded, driver.ErrBadConn, io.EOF, io.ErrUnexpectedEOF}
	lostMySQL := strings.HasSuffix(err.Error(), "invalid connection") // the driver only logs the cause
	return lostMySQL || errors.As(err, new(*net.OpError)) || slices.ContainsFunc(causes, func(c error) bool { return errors.Is(err, c) })
}

// serverError matches the code in an error that PostgreSQL or MySQL has sent.
var serverError = regexp.MustCompile(`\(SQLSTATE \w+\)|\bError \d+`)
