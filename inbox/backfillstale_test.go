package inbox_test

import (
	"context"
	"database/sql"
	"iter"
	"strings"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/events/metadata"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport/memory"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// backfill runs a backfill, during which the broker delivers live. It returns when all is handled.
func (b *bundle) backfill(t *testing.T, o *order, history inbox.History, live ...event.Envelope) {
	t.Helper()
	b.replaying(t, o.handle)
	_, err := b.in.Backfill(t.Context(), inbox.Backfill{
		Group: group, Topic: "orders", History: func(ctx context.Context, after string, add func(*message.Message, string) error) error {
			for _, e := range live {
				b.live(t, o, e)
			}
			return history(ctx, after, add)
		},
	})
	must(t, err)
	b.await(t, 0, `SELECT count(*) FROM seambus_held`)
}

func (b *bundle) wantDropped(t *testing.T, ids ...string) {
	t.Helper()
	b.wantStale(t, "") // they are expected, so they raise no alert
	for _, id := range ids {
		if h, err := b.in.Records(t.Context(), id); err != nil || len(h.Handled) != 1 || !h.Handled[0].Dropped {
			t.Errorf("%s is recorded as %+v, %v, want dropped", id, h, err)
		}
	}
}

// changed is an event of key k without a version.
type changed struct{ ID string }

func (changed) EventType() string    { return "order.changed" }
func (changed) PartitionKey() string { return "k" }
func (c changed) EventID() string    { return c.ID }

func TestEventsFromBeforeTheHistoryDoNotFollowIt(t *testing.T) {
	t.Parallel()
	for name, since := range map[string]time.Time{"since": time.Now().Add(-time.Hour), "retention": {}} {
		t.Run(name, func(t *testing.T) {
			onEach(t, func(t *testing.T, b *bundle) {
				broker, old := memory.New(), 2*time.Hour
				defer func() { must(t, broker.Close()) }()
				if since.IsZero() {
					old += 24 * time.Hour
				}
				box, err := outbox.New(b.db, broker, outbox.WithMigrate(), outbox.WithRetention(24*time.Hour))
				must(t, err)
				must(t, box.InTx(t.Context(), func(tx *sql.Tx) error {
					return box.Record(t.Context(), tx, event.NewTopic("orders", changed{}), changed{"4"}, changed{"5"})
				}))
				op, err := box.Operator()
				must(t, err)
				aged := func(id, key string, age time.Duration) event.Envelope {
					return event.Envelope{ID: id, Source: "orders", Type: "order.changed", PartitionKey: key, Time: time.Now().Add(-age)}
				}
				o := new(order)
				b.backfill(t, o, op.History("orders", since), aged("1", "k", old))

				b.in = b.again(t) // the rest arrives after a restart
				b.live(t, o, aged("2", "k", old))
				batch := []*message.Message{deliver(aged("3", "k", old)), deliver(aged("no-history", "l", old))}
				must(t, b.in.Batch(t.Context(), group, batch, func(_ context.Context, msgs []*message.Message) error {
					if len(msgs) != 1 || msgs[0].UUID != "no-history" {
						t.Errorf("the batch has %d events, the first is %s", len(msgs), msgs[0].UUID)
					}
					return nil
				}))
				foreign, replayed := aged("other-source", "k", old), aged("replayed", "k", old)
				foreign.Source, replayed.Metadata = "app", map[string]string{header.Generation: "1"}
				for _, e := range []event.Envelope{aged("slow-clock", "k", time.Minute), foreign, replayed} {
					b.live(t, o, e)
				}
				if got := o.of("k"); got != "4 5 slow-clock other-source replayed" {
					t.Errorf("handled %s", got)
				}
				b.wantDropped(t, "1", "2", "3")
			})
		})
	}
}

// Versions go back, for example, after a restore of the producer. An event is stale only if the group has
// handled a higher version, and it does not handle the events from before the history.
func TestVersionOfAnEventFromBeforeTheHistoryMakesNoEventStale(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		begins := time.Now().Add(-time.Hour)
		old := func(id, key string, version uint64) event.Envelope {
			e := versioned(id, key, version)
			e.Time = begins.Add(-time.Hour)
			return e
		}
		current := func(id, key string, version uint64) event.Envelope {
			e := versioned(id, key, version)
			e.Time = time.Now()
			return e
		}
		var history []event.Envelope
		for _, key := range []string{"parked", "live", "batch", "mixed"} {
			e := current("past-"+key, key, 1)
			e.Metadata = map[string]string{metadata.HistoryBegins: begins.Format(time.RFC3339Nano)}
			history = append(history, e)
		}
		o := new(order)
		batch := func(events ...event.Envelope) {
			var msgs []*message.Message
			for _, e := range events {
				msgs = append(msgs, deliver(e))
			}
			must(t, b.in.Batch(t.Context(), group, msgs, func(_ context.Context, msgs []*message.Message) error {
				for _, msg := range msgs {
					if _, err := o.handle(msg); err != nil {
						return err
					}
				}
				return nil
			}))
		}

		b.backfill(t, o, past(history...), old("old-parked", "parked", 9), current("parked", "parked", 2))
		b.live(t, o, old("old-live", "live", 9))
		batch(old("old-batch", "batch", 9), current("live", "live", 2))
		batch(old("old-mixed", "mixed", 9), old("old-lower", "mixed", 8), current("mixed", "mixed", 2), current("batch", "batch", 2))

		for _, key := range []string{"parked", "live", "batch", "mixed"} {
			if got, want := o.of(key), "past-"+key+" "+key; got != want {
				t.Errorf("handled %q, want %q", got, want)
			}
		}
		b.wantDropped(t, "old-parked", "old-live", "old-batch", "old-mixed", "old-lower")
	})
}

// The group runs already, and is behind. Its backlog is not in the history, so it must not be dropped.
func TestBackfillOutOfOrderKeepsTheBacklogOfTheGroup(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		broker := memory.New()
		defer func() { must(t, broker.Close()) }()
		box, err := outbox.New(b.db, broker, outbox.WithMigrate())
		must(t, err)
		must(t, box.InTx(t.Context(), func(tx *sql.Tx) error {
			return box.Record(t.Context(), tx, event.NewTopic("orders", changed{}), changed{"3"})
		}))
		op, err := box.Operator()
		must(t, err)
		o := new(order)
		b.live(t, o, keyed("1", "k"))
		b.replaying(t, o.handle)
		history := op.History("orders", time.Now().Add(-time.Hour))
		_, err = b.in.Backfill(t.Context(), inbox.Backfill{Group: group, Topic: "orders", History: history, OutOfOrder: true})
		must(t, err)
		b.await(t, 0, `SELECT count(*) FROM seambus_held`)

		b.live(t, o, event.Envelope{ID: "2", Source: "orders", Type: "order.changed", PartitionKey: "k", Time: time.Now().Add(-2 * time.Hour)})
		if got := o.of("k"); got != "1 3 2" {
			t.Errorf("handled %s", got)
		}
	})
}

func snapshots(all ...saved) inbox.History {
	return inbox.HistoryOf(event.NewTopic("orders", saved{}), "shop", func(context.Context, string) iter.Seq2[event.Event, error] {
		return func(yield func(event.Event, error) bool) {
			for _, e := range all {
				if !yield(e, nil) {
					return
				}
			}
		}
	})
}

func TestVersionOfASnapshotIsNotAppliedAgain(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		const v = 1<<63 + 3
		o := new(order)
		b.backfill(t, o, snapshots(saved{"k", "head", v}, saved{"k", "lines", v}), versioned("early", "k", v))
		for _, e := range []event.Envelope{versioned("late", "k", v), versioned("older", "k", v-1), keyed("plain", "k"), versioned("a", "k", v+1), versioned("b", "k", v+1)} {
			b.live(t, o, e)
		}
		if got := o.of("k"); got != "head lines plain a b" {
			t.Errorf("handled %s", got)
		}
		b.wantDropped(t, "early", "late", "older")

		_, err := b.in.Forget(t.Context(), inbox.ForgetRequest{Group: group, Key: "k", By: "ann", Why: "rebuild"})
		must(t, err)
		if b.live(t, o, versioned("late", "k", v)); !strings.HasSuffix(o.of("k"), " late") {
			t.Error("a forgotten event is still stale")
		}
	})
}

func TestOrdinaryPastEventLeavesItsVersionOpen(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		o := new(order)
		if b.backfill(t, o, past(versioned("a", "k", 3)), versioned("b", "k", 3)); o.of("k") != "a b" {
			t.Errorf("handled %s", o.of("k"))
		}
	})
}

func TestKeysOfABackfillExpireWithVersions(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		b.backfill(t, new(order), snapshots(saved{"k", "row", 1}))
		left := func(in *inbox.Inbox, want int) {
			t.Helper()
			sweep(t, in)
			if n := one[int](t, b.db, `SELECT count(*) FROM seambus_past_keys WHERE partition_key = 'k'`); n != want {
				t.Fatalf("%d keys are left, want %d", n, want)
			}
		}
		expiring := b.service(t, group, "orders", inbox.WithVersionExpiry())
		left(expiring, 1)
		mustExec(t, b.db, `UPDATE seambus_past_keys SET stale_before = 1 WHERE partition_key = ''`)
		left(b.in, 1)
		left(expiring, 0)
	})
}

func TestOnlyOneOfTwoBackfillRunnersAdvances(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		o := new(order)
		b.replaying(t, o.handle)
		run := func(history inbox.History) error { // at this rate each event is parked by itself
			_, err := b.in.Backfill(t.Context(), inbox.Backfill{Group: group, Topic: "orders", History: history, Rate: 4})
			return err
		}
		err := run(func(ctx context.Context, after string, add func(*message.Message, string) error) error {
			_ = run(func(ctx context.Context, after string, add func(*message.Message, string) error) error {
				must(t, past(keyed("fast", "k"))(ctx, after, add))
				return context.Canceled
			})
			await.That(t, "the event is handled", func() bool { return o.of("k") == "fast" })
			b.await(t, 0, `SELECT count(*) FROM seambus_parked`)
			return past(keyed("slow", "k"))(ctx, after, add)
		})
		if err == nil || !strings.Contains(err.Error(), "another process has continued") {
			t.Errorf("the slower runner returns %v", err)
		}
		if s, _, err := b.in.BackfillStatus(t.Context(), group, "orders"); err != nil || s.Events != 1 || s.Position != "fast" {
			t.Errorf("status is %+v, %v", s, err)
		}
	})
}
