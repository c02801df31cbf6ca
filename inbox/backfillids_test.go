package inbox_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
)

func withData(id, key, data string) event.Envelope {
	env := keyed(id, key)
	env.Data = []byte(data)
	return env
}

// fromStart returns a history that ignores the position, so that a resumed backfill reads events twice.
func fromStart(all ...event.Envelope) inbox.History {
	return func(ctx context.Context, _ string, add func(*message.Message, string) error) error {
		return past(all...)(ctx, "", add)
	}
}

func TestBackfillFailsIfAnotherEventHasTheID(t *testing.T) {
	t.Parallel()
	first := withData("x", "a", "1")
	for name, c := range map[string]struct{ live, before []event.Envelope }{
		"same batch":    {before: []event.Envelope{first}},
		"earlier batch": {before: append([]event.Envelope{first}, numbered(100, 2)...)},
		"live event":    {live: []event.Envelope{first}},
	} {
		t.Run(name, func(t *testing.T) {
			onEach(t, func(t *testing.T, b *bundle) {
				run := func(last event.Envelope) error {
					_, err := b.in.Backfill(t.Context(), inbox.Backfill{
						Group: group, Topic: "orders", Progress: b.subscribe(t),
						History: func(ctx context.Context, after string, add func(*message.Message, string) error) error {
							for _, env := range c.live {
								b.live(t, new(order), env)
							}
							return fromStart(append(slices.Clone(c.before), last)...)(ctx, after, add)
						},
					})
					return err
				}
				if err := run(withData("x", "b", "2")); err == nil || !strings.Contains(err.Error(), `ID "x"`) {
					t.Fatalf("the error is %v, want one with the ID", err)
				}
				must(t, run(withData("y", "b", "2")))
				if n, want := one[int](t, b.db, `SELECT count(*) FROM seambus_parked`), len(c.live)+len(c.before)+1; n != want {
					t.Errorf("%d events are stored after the history was corrected, want %d", n, want)
				}
			})
		})
	}
}

func TestBackfillSkipsCopiesOfAnEvent(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		rekeyed := withData("rekeyed", "a", "1")
		_, err := b.in.Backfill(t.Context(), inbox.Backfill{
			Group: group, Topic: "orders", Progress: b.subscribe(t),
			History: func(ctx context.Context, after string, add func(*message.Message, string) error) error {
				// A decoder has replaced the key of the live copy, and its bytes differ, as two ciphertexts do.
				msg := deliver(withData("rekeyed", "a", "2"))
				event.Attach(msg, func(*message.Message) (*event.Envelope, error) { return new(withData("rekeyed", "decoded", "2")), nil })
				must(t, b.handle(msg, new(order).handle))
				return fromStart(rekeyed,
					withData("x", "a", "1"), withData("x", "a", "2"), withData("x", "b", "1"), withData("x", "", "2"),
					withData("keyless", "", "1"), withData("keyless", "a", "2"),
				)(ctx, after, add)
			},
		})
		if n := one[int](t, b.db, `SELECT count(*) FROM seambus_parked`); err != nil || n != 3 {
			t.Errorf("%d events are stored, want 3; the error is %v", n, err)
		}
	})
}

// A repair that stopped at the conflict would block all keys of a running group.
func TestRepairFinishesAndReportsAnEventWhoseIDIsTaken(t *testing.T) {
	t.Parallel()
	first := withData("x", "a", "1")
	for name, c := range map[string]struct{ live, before []event.Envelope }{
		"same batch":    {before: []event.Envelope{first}},
		"earlier batch": {before: append([]event.Envelope{first}, numbered(100, 2)...)},
		"live event":    {live: []event.Envelope{first}},
	} {
		t.Run(name, func(t *testing.T) {
			onEach(t, func(t *testing.T, b *bundle) {
				err := b.in.Repair(t.Context(), group, "orders", func(ctx context.Context, _ string, add func(*message.Message, string) error) error {
					for _, env := range c.live {
						b.live(t, new(order), env)
					}
					return past(append(slices.Clone(c.before), withData("x", "b", "2"), withData("y", "c", "3"))...)(ctx, "", add)
				}, "ada", "missed")
				if err == nil || !strings.Contains(err.Error(), `ID "x"`) {
					t.Errorf("the error is %v, want one with the ID", err)
				}
				if key := one[string](t, b.db, `SELECT partition_key FROM seambus_parked WHERE event_id = 'x'`); key != "a" {
					t.Errorf("the event with key %q has replaced the first one", key)
				}
				if n, want := one[int](t, b.db, `SELECT count(*) FROM seambus_audit WHERE event_id <> ''`), len(c.before)+1; n != want {
					t.Errorf("the audit log contains %d events, want %d", n, want)
				}
				if unfinished, err := b.in.UnfinishedBackfills(t.Context()); err != nil || len(unfinished) > 0 {
					t.Errorf("live events still wait for %v; the error is %v", unfinished, err)
				}
			})
		})
	}
}
