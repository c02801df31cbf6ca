package trail

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/events/fate"
	"github.com/seambus/seambus/internal/events/metadata"
	"github.com/seambus/seambus/outbox"
)

// readOutbox adds an outbox's records of the events with these ids.
func (s *search) readOutbox(ctx context.Context, service string, box *outbox.Operator, ids []string) error {
	known, err := box.Records(ctx, ids...)
	if err != nil {
		return err
	}
	audit := make(map[string][]outbox.Note)
	for _, n := range known.Audit {
		audit[n.ID] = append(audit[n.ID], n)
	}
	for i := range known.Rows {
		row := &known.Rows[i]
		e := s.event(row.Topic, row.ID)
		e.learn(row.Type, row.Key, row.Source, cause(row.Metadata))
		e.recorded(row, audit[row.ID], Step{Service: service, Place: "outbox " + box.Name()})
		e.origins = append(e.origins, origin{box, row.Sequence, row.Source, e.facts})
	}
	return nil
}

// recorded adds the steps of a row. Each is like step, which names the place.
func (e *Event) recorded(row *outbox.Row, audit []outbox.Note, step Step) {
	e.facts = fate.Event{Type: row.Type, Key: row.Key, Row: row.State, Recorded: row.Recorded, Published: row.Published, Erased: IsErased(row.State, row.Class)}
	if row.State == outbox.StateScheduled {
		e.facts.Due = row.NotBefore
	}
	if e.facts.Erased {
		e.facts.Row = row.Error
	}
	e.sequence = row.Sequence
	if step.Time, step.What = row.Recorded, Recorded; !row.Due.IsZero() {
		step.Time, step.Text = cmp.Or(row.Scheduled, row.Recorded), "scheduled for "+row.Due.UTC().Format(time.RFC3339)
		e.queued = row.Recorded
	}
	for _, n := range audit {
		if n.Action == "run" && n.Rows > 0 {
			step.Text = n.Chosen + " was run " + by(n.By, n.Why)
		}
	}
	e.add(step)
	latest := row.Recorded
	for _, n := range audit {
		// The same id on another topic is another event. Some entries name their topic, in Chosen.
		if strings.HasPrefix(n.Chosen, "topic ") && !strings.HasPrefix(n.Chosen, fmt.Sprintf("topic %+q,", row.Topic)) {
			continue
		}
		if what, ok := map[string]string{"retry": Retried, "discard": Discarded, "erase": Erased}[n.Action]; ok {
			step.Time, step.What, step.Text = n.Time, what, by(n.By, n.Why)
			e.add(step)
			if what != Erased {
				latest = later(latest, n.Time)
			}
		}
		if n.Action == "drop" && row.State != outbox.StateScheduled {
			step.Time, step.What, step.Text = n.Time, Dropped, "a scheduled event with the same ID ("+n.Chosen+"); this event is not affected"
			e.add(step)
		}
	}
	if step.Time, step.What, step.Text = standing(row); step.What == Discarded {
		return // the audit entry has already added this step
	}
	// The relay marks a row only after the broker has accepted it, and a group may have handled the
	// event by then. So this step is sorted by an earlier time.
	if step.What == Published && row.Generation == 0 {
		step.place = latest
	}
	e.add(step)
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// standing returns the current state of a row as a step, and since when the row has it.
func standing(row *outbox.Row) (at time.Time, what, text string) {
	tried := count(row.Attempts, "attempt")
	trouble := ""
	if row.Error != "" {
		trouble = fmt.Sprintf("; last error: %s: %s", row.Class, row.Error)
	}
	switch row.State {
	case outbox.StatePublished:
		text = "after " + round(row.Published.Sub(row.Recorded))
		if !row.Due.IsZero() {
			text = round(row.Published.Sub(row.Due)) + " after its scheduled time"
		}
		if row.Generation > 0 {
			text = "again: " + count(row.Generation, "replay")
		}
		if row.Attempts > 1 {
			text += " and " + tried
		}
		return row.Published, Published, text + trouble
	case outbox.StateFailed:
		return row.LastAttempt, Failed, "the relay stopped retrying after " + tried + "; it stays here until an operator retries or discards it" + trouble
	case outbox.StateHeld:
		if row.Attempts == 0 {
			return time.Time{}, Waiting, "behind an unpublished event with the same key"
		}
		return row.LastAttempt, Waiting, fmt.Sprintf("%s; the next one is at %s%s", tried, row.NotBefore.UTC().Format(time.RFC3339), trouble)
	case outbox.StateScheduled:
		if !row.NotBefore.After(time.Now()) {
			return time.Time{}, Waiting, "for the relay; due since " + row.NotBefore.UTC().Format(time.RFC3339)
		}
		return time.Time{}, Waiting, "for its scheduled time, " + row.NotBefore.UTC().Format(time.RFC3339)
	case outbox.StateDiscarded:
		if IsErased(row.State, row.Class) && row.Error == outbox.StatePublished { // the error text is the former state
			return row.Published, Published, ""
		}
		return row.Published, Discarded, ""
	}
	// A group may have the event already, because the relay marks the row last.
	return time.Time{}, Waiting, "for the relay, which has not marked it as published"
}

// IsErased reports whether a row of an outbox or a parked event was erased by package erase.
func IsErased(state, class string) bool {
	return state == outbox.StateDiscarded && class == metadata.Erased
}

func by(who, why string) string { return fmt.Sprintf("by %s: %s", who, why) }

func count(n int, what string) string {
	if n == 1 {
		return "1 " + what
	}
	return fmt.Sprintf("%d %ss", n, what)
}

// round returns a duration with three digits or so.
func round(d time.Duration) string {
	d = max(d, 0)
	for _, unit := range []time.Duration{time.Second, time.Millisecond} {
		if d >= 100*unit {
			return d.Round(unit).String()
		}
	}
	return d.Round(100 * time.Microsecond).String()
}

// WithScheduled returns the rows that f selects, and those that are scheduled for a later time.
func WithScheduled(ctx context.Context, box *outbox.Operator, f outbox.Filter) ([]outbox.Row, error) {
	later := f
	later.State, later.After, later.UpTo = outbox.StateScheduled, 0, 0
	// These come first: a relay may move an event to the other rows between the two queries.
	scheduled, err := box.Rows(ctx, later)
	if err != nil && !dialect.TroubleOf(err).HidesTable() {
		return nil, err
	}
	rows, err := box.Rows(ctx, f)
	return append(rows, scheduled...), err
}
