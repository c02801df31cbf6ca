package event

import (
	"cmp"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/seambus/seambus/internal/events/jsonfields"
)

// This file has the rule for an event whose schema version is neither that of its Go type nor that of an
// upgrade. [Topic.Decode] states it.

// WithStrictVersions returns a copy of t that refuses each event whose schema version is unknown and higher
// than that of its Go type, or cannot be compared with it. Such an event waits among the dead letters until a
// program that knows the version is deployed. So deploy consumers before producers.
//
// Without it, a handler may get zero values for the fields that a new version has replaced; see [Topic.Decode].
func (t *Topic) WithStrictVersions() *Topic {
	u := *t
	u.strict = true
	return &u
}

// mismatch is such an event.
type mismatch struct {
	sent, own string       // the schema versions of the event and of rt
	rt        reflect.Type // into which data was decoded
	codec     Codec
	data      []byte
}

const deployConsumer = "deploy a consumer that knows the version"

// refusal returns an error if the event must not be handled.
func (m mismatch) refusal(strict bool) error {
	order := compareVersions(m.sent, m.own)
	if strict && order.mayBeHigher() {
		return Disclose(fmt.Errorf("%v: %s, and redrive the event", m, deployConsumer))
	}
	if order != breaking {
		return nil
	}
	if missing := m.missing(); missing != "" {
		return Disclose(fmt.Errorf("%v, and the event lacks the required fields %s: %s, and redrive the event", m, missing, deployConsumer))
	}
	return nil
}

// VersionWarning returns a text if e may have wrong values, and otherwise "". e is what [Topic.Decode] has
// returned for env, and env is not encrypted. A bus logs the text, and reports it to seambus status.
//
// There is a warning only if env and e write their schema versions differently, and one of these holds:
//
//   - The version of env is higher, or the two cannot be compared.
//   - The event lacks a required field.
//   - The version of env is lower, and its fields cannot be seen, as in Protobuf.
func (t *Topic) VersionWarning(env *Envelope, e Event) string {
	if t == nil || env == nil || e == nil || env.SchemaVersion == versionOf(e) {
		return ""
	}
	m := mismatch{sent: env.SchemaVersion, own: versionOf(e), rt: reflect.TypeOf(e), data: env.Data}
	wire := t.names[m.rt]
	if len(t.upgrades[wire]) > 0 { // Decode has upgraded the event
		return ""
	}
	m.codec, _ = t.codec(env.ContentType, m.rt) // Decode has found it
	order := compareVersions(m.sent, m.own)
	if order == breaking { // Decode has found all fields
		return fmt.Sprintf("%s: %v: %s", wire, m, deployConsumer)
	}
	switch missing := m.missing(); {
	case missing != "" && order.mayBeHigher():
		return fmt.Sprintf("%s: %v, and the event lacks the required fields %s: %s", wire, m, missing, deployConsumer)
	case missing != "":
		return fmt.Sprintf("%s: %v, and the event lacks the required fields %s: %s, or add omitempty if they are optional", wire, m, missing, deployConsumer)
	case order.mayBeHigher():
		return fmt.Sprintf("%s: %v: %s", wire, m, deployConsumer)
	case order == lower && (!m.showsFields() || jsonfields.HidesFields(m.rt, trimMark(m.data))):
		return fmt.Sprintf("%s: %v, and its fields cannot be compared: %s through an upgrade", wire, m, deployConsumer)
	}
	return ""
}

func (m mismatch) String() string {
	return fmt.Sprintf("the event has %s, this program has %s", versionText(m.sent), versionText(m.own))
}

func versionText(version string) string {
	if version == "" {
		return "no schema version"
	}
	return fmt.Sprintf("schema version %q", version)
}

// showsFields reports whether the tags of the Go type name the fields of the payload. Another codec for
// JSON, or a method UnmarshalJSON, may use other names.
func (m mismatch) showsFields() bool {
	_, standard := m.codec.(JSON)
	return standard && !jsonfields.OwnsForm(m.rt)
}

// missing lists the required fields that the payload is seen to lack. A field that can be nil is not required.
func (m mismatch) missing() string {
	if !m.showsFields() {
		return ""
	}
	return strings.Join(jsonfields.MissingValues(m.rt, trimMark(m.data)), ", ")
}

// versionOrder is how the schema version of an event stands to that of a Go type.
type versionOrder int

const (
	lower versionOrder = iota
	equal
	incomparable
	higher   // with the same first number
	breaking // a higher first number, or a later date
)

func (o versionOrder) mayBeHigher() bool { return o > equal }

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
			return lower
		}
		return incomparable
	}
	x, y := numbersOf(a), numbersOf(b)
	switch c := slices.Compare(x, y); {
	case c < 0, c > 0 && sent == "": // also before "0.1"
		return lower
	case c == 0:
		return equal
	case x[0] == y[0] && !dated.MatchString(a):
		return higher
	}
	return breaking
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
