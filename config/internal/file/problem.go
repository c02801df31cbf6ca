package file

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/seambus/seambus/internal/safetext/input"
	"github.com/seambus/seambus/internal/safetext/password"
	"github.com/seambus/seambus/internal/safetext/spelling"
)

// Problem is a mistake in a value, with the fields of config.Problem.
type Problem struct {
	Where             string
	Line              int
	Key, Text, Remedy string
	Unresolved        bool // a reference has no value
	Absent            bool // that reference is well formed, so another machine may have its value
}

func (d *decoder) report(p Problem) { d.Problems = append(d.Problems, p) }

func (d *decoder) bad(at origin, key, text, remedy string) {
	d.reportAt(at, at.problem(key, text, remedy))
}

func (d *decoder) reportAt(at origin, p Problem) {
	if at.doubtfulURL == "" || !slices.Contains(d.Problems, p) {
		d.report(p)
	}
}

// wrong reports an invalid value. The text of err is the problem and, after a colon, the remedy.
func (d *decoder) wrong(n *node, key, value string, err error) {
	for _, one := range Flat(err) {
		text, remedy, _ := strings.Cut(one.Error(), ": ")
		if value != "" {
			text = value + " " + text
		}
		p := n.at.problem(key, text, remedy)
		p.Unresolved = errors.Is(one, input.ErrReference)
		p.Absent = p.Unresolved && !errors.Is(one, errUnknownSource)
		d.reportAt(n.at, p)
	}
}

// Flat returns the errors that were joined by errors.Join. Other errors with several causes stay as
// they are.
func Flat(err error) []error {
	if many, ok := err.(interface{ Unwrap() []error }); ok && err.Error() == errors.Join(many.Unwrap()...).Error() {
		var all []error
		for _, e := range many.Unwrap() {
			all = append(all, Flat(e)...)
		}
		return all
	}
	if err == nil {
		return nil
	}
	return []error{err}
}

// nearestKey is like Nearest for the keys of a block. It prefers that very name in an inner block.
func nearestKey(name string, all []field) string {
	for _, f := range all {
		if inner := base(f.typ); block(inner) && slices.Contains(names(fields(inner)), name) {
			return fmt.Sprintf("did you mean %q?", f.name+"."+name)
		}
	}
	return Nearest(name, names(all))
}

// Nearest returns a remedy with the most similar name or, if none is similar, with all names.
func Nearest(name string, names []string) string {
	switch best := spelling.Nearest(name, names); {
	case best != "":
		return fmt.Sprintf("did you mean %q?", best)
	case len(names) == 0:
		return "remove it"
	default:
		return "use one of " + strings.Join(names, ", ")
	}
}

// Shown returns a value for an error message.
func Shown(text string) string {
	if password.MayBeIn(text) {
		return "(hidden)"
	}
	if runes := []rune(text); len(runes) > 60 {
		text = string(runes[:60]) + "…"
	}
	return fmt.Sprintf("%q", text)
}

// Printable returns a key for error messages. The key in the file may be any text.
func Printable(name string) string {
	quoted := Shown(name)
	if quoted == `"`+name+`"` {
		return name
	}
	return quoted
}
