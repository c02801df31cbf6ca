package bustest

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"testing"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/outbox"
)

func newEvents(tb testing.TB, what string, list []Entry) Events {
	tb.Helper()
	return Events{tb: tb, what: what, all: list, list: list}
}

// Recorded lists the committed events in the order of the outbox: first those of the kit's outbox,
// then those of databases added with [Kit.NewDB] and [Kit.Watch].
func (k *Kit) Recorded() Events {
	k.tb.Helper()
	list, err := k.databases.recorded(context.Background())
	if err != nil {
		k.tb.Fatalf("bustest: list recorded events: %v", err)
	}
	return newEvents(k.tb, "recorded", list)
}

func (w *databases) recorded(ctx context.Context) (list []Entry, err error) {
	for i, d := range w.all() {
		rows, err := d.store.Rows(ctx, outbox.Filter{Limit: math.MaxInt32, Payload: true})
		if err != nil {
			return nil, err
		}
		for _, r := range rows {
			list = append(list, Entry{
				Topic: r.Topic, Type: r.Type, Key: r.Key, ID: r.ID, At: r.Recorded, Data: r.Payload, metadata: r.Metadata, origin: i + 1,
			})
		}
	}
	return list, nil
}

// Published lists the messages that the transport accepted, from relays and from [bus.Bus.Publish],
// without dead letters. A row that was sent twice is listed twice. Copies made by [Kit.Duplicate]
// are not listed.
func (k *Kit) Published() Events {
	return newEvents(k.tb, "published", k.seen.sentIf(func(e Entry) bool { return !e.isDeadLetter() }))
}

func (j *journal) sentIf(fits func(Entry) bool) []Entry {
	j.mu.Lock()
	defer j.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(j.sent), func(e Entry) bool { return !fits(e) })
}

// Handled lists the handler calls that succeeded. With an inbox, the transaction was committed too.
func (k *Kit) Handled() Events {
	e := k.seen.events(k.tb, "handled", &k.seen.handled)
	e.unhandled = k.unhandledEvents
	return e
}

// Skipped lists the events that were acknowledged without a handler call. Their Outcome says why,
// for example "duplicate" or "stale".
func (k *Kit) Skipped() Events { return k.seen.events(k.tb, "skipped", &k.seen.skipped) }

func (j *journal) events(tb testing.TB, what string, list *[]Entry) Events {
	tb.Helper()
	j.mu.Lock()
	defer j.mu.Unlock()
	return newEvents(tb, what, slices.Clone(*list))
}

// Retried lists the failed attempts that are followed by another one, each with its error.
func (k *Kit) Retried() Events {
	k.tb.Helper()
	type last struct {
		group, id string
		attempt   int
	}
	given := make(map[last]bool)
	for _, e := range k.DeadLettered().list {
		given[last{e.Group, e.ID, e.Attempt}] = true
	}
	failed := k.seen.events(k.tb, "retried", &k.seen.failed).list
	return newEvents(k.tb, "retried", slices.DeleteFunc(failed, func(e Entry) bool {
		return given[last{e.Group, e.ID, e.Attempt}]
	}))
}

// DeadLettered lists the dead letters in the kit's inbox and on dead-letter topics. Topic and Group
// say where the event came from. Attempt is the number of attempts.
func (k *Kit) DeadLettered() Events {
	k.tb.Helper()
	list, err := k.seen.deadLetters(context.Background(), k.in)
	if err != nil {
		k.tb.Fatalf("bustest: list dead letters: %v", err)
	}
	return newEvents(k.tb, "dead-lettered", list)
}

func (j *journal) deadLetters(ctx context.Context, in *inbox.Inbox) (list []Entry, err error) {
	parked, err := in.Parked(ctx, inbox.Filter{State: inbox.StateDead, Limit: math.MaxInt32})
	if err != nil {
		return nil, err
	}
	for _, p := range parked {
		e := entryOf(p.Topic, p.Message)
		e.ID, e.Key, e.Group, e.Attempt, e.Err, e.At = p.ID, p.Key, p.Group, p.Attempts, errors.New(p.Reason), p.Time
		list = append(list, e)
	}
	for _, e := range j.sentIf(Entry.isDeadLetter) {
		md := e.metadata
		e.Topic, e.Group, e.Err = md[event.MetaDeadTopic], md[header.DeadGroup], errors.New(md[header.DeadReason])
		if e.Attempt, err = strconv.Atoi(md[header.DeadAttempts]); err != nil {
			return nil, fmt.Errorf("attempts of %s: %w", e.ID, err)
		}
		list = append(list, e)
	}
	slices.SortStableFunc(list, func(a, b Entry) int { return a.At.Compare(b.At) })
	return list, nil
}

// isDeadLetter reports whether a published message is a dead letter on its way to a topic.
func (e Entry) isDeadLetter() bool { return e.metadata[header.DeadReason] != "" }

func (w *databases) all() []database {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.list)
}
