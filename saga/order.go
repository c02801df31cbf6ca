package saga

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/store/sagastore"
)

// maxDeadlinesAtOnce keeps a transaction short if a deadline sets itself again and again.
const maxDeadlinesAtOnce = 100

var errManyDeadlines = event.Disclose(errors.New("the instance has many earlier deadlines to run first"))

// endOfTime is after each result of placeOf.
var endOfTime = time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC)

// placeOf returns the time with which an event is compared with deadlines. It is never in the future,
// so that a producer's wrong clock cannot run a deadline early. An event without a time is before
// all deadlines.
func placeOf(env *event.Envelope) time.Time {
	if now := time.Now(); env.Time.After(now) {
		return now
	}
	return env.Time
}

// catchUp runs the deadlines before limit, and the stored events up to limit, in the order of their
// times. It takes the deadlines from the state, so it does not matter where their events are.
func (r *runner[S]) catchUp(ctx context.Context, in *Instance[S], limit time.Time) error {
	for n := 0; ; n++ {
		if err := r.applyStored(ctx, in, limit); err != nil {
			return err
		}
		name, due := in.deadlineBefore(limit)
		if !due {
			return nil
		}
		if n == maxDeadlinesAtOnce {
			return errManyDeadlines
		}
		if err := r.runDeadline(ctx, in, name); err != nil {
			return r.wrap(fmt.Sprintf("deadline %.30q", name), err)
		}
	}
}

// deadlineBefore returns the earliest deadline before t. It leaves out a deadline that has run in this
// transaction, and was not set to a later time: it would never end.
func (in *Instance[S]) deadlineBefore(t time.Time) (first string, found bool) {
	for name, d := range in.row.Deadlines {
		if last, ran := in.ran[name]; ran && !d.At.After(last) {
			continue
		}
		if d.At.Before(t) || found && d.At.Equal(t) && name < first {
			first, found = name, true
			t = d.At
		}
	}
	return first, found
}

// applyStored applies the stored events up to limit, and stops at one that must follow a deadline.
// That event stays stored, and the deadline's delivery applies it. The start cannot wait for the
// deadline instead, because an answer that was in time may be behind the start in its lane.
func (r *runner[S]) applyStored(ctx context.Context, in *Instance[S], limit time.Time) error {
	for len(in.row.Early) > 0 {
		early := in.row.Early[0]
		place := placeOf(early.Envelope)
		if _, follows := in.deadlineBefore(place); follows || place.After(limit) {
			return nil
		}
		in.row.Early = in.row.Early[1:]
		if err := r.applyEarly(ctx, in, early); err != nil {
			return r.wrap(fmt.Sprintf("early event %q of topic %q", early.Envelope.ID, early.Topic), err)
		}
	}
	return nil
}

// limitFor returns up to when an instance must catch up before an event. The order of a key is
// stronger than the times, so the event follows the stored ones of its key.
func limitFor(row *sagastore.Instance, topic string, env *event.Envelope) time.Time {
	limit := placeOf(env)
	for _, early := range row.Early {
		sameLane := early.Topic == topic && early.Envelope.PartitionKey == env.PartitionKey
		if place := placeOf(early.Envelope); sameLane && place.After(limit) {
			limit = place
		}
	}
	return limit
}

// sortByTime sorts early events by their times. Those of one key in one topic keep their order.
func sortByTime(events []sagastore.Early) {
	places := make(map[*event.Envelope]time.Time, len(events))
	for i, e := range events {
		places[e.Envelope] = e.Envelope.Time
		for _, ahead := range events[:i] {
			sameLane := ahead.Topic == e.Topic && ahead.Envelope.PartitionKey == e.Envelope.PartitionKey
			if sameLane && ahead.Envelope.Time.After(places[e.Envelope]) {
				places[e.Envelope] = ahead.Envelope.Time
			}
		}
	}
	slices.SortStableFunc(events, func(a, b sagastore.Early) int { return places[a.Envelope].Compare(places[b.Envelope]) })
}
