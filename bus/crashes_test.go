package bus_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

// subscribers are the two ways to handle events.
var subscribers = map[string]func(*bus.Bus, *event.Topic, func(context.Context, placed) error){
	"single": func(b *bus.Bus, topic *event.Topic, fn func(context.Context, placed) error) {
		bus.Handle(b, topic, "search-index", fn, bus.Ignore[delivered]())
	},
	"batch": func(b *bus.Bus, topic *event.Topic, fn func(context.Context, placed) error) {
		bus.HandleBatch(b, topic, "search-index", bus.Each(fn), bus.Ignore[delivered](), bus.WithBatchSize(2))
	},
}

// An event that kills the process must not use up the attempts of other events. So after two crashes,
// interrupted events are handled one after the other, also those of different subscriptions, and no other
// has an attempt meanwhile. The user's middleware sees no error of those that wait: it could be a circuit
// breaker or a poison queue.
func TestAThirdCrashCostsOnlyItsCauseAnAttempt(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		events := testlevel.Size(24, 24, 64) // more than the 16 that may wait in a subscription
		f := newFlowOn(t, d.Migrated(t, dialect.SetOutbox, dialect.SetInbox))
		var calls, counted, failed atomic.Int32
		watch := func(next message.HandlerFunc) message.HandlerFunc {
			return func(msg *message.Message) ([]*message.Message, error) {
				out, err := next(msg)
				if err != nil {
					failed.Add(1)
				}
				return out, err
			}
		}
		b := newBus(t, f.tr, bus.WithInbox(f.in), bus.WithDurableAttempts(), bus.WithSource("/shop"), bus.WithMiddleware(watch))
		var topics []*event.Topic
		for name, handle := range subscribers {
			f.topic = event.NewTopic(name, placed{}, delivered{})
			topics = append(topics, f.topic)
			for k := range int64(events) {
				leaveAttempts(t, f, placedEvent(k, 1), 2, 0)
			}
			handle(b, f.topic, func(ctx context.Context, _ placed) error {
				calls.Add(1)
				var n int32
				err := inbox.Tx(ctx).QueryRowContext(ctx, "SELECT count(*) FROM seambus_attempts WHERE attempts > 2").Scan(&n)
				counted.Add(n)
				return err
			})
		}
		r := start(t, b)
		for _, topic := range topics {
			publishOrders(t, r, topic, events, 1)
		}
		settled(t, f)
		if err := r.stop(); err != nil {
			t.Fatal(err)
		}
		if all := int32(events * len(topics)); calls.Load() != all || counted.Load() != all || failed.Load() != 0 {
			t.Errorf("%d calls, in which a crash would have cost %d attempts, and %d errors; want %d, %d and 0",
				calls.Load(), counted.Load(), failed.Load(), all, all)
		}
	})
}

// Interrupted events are handled without pauses between them. A shutdown waits only for the one that is
// being handled.
func TestInterruptedEventsWaitForEachOtherButNotInAShutdown(t *testing.T) {
	t.Parallel()
	const events = 40
	for name, tc := range map[string]struct{ before, calls int }{
		"all": {events, events}, "shutdown": {2, 2},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				f := newFlow(t)
				for k := range int64(events) {
					leaveAttempts(t, f, placedEvent(k, 1), 2, 0)
				}
				var calls atomic.Int32
				b := newBus(t, f.tr, bus.WithInbox(f.in), bus.WithDurableAttempts(), bus.WithSource("/shop"))
				bus.Handle(b, f.topic, "search-index", func(context.Context, placed) error {
					calls.Add(1)
					await.Work(time.Second)
					return nil
				}, bus.Ignore[delivered]())
				r, began := start(t, b), time.Now()
				publishOrders(t, r, f.topic, events, 1)
				await.That(t, "the handler is called", func() bool { return int(calls.Load()) == tc.before })
				if err := r.stop(); err != nil {
					t.Fatal(err)
				}
				if took := time.Since(began); int(calls.Load()) != tc.calls || took > time.Duration(tc.calls+2)*time.Second {
					t.Errorf("%d calls of one second in %v, want %d", calls.Load(), took, tc.calls)
				}
			})
		})
	}
}

// If an interrupted event makes the handler hang, the others wait only until the call is overdue. Here
// a middleware hangs, because the handler would keep the only connection to the database.
func TestAnInterruptedEventThatHangsDoesNotStopTheOthers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const events = 20
		f := newFlow(t)
		for k := range int64(events) {
			leaveAttempts(t, f, placedEvent(k, 1), 2, 0)
		}
		var calls, handled atomic.Int32
		release := make(chan struct{})
		hang := func(next message.HandlerFunc) message.HandlerFunc {
			return func(msg *message.Message) ([]*message.Message, error) {
				if calls.Add(1) == 1 {
					<-release
				}
				return next(msg)
			}
		}
		b := newBus(t, f.tr, bus.WithInbox(f.in), bus.WithDurableAttempts(), bus.WithSource("/shop"), bus.WithMiddleware(hang))
		bus.Handle(b, f.topic, "search-index", func(context.Context, placed) error { handled.Add(1); return nil }, bus.Ignore[delivered]())
		r := start(t, b)
		publishOrders(t, r, f.topic, events, 1)
		await.Virtual(consume.DefaultTimeout + time.Minute)
		if n := handled.Load(); n != events-1 {
			t.Errorf("%d events were handled, want all %d except the one that hangs", n, events)
		}
		close(release)
		if err := r.stop(); err != nil {
			t.Fatal(err)
		}
	})
}

// Most crashes have another cause than an event. So after the first one, slow handlers run at the same
// time, as usual.
func TestSingleEventsAreHandledTogetherAfterOneCrash(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		const events = 4
		f := newFlowOn(t, d.Migrated(t, dialect.SetOutbox, dialect.SetInbox))
		for k := range int64(events) {
			leaveAttempts(t, f, placedEvent(k, 1), 1, 0)
		}
		var running atomic.Int32
		b := newBus(t, f.tr, bus.WithInbox(f.in), bus.WithDurableAttempts(), bus.WithSource("/shop"))
		bus.Handle(b, f.topic, "search-index", func(context.Context, placed) error {
			running.Add(1)
			await.Until(func() bool { return running.Load() == events })
			return nil
		}, bus.Ignore[delivered](), bus.WithTimeout(0))
		r := start(t, b)
		publishOrders(t, r, f.topic, events, 1)
		await.That(t, "all handlers run", func() bool { return running.Load() == events })
		if err := r.stop(); err != nil {
			t.Fatal(err)
		}
	})
}

// While an interrupted event is handled, the others are postponed. There are more of them than the
// subscription may handle at once, but it handles new events. A shutdown changes no count.
func TestInterruptedEventsDoNotStopNewEvents(t *testing.T) {
	t.Parallel()
	const most, interrupted, crashes, fresh = 4, 16, 3, 8
	for name, handle := range subscribers {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
				f := newFlowOn(t, d.Migrated(t, dialect.SetOutbox, dialect.SetInbox))
				for k := range int64(interrupted) {
					leaveAttempts(t, f, placedEvent(k, 1), crashes, 0)
				}
				var slow, handled atomic.Int32
				b := newBus(t, f.tr, bus.WithInbox(f.in), bus.WithDurableAttempts(), bus.WithSource("/shop"),
					bus.WithConcurrency(most), bus.WithTimeout(0), bus.WithDrainTimeout(0))
				handle(b, f.topic, func(ctx context.Context, e placed) error {
					if e.OrderID >= interrupted {
						handled.Add(1)
						return nil
					}
					slow.Add(1)
					<-ctx.Done()
					return ctx.Err()
				})
				r := start(t, b)
				publishOrders(t, r, f.topic, interrupted, 1)
				await.That(t, "an interrupted event is handled", func() bool { return slow.Load() == 1 })
				for k := range int64(fresh) {
					if err := r.Publish(t.Context(), f.topic, placedEvent(interrupted+k, 1)); err != nil {
						t.Fatal(err)
					}
				}
				await.That(t, "new events are handled", func() bool { return handled.Load() == fresh })
				if err := r.stop(); err != nil && !errors.Is(err, bus.ErrDrain) {
					t.Fatal(err)
				}
				var same int
				if err := f.db.QueryRow("SELECT count(*) FROM seambus_attempts WHERE attempts = 3").Scan(&same); err != nil {
					t.Fatal(err)
				}
				if same != interrupted || slow.Load() != 1 {
					t.Errorf("%d events have their %d attempts after %d calls, want %d after 1", same, crashes, slow.Load(), interrupted)
				}
			})
		})
	}
}
