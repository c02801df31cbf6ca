package status

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/transport"
)

// Level says how bad something is.
type Level int

// The levels. Unknown is above Warning, because it may hide anything.
const (
	Fine Level = iota
	Warning
	Unknown
	Critical
)

func (l Level) String() string { return [...]string{"fine", "warning", "unknown", "critical"}[l] }

// MarshalText returns the level's name.
func (l Level) MarshalText() ([]byte, error) { return []byte(l.String()), nil }

// Place names what a problem is about. Fields that do not apply are empty.
type Place struct {
	Service string `json:"service,omitempty"`
	Outbox  string `json:"outbox,omitempty"`
	Topic   string `json:"topic,omitempty"`
	Group   string `json:"group,omitempty"`
}

// Where returns the place for people.
func (p Place) Where() string {
	part := ""
	switch {
	case p.Group != "":
		part = "group " + p.Group + " on " + cmp.Or(p.Topic, "an unknown topic")
	case p.Outbox != "":
		part = "outbox " + p.Outbox
	}
	return strings.Trim(p.Service+", "+part, ", ")
}

// Problem is one reason why something is not fine.
type Problem struct {
	Place
	Level Level `json:"status"`
	// Kind is a label of metrics, so its values must stay. docs/tables/problems.md lists them.
	Kind string `json:"problem"`
	Text string `json:"text"`
}

// Verdict is a list of problems, worst first, with the level of the worst one.
type Verdict struct {
	Level    Level
	Problems []Problem
}

// Add adds problems.
func (v *Verdict) Add(problems ...Problem) {
	v.Problems = append(v.Problems, problems...)
	slices.SortStableFunc(v.Problems, func(a, b Problem) int { return cmp.Compare(b.Level, a.Level) })
	if len(v.Problems) > 0 {
		v.Level = v.Problems[0].Level
	}
}

// Report is the judgement of all services. Its lists begin with the worst.
type Report struct {
	Verdict
	Outboxes []*Outbox
	Groups   []*Group
	// NotCompared says what is unknown about how the services fit together. It does not change the level,
	// because the given services may be a right part of a larger system.
	NotCompared []string

	unread []unread
}

// Outbox is the judgement of an outbox.
type Outbox struct {
	Place
	Verdict
	OutboxFacts
}

// Group is the judgement of a group on one topic.
type Group struct {
	Place
	Verdict
	// GroupState includes the events that wait in the inbox.
	transport.GroupState
	// Estimated is true if the age comes from outboxes and inbox, because the broker does not tell it.
	Estimated bool
	// Inbox is nil if no inbox knows the group.
	Inbox  *inbox.Activity
	Parked ParkedFacts
	// Failing are the events that wait for another attempt. A few of them are not a problem.
	Failing Failing
	// Trouble is set if the problem "failing" is not about these events, but about an outage or watchers.
	Trouble *Cause
	// Processes are those that report, the latest first.
	Processes []consume.Member

	work      work
	waited    time.Duration // an event that the group can read has waited at least this long, also if the age is unknown
	repaired  time.Duration // see Age.Repaired
	ageDoubt  string        // why the age is unknown
	unread    []unread      // its broker, if that has failed for this group
	uncounted bool          // the lag comes from outboxes and inbox, so other events may wait
	declared  bool
	silent    []inboxstore.Silent
	seenBy    *Facts
}
