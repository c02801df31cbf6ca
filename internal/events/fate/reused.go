package fate

import (
	"time"

	"github.com/google/uuid"
)

// A group's record names an event only by its id. A producer whose database was restored may give
// that id to another event, which the group then drops as a copy.

// KindReused is the kind of an answer about an event that was recorded after its id was applied.
const KindReused = "reused"

// Reuse is what was read about an event whose id the group had applied before it was recorded.
type Reuse struct {
	ID string
	// Handled is when the group applied the id.
	Handled time.Time
	// Applied is the checksum of the event that the group applied, and Recorded that of this event.
	// Zero means unknown.
	Applied, Recorded int64
	// Retention is how long the outbox keeps rows. After that time a repeated Record adds a new row.
	Retention time.Duration
}

// MayReuse reports whether the caller must read the [Reuse] of an event. record is the group's record
// of its id, and handled the time of that record.
func (e *Event) MayReuse(record string, handled time.Time) bool {
	hasContent := e.Row != "" && e.Row != "scheduled" && e.Row != "discarded" && !e.Erased
	return record == RecordApplied && hasContent && e.Recorded.After(handled)
}

// clockSkew is how far the time of recording may be wrong. It matters only without checksums.
const clockSkew = time.Minute

// reused judges an event with a [Reuse]. It returns false if the event is a copy of the applied one.
func (f *Facts) reused() (Answer, bool) {
	r := f.Reuse
	if r == nil {
		return Answer{}, false
	}
	if r.Applied != 0 && r.Recorded != 0 {
		const reason = "the group has applied another event with its id, and drops this one as a copy"
		return Answer{State: Missing, Kind: KindReused, Reason: reason, Open: true}, r.Applied != r.Recorded
	}
	later := f.Event.Recorded.Sub(r.Handled)
	afterRetention := r.Retention > 0 && later > r.Retention-clockSkew
	const reason = "the event was recorded after the group had applied its id, and it is unknown whether both are the same event"
	return Answer{State: Unknown, Kind: KindReused, Reason: reason}, later > clockSkew && !afterRetention && !uncounted(r.ID)
}

// uncounted reports whether an id cannot come from a counter: it is a random UUID, or one that a
// saga has derived from the event's content.
func uncounted(id string) bool {
	parsed, err := uuid.Parse(id)
	version := parsed.Version()
	return err == nil && parsed.Variant() == uuid.RFC4122 && (version == 4 || version == 7 || version == 8)
}
