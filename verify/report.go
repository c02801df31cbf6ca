package verify

import (
	"fmt"
	"slices"
	"time"

	"github.com/seambus/seambus/internal/safetext/errtext"
)

// Status summarizes a group or a report. If several statuses apply, the worst one is used.
type Status string

// The statuses, from best to worst.
const (
	// Complete means that each compared event is applied, stale, discarded or ignored, or that the group began
	// with new events after it.
	Complete Status = "complete"
	// Waiting means that nothing is lost, but events are in transit, failed, dead-lettered or
	// blocked.
	Waiting Status = "waiting"
	// Unknown means that something could not be checked.
	Unknown Status = "unknown"
	// Missing means that a group is missing events, or that a group has applied events that are
	// missing from their producer's outbox.
	Missing Status = "missing"
)

// Report is the result of a comparison.
type Report struct {
	Status Status `json:"status"`
	// At is when the comparison began.
	At time.Time `json:"at"`
	// Groups are ordered by topic and group.
	Groups []Group `json:"groups"`
	// UnreadTopics have events, but no group in the given services. They make the status [Unknown].
	UnreadTopics []string `json:"unread_topics,omitempty"`
	// Doubts are human-readable descriptions of what could not be checked, excluding the doubts of
	// individual groups.
	Doubts []string `json:"doubts,omitempty"`
}

// Group is the result for one group and topic. Each event is in one of the counts from Applied to Unknown.
// Scheduled events count when they are due.
type Group struct {
	Service string `json:"service"`
	Topic   string `json:"topic"`
	Group   string `json:"group"`
	Status  Status `json:"status"`
	// KeptFrom is set if an outbox may have deleted selected events from before this time, or the
	// inbox may have deleted their IDs. The counts do not cover those events.
	KeptFrom time.Time `json:"kept_from,omitzero"`

	Applied   int64 `json:"applied"`
	OnItsWay  int64 `json:"on_its_way"` // in the outbox, on the broker, or in the inbox before an attempt
	Failed    int64 `json:"failed"`     // in the outbox, refused by the broker
	Dead      int64 `json:"dead"`
	Held      int64 `json:"held"`      // in the inbox, behind another event of the key
	Stale     int64 `json:"stale"`     // came after a later version, or a snapshot contains it
	Discarded int64 `json:"discarded"` // by an operator, in the outbox or the inbox
	Ignored   int64 `json:"ignored"`   // the group does not handle the type, or has noted its end in a change of broker
	// BeforeGroup counts the events that the group skipped because it began with new events.
	BeforeGroup int64 `json:"before_group,omitempty"`
	Missing     int64 `json:"missing"`
	Unknown     int64 `json:"unknown"` // Doubts has the reasons, unless a repair has settled them

	// InInbox counts the OnItsWay events that the inbox has stored, which no longer depend on the
	// broker.
	InInbox int64 `json:"in_inbox,omitempty"`
	// Direct counts the applied events that never pass through an outbox: rpc requests, and events
	// from `seambus publish`. They are not in Applied and do not change Status, because there is
	// nothing to compare them with.
	Direct int64 `json:"direct,omitempty"`
	// Orphans counts applied events that their producer's outbox should still have, but does not.
	Orphans int64 `json:"orphans"`
	// Overtaken counts the missing events that can no longer be handled in order.
	Overtaken int64 `json:"overtaken"`
	// Repaired counts the events that [Repair] has parked for the group, or would park in a dry
	// run. Refused counts those that require [Order] OutOfOrder.
	Repaired int64 `json:"repaired"`
	Refused  int64 `json:"refused"`
	// Reused counts the missing events whose IDs the group has applied for other events. [Repair]
	// stores them as stale events, which take effect only after a redrive.
	Reused int64 `json:"reused"`
	// Changed counts the applied events of which an outbox has a copy with other content, such as a
	// follow-up event with a timestamp that was recorded again after a restore. Such a copy is not
	// handled, does not change Status, and [Repair] leaves it alone.
	Changed int64 `json:"changed,omitempty"`

	// Each list has at most [Options] MaxIDs events.
	MissingEvents []Event `json:"missing_events,omitempty"`
	UnknownEvents []Event `json:"unknown_events,omitempty"`
	OrphanEvents  []Event `json:"orphan_events,omitempty"`
	RefusedEvents []Event `json:"refused_events,omitempty"`
	ChangedEvents []Event `json:"changed_events,omitempty"`
	// Doubts are human-readable descriptions of what could not be checked.
	Doubts []string `json:"doubts,omitempty"`
}

// Event identifies an event in a report.
type Event struct {
	ID     string `json:"id"`
	Source string `json:"source"`
	Key    string `json:"key"`
	// Type is empty for an orphan.
	Type string `json:"type,omitempty"`
	// Overtaken is true if the group has applied or parked a later event of the key.
	Overtaken bool `json:"overtaken,omitempty"`
	// Reused is true if the group has applied another event with this ID.
	Reused bool `json:"reused,omitempty"`
	// Refusal is a human-readable reason why [Repair] skips the event's key. It is set only in
	// RefusedEvents.
	Refusal string `json:"refusal,omitempty"`
	// Dropped describes this event, and Applied the one that the group has applied under its ID.
	// They are set only in ChangedEvents, and if Reused is true.
	Dropped *Origin `json:"dropped,omitempty"`
	Applied *Origin `json:"applied,omitempty"`
}

// Origin describes one of two events with the same ID.
type Origin struct {
	// Place is a human-readable name for the event's outbox. It is empty if the event is no longer
	// in any outbox.
	Place string `json:"place,omitempty"`
	// Key is empty if the event has none, or if it is unknown.
	Key string `json:"key"`
	// At is when the dropped event was recorded, or when the applied one was handled.
	At time.Time `json:"at"`
}

func (g *Group) status() Status {
	switch {
	case g.Missing+g.Orphans > 0:
		return Missing
	case len(g.Doubts) > 0:
		return Unknown
	case g.OnItsWay+g.Failed+g.Dead+g.Held+g.Unknown > 0: // unknown events without a doubt are repaired
		return Waiting
	}
	return Complete
}

func (r *Report) status() Status {
	found := map[Status]bool{Unknown: len(r.Doubts)+len(r.UnreadTopics) > 0}
	for i := range r.Groups {
		found[r.Groups[i].Status] = true
	}
	for _, s := range []Status{Missing, Unknown, Waiting} {
		if found[s] {
			return s
		}
	}
	return Complete
}

// maxDoubts limits a list of doubts, because producers choose the sources that doubts name.
const maxDoubts = 50

// doubt adds a sentence to a list, once.
func doubt(list []string, format string, args ...any) []string {
	if text := errtext.Clean(fmt.Errorf(format, args...)); len(list) < maxDoubts && !slices.Contains(list, text) {
		return append(list, text)
	}
	return list
}
