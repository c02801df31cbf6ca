// Package fate answers the question "what became of this event in this group?". It is the only place
// that decides what it means that a group has no record of an event.
//
// The stores read [Facts]. The pure function [Of] makes an [Answer] of them. Packages verify, erase,
// trail and status call it, and swapstatus gets its answers from verify. A caller leaves out the facts
// that it has not read, and then gets a less certain answer.
//
// Read facts.go first, then fate.go. tenure.go finds the periods in which a group may have run elsewhere.
package fate

import "time"

// Facts are what was read about one event and one group. All times are by this process's clock.
type Facts struct {
	Event Event
	Group *Group
	// Record is the state of the group's record of the event, or empty. It is the state of a parked event,
	// or one of the constants.
	Record string
	// Reuse is nil unless [Event.MayReuse] is true.
	Reuse *Reuse
	// InSnapshot is true if a backfill has given the group a snapshot that contains the event's change.
	InSnapshot bool
	Broker     Broker
	Now        time.Time
}

// The records of an event that is not parked.
const (
	RecordApplied = "applied"
	RecordDropped = "dropped" // the group has only the id of a stale or discarded event
	RecordTrying  = "trying"  // the group has counted attempts
	RecordEnded   = "ended"   // by a middleware, or as a dead letter outside the inbox; noted in a change of broker
	RecordErased  = "erased"  // before it was handled
)

// Event is what the producer's outbox says about an event.
type Event struct {
	Type, Key string
	// Row is the name of the row's state, or empty if no outbox has the event. An erased row has its
	// former state.
	Row    string
	Erased bool
	// Twin is true if another outbox has a row with the same topic, source and id.
	Twin bool
	// Recorded is zero if it is unknown. Published is when a relay marked the row, which may be long after
	// the broker accepted it.
	Recorded, Published time.Time
	// Due is the time of a scheduled event, or zero.
	Due time.Time
	// Producer publishes to Broker. Both are optional.
	Producer, Broker string
}

// SeenAt notes that a group had the event at t, if no outbox has it. The earliest such time stands for
// those of the row.
func (e *Event) SeenAt(t time.Time) {
	if e.Row == "" && !t.IsZero() && (e.Recorded.IsZero() || t.Before(e.Recorded)) {
		e.Recorded, e.Published = t, t
	}
}

// Group is what is known about a group and one of its topics.
type Group struct {
	// Retired is true if the group will not run again.
	Retired bool
	// Began is when the group first stored its settings, and Paused when its pause began. Both may be zero.
	Began, Paused time.Time
	// Gaps are the periods in which the group was retired; see [GapsOf].
	Gaps Gaps
	// Beginning is when the group began with new events, or zero.
	Beginning time.Time
	// Retention is how long ids are kept; zero means that none expire. An earlier retention may have deleted
	// those before KeptFrom.
	Retention time.Duration
	KeptFrom  time.Time
	// Forgotten says by key when an operator last made the group forget ids. The empty key stands for all.
	Forgotten map[string]time.Time
	// Types is nil if the group has stored none. The empty name stands for all other types.
	Types map[string]Type
	// OwnLetters is true if dead letters are stored outside the inbox, and Decoder if a decoder may give
	// events other ids.
	OwnLetters, Decoder bool
	// Backfilled is true if an operator has chosen the group's past events.
	Backfilled bool
	// Broker is the optional name of the broker that the group reads from.
	Broker string

	// Seen has the types of which the group has a record. It is nil if the caller has not read all records.
	Seen map[string]bool
	// Unlearned is true if the caller does not call [Group.Learn]. The broker may then have served the group
	// before Began.
	Unlearned bool
	// served is when the first event was published that shows that the broker served the group before Began.
	served time.Time
}

// Type says whether a group ignores a type of events.
type Type struct {
	Ignored bool
	// If the group ignored the type earlier, this ended between Sure and Until.
	Sure, Until time.Time
}

// Learn notes that the group has a record of e. parked is true if the event is or was parked.
// Learn reports whether e came straight from the broker.
func (g *Group) Learn(e *Event, parked bool) (live bool) {
	if g.Seen != nil {
		g.Seen[e.Type] = true
	}
	// An erasure discards a row that was published, and keeps its time.
	live = !parked && (e.Row == "published" || e.Row == "discarded")
	// Only such an event shows since when the broker serves the group. After a backfill an older event may
	// be a single late copy.
	shows := live && (!g.Backfilled || g.Began.IsZero())
	if start := g.start(); shows && (start.IsZero() || e.Published.Before(start)) {
		g.served = e.Published
	}
	return live
}

// markDelay is how long after the broker a relay is taken to mark a row. An event that was recorded before a
// group's beginning, and marked this soon after it, may have reached the broker on either side of it.
const markDelay = time.Minute

// leftOut reports whether the group has chosen to begin after e.
func (g *Group) leftOut(e *Event) bool {
	return !e.Recorded.IsZero() && e.Recorded.Before(g.Beginning) && e.Published.Before(g.Beginning.Add(markDelay))
}

// start returns since when the group should have all events, or zero.
func (g *Group) start() time.Time {
	if g.served.IsZero() {
		return g.Began
	}
	return g.served
}

// Broker is what the broker says about an event and a group. The zero value means that it was not asked.
type Broker struct {
	// Has is true if the event waits for the group, and Lacks if the broker will not deliver it.
	Has, Lacks bool
	// Doubt says why neither is known.
	Doubt string
}
