package event

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// This file has the rule for an event whose schema version is neither that of its Go type nor that of an
// upgrade. [Topic.Decode] states it.

// WithStrictVersions returns a copy of t that also rejects events with a higher minor version than
// the Go type's, such as "1.1" for "1". Such an event is dead-lettered until you deploy a consumer
// that knows its version. By default, it is accepted if its fields are compatible; see
// [Topic.Decode].
func (t *Topic) WithStrictVersions() *Topic {
	u := *t
	u.strict = true
	return &u
}

// checkVersion returns an error if a type with the version own must not get an event with the version sent.
//
// A higher major version is always rejected, because struct tags do not show whether a field matters.
// A higher minor version is checked by its fields, because an exact match would reject compatible events.
func (t *Topic) checkVersion(sent, own string) error {
	if sent == own {
		return nil
	}
	if order := compareVersions(sent, own); order == unknown || order == higherMinor && t.strict {
		return Disclose(errors.New(describeVersions(sent, own) + ", and redrive the event"))
	}
	return nil
}

// VersionWarning returns a warning if env has a higher minor version than e, and "" otherwise. e is
// the result of [Topic.Decode] for env, and may be missing fields that the newer version added. The
// bus does not log this warning.
func (t *Topic) VersionWarning(env *Envelope, e Event) string {
	if t == nil || env == nil || e == nil || len(t.upgrades[env.Type]) > 0 || compareVersions(env.SchemaVersion, versionOf(e)) != higherMinor {
		return ""
	}
	return e.EventType() + ": " + describeVersions(env.SchemaVersion, versionOf(e))
}

func describeVersions(sent, own string) string {
	return fmt.Sprintf("the event has %s, this program has %s: deploy a consumer that knows the version", versionText(sent), versionText(own))
}

func versionText(version string) string {
	if version == "" {
		return "no schema version"
	}
	return fmt.Sprintf("schema version %q", version)
}

// versionOrder is how the schema version of an event stands to that of a Go type.
type versionOrder int

const (
	notHigher   versionOrder = iota
	higherMinor              // with the same first number
	unknown                  // a higher first number, a later date, or one that cannot be compared
)

var (
	numbered = regexp.MustCompile(`^[vV]?\d{1,18}([._-]\d{1,18})*$`) // such as "2", "v1.10" and "2026-03-01"
	dated    = regexp.MustCompile(`^[vV]?(19|20)\d\d([._-]|\d{4}$)`)
)

// compareVersions compares by numbers. No version is version 1. A program with dates cannot tell whether a
// plain number is from before or after them.
func compareVersions(sent, own string) versionOrder {
	a, b := cmp.Or(sent, "1"), cmp.Or(own, "1")
	if !numbered.MatchString(a) || !numbered.MatchString(b) || dated.MatchString(b) && !dated.MatchString(a) {
		if sent == "" { // it is from before the first version
			return notHigher
		}
		return unknown
	}
	x, y := numbersOf(a), numbersOf(b)
	switch c := slices.Compare(x, y); {
	case c <= 0, c > 0 && sent == "": // also before "0.1"
		return notHigher
	case x[0] == y[0] && !dated.MatchString(a):
		return higherMinor
	}
	return unknown
}

// numbersOf leaves out zeros at the end, so that "2.0" is equal to "2". The result is never empty.
func numbersOf(version string) (all []uint64) {
	for part := range strings.FieldsFuncSeq(version, func(r rune) bool { return r < '0' || r > '9' }) {
		n, _ := strconv.ParseUint(part, 10, 64) // it has at most 18 digits
		all = append(all, n)
	}
	for len(all) > 1 && all[len(all)-1] == 0 {
		all = all[:len(all)-1]
	}
	return all
}
