package fate

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/seambus/seambus/internal/events/eventid"
)

// A group's record names an event only by its id. A producer whose database was restored may give
// that id to another event, and so may a second outbox. The group then drops that event as a copy,
// or stores it under a derived ID if its key differs too.

// The kinds of answers about an event whose id has a record that may be of another event.
const (
	// KindReused is another event than the applied one, or it may be.
	KindReused = "reused"
	// KindChanged is a copy of the applied event with other content. The group is right to drop it.
	KindChanged = "changed"
	// KindTwin is one of two events in two outboxes, of which the group has applied an unknown one.
	KindTwin = "twin"
)

// Reuse is what was read about an event for which [Event.MayReuse] is true.
type Reuse struct {
	ID string
	// Handled is when the group applied the id.
	Handled time.Time
	// Key is the key in the group's record. Empty means unknown.
	Key string
	// Applied is the checksum of the event that the group applied, and Recorded that of this event.
	// Zero means unknown.
	Applied, Recorded int64
	// FollowUp is true if the event names a cause.
	FollowUp bool
	// Repaired has the keys of the further events that repairs have stored under the id, and Replaced
	// those of the applied events whose record they have taken. Old entries of the audit lack Replaced.
	Repaired, Replaced []string
	// DerivedID is the ID that the group gives to the event if its key differs, and DerivedRecord the
	// group's record of that ID. Both may be empty.
	DerivedID, DerivedRecord string
	// Retention is how long the outbox keeps rows. After that time a repeated Record adds a new row.
	Retention time.Duration
}

// MayReuse reports whether the caller must read the [Reuse] of an event. record is the group's record
// of its id. key and handled are the key and the time of that record.
func (e *Event) MayReuse(record, key string, handled time.Time) bool {
	hasContent := e.Row != "" && e.Row != "scheduled" && e.Row != "discarded" && !e.Erased
	return hasContent && (e.differsFrom(key) || record == RecordApplied && (e.Twin || e.Recorded.After(handled)))
}

// differsFrom reports whether a record with this key is of another event. Old rows have
// no keys, and an event without a key may be stored with that of its broker.
func (e *Event) differsFrom(key string) bool { return e.Key != "" && key != "" && e.Key != key }

// clockSkew is how far the time of recording may be wrong. It matters only without checksums.
const clockSkew = time.Minute

// reused judges an event with a [Reuse]. It returns false if the group's record answers for the event.
func (f *Facts) reused() (Answer, bool) {
	e, r := &f.Event, f.Reuse
	if r == nil {
		return Answer{}, false
	}
	if r.DerivedRecord != "" {
		own := *f
		own.Record, own.Reuse = r.DerivedRecord, nil
		a := Of(&own)
		a.Reason = strings.TrimPrefix(a.Reason+"; another event has its ID, so the group has it as "+r.DerivedID, "; ")
		return a, true
	}
	if e.differsFrom(r.Key) && !r.hasHad(e.Key) {
		return f.underOtherKey(), true
	}
	later := e.Recorded.Sub(r.Handled)
	// The checksum says nothing about the events that the group had before such a repair.
	replaced := len(r.Repaired) > 0 && later <= 0
	if f.Record != RecordApplied || replaced {
		return Answer{}, false
	}
	if r.Applied == 0 || r.Recorded == 0 {
		if e.Twin && !f.derivedID() {
			const reason = "two outboxes have an event with this ID, the group has handled only one, and their contents cannot be compared"
			return Answer{State: Unknown, Kind: KindTwin, Reason: reason}, true
		}
		afterRetention := r.Retention > 0 && later > r.Retention-clockSkew
		const reason = "the event was recorded after the group had handled its ID, and it is unknown whether both are the same event"
		return Answer{State: Unknown, Kind: KindReused, Reason: reason}, later > clockSkew && !afterRetention && !eventid.Uncounted(r.ID)
	}
	if f.derivedID() {
		const reason = "the group has handled it with different content, and skips this one as a duplicate"
		return Answer{State: Applied, Kind: KindChanged, Reason: reason}, r.Applied != r.Recorded
	}
	const reason = "the group has handled another event with its ID, and skips this one as a duplicate"
	return Answer{State: Missing, Kind: KindReused, Reason: reason, Open: true}, r.Applied != r.Recorded
}

// hasHad reports whether the group has had an event of this key under the id. If a repair has not noted
// the first key, any key may be that one, and another repair could apply its event twice.
func (r *Reuse) hasHad(key string) bool {
	firstUnknown := len(r.Repaired) > 0 && len(r.Replaced) == 0
	return firstUnknown || slices.Contains(r.Repaired, key) || slices.Contains(r.Replaced, key)
}

// underOtherKey judges an event whose id the group has for another key.
func (f *Facts) underOtherKey() Answer {
	if f.Record != RecordApplied { // a repair can use the id only after that event has taken effect
		const reason = "the group has stored or discarded an event with the same ID and another key, and has no record of this one"
		return Answer{State: Unknown, Reason: reason, Open: true}
	}
	reason := fmt.Sprintf("the group has handled its ID for key %q, and has no record of the event with key %q", f.Reuse.Key, f.Event.Key)
	return Answer{State: Missing, Kind: KindReused, Reason: reason, Open: true, OtherKey: true}
}

// derivedID reports whether the id says which event it is, whatever the event contains. That is so for
// the derived id of a follow-up event. Any other derived id may come from a counter, through
// event.DeriveID, or from a schedule that runs on two outboxes.
func (f *Facts) derivedID() bool {
	id, err := uuid.Parse(f.Reuse.ID)
	return err == nil && (eventid.HasTimeOfCause(id) || id.Version() == 8 && f.Reuse.FollowUp)
}
