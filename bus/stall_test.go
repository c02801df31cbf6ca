package bus_test

import (
	"context"
	"database/sql"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/google/go-cmp/cmp"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
)

// A read-only database answers each ping, so only the failures of the work show the problem.
func TestStallShowsInHealthWithItsCause(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ok := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		db, broker := dialecttest.SQLite(t).Open(t), newMemory(t)
		db.SetMaxOpenConns(1)
		in, err := inbox.New(db)
		ok(err)
		box, err := outbox.New(db, broker)
		ok(err)
		b := newBus(t, broker, bus.WithInbox(in), bus.WithOutbox(box))
		var calls atomic.Int32
		bus.Handle(b, orders(), "billing", func(context.Context, placed) error {
			if calls.Add(1) == 1 { // the inbox parks it
				return event.RetryAfter(errors.New("not yet"), 4*time.Second)
			}
			return nil
		}, bus.Ignore[delivered]())
		r := start(t, b)
		after := func(d time.Duration, want ...string) {
			t.Helper()
			await.Virtual(d)
			var parts []string
			for _, p := range b.Health(t.Context()) {
				parts = append(parts, p.Part)
				if !p.Blocks || !strings.Contains(p.Err.Error(), "the database is read-only") {
					t.Errorf("problem: %+v", p)
				}
			}
			if diff := cmp.Diff(want, parts); diff != "" {
				t.Errorf("after %v more: %s", d, diff)
			}
		}
		ok(b.Publish(t.Context(), orders(), placedEvent(1, 1)))
		after(time.Second)

		conn, err := db.Conn(t.Context()) // the relay gets it only when it is read-only
		ok(err)
		tx, err := conn.BeginTx(t.Context(), nil)
		ok(err)
		ok(errors.Join(box.Record(t.Context(), tx, orders(), placedEvent(2, 1)), tx.Commit()))
		_, err = conn.ExecContext(t.Context(), `PRAGMA query_only = 1`)
		ok(errors.Join(err, conn.Close(), b.Publish(t.Context(), orders(), placedEvent(3, 1))))
		after(29 * time.Second)
		after(6*time.Second, "outbox "+box.Name())
		wrapped := b.Health(t.Context())[0].Err.(interface{ Unwrap() []error }).Unwrap()
		if len(wrapped) != 3 {
			t.Errorf("the problem wraps %q, want the stalls of outbox, inbox and subscription", wrapped)
		}

		dialecttest.OnConnections(t, db, 1, `PRAGMA query_only = 0`)
		after(30 * time.Second)
		if n := in.Stats().Handled; n != 3 {
			t.Errorf("%d events were handled, want 3", n)
		}
		ok(r.stop())
	})
}

// A silent connection or the locks of a frozen process stop some keys while the others succeed.
func TestEventThatHangsShowsInHealth(t *testing.T) {
	t.Parallel()
	for _, cause := range []error{consume.Uncounted(dialect.ErrNoAnswer), context.DeadlineExceeded} { // of a claim, of a handler
		synctest.Test(t, func(t *testing.T) {
			b := newBus(t, newMemory(t))
			var calls atomic.Int32
			bus.Handle(b, orders(), "billing", func(context.Context, placed) error {
				if calls.Add(1) > 1 {
					return nil
				}
				await.Work(30 * time.Second)
				return cause
			}, bus.Ignore[delivered](), bus.WithTimeout(time.Minute))
			r := start(t, b)
			if err := b.Publish(t.Context(), orders(), placedEvent(1, 1), placedEvent(2, 1)); err != nil {
				t.Fatal(err)
			}
			await.Virtual(45 * time.Second)
			if p := b.Health(t.Context()); len(p) != 1 || p[0].Blocks || !errors.Is(p[0].Err, cause) {
				t.Errorf("problems: %+v, want one that says %q and does not block", p, cause)
			}
			await.Virtual(10 * time.Second)
			if p := b.Health(t.Context()); len(p) > 0 {
				t.Errorf("problems after the wait has ended: %+v", p)
			}
			if err := r.stop(); err != nil {
				t.Error(err)
			}
		})
	}
}

// On MySQL a batch does not wait for an event that a frozen process has locked, so no call hangs.
func TestEventThatStaysLockedShowsInHealthAfter15Seconds(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		pause          time.Duration // between two tries; zero is the default
		locks          time.Duration // when the lock begins; the database fails before
		silent, showed time.Duration // Health says nothing until silent, and names the lock from showed on
	}{
		"default delays":   {silent: 15 * time.Second, showed: 17 * time.Second},
		"long delays":      {pause: 25 * time.Second, silent: 24 * time.Second, showed: 26 * time.Second},
		"many tries first": {locks: 18 * time.Second, silent: 29 * time.Second, showed: 37 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				const free = 80 * time.Second
				policy := middleware.RetryPolicy{InitialDelay: 2 * c.pause, Jitter: func() float64 { return 0.5 }}
				b, began := newBus(t, newMemory(t), bus.WithRetry(policy)), time.Now()
				bus.HandleBatch(b, orders(), "billing", func(context.Context, []placed) error {
					switch now := time.Since(began); {
					case now < c.locks:
						return event.BatchError{0: consume.Uncounted(errors.New("the statement has failed"))}
					case now < free:
						return event.BatchError{0: consume.Uncounted(consume.ErrLocked)}
					}
					return nil
				}, bus.Ignore[delivered]())
				r := start(t, b)
				if err := b.Publish(t.Context(), orders(), placedEvent(1, 1)); err != nil {
					t.Fatal(err)
				}
				for now := time.Second; now <= free; now += time.Second {
					await.Virtual(time.Second)
					p := b.Health(t.Context())
					shown := len(p) == 1 && errors.Is(p[0].Err, consume.ErrLocked)
					if now <= c.silent && shown || now >= c.showed && !shown {
						t.Fatalf("problems after %v: %+v", now, p)
					}
					if now == c.showed && p[0].Blocks {
						t.Errorf("the problem blocks: %+v", p)
					}
				}
				await.Virtual(c.pause + 25*time.Second)
				if p := b.Health(t.Context()); len(p) > 0 {
					t.Errorf("problems after the lock has ended: %+v", p)
				}
				if err := r.stop(); err != nil {
					t.Error(err)
				}
			})
		})
	}
}

// The events of a batch get their own errors only after all its parts have hung too.
func TestBatchThatHangsShowsInHealthBeforeItsEventsFail(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBus(t, newMemory(t))
		bus.HandleBatch(b, orders(), "billing", func(_ context.Context, events []placed) error {
			if len(events) == 1 {
				return nil
			}
			await.Work(15 * time.Second)
			return dialect.ErrNoAnswer
		}, bus.Ignore[delivered](), bus.WithBatchSize(4), bus.WithBatchWait(time.Second))
		r := start(t, b)
		if err := b.Publish(t.Context(), orders(), placedEvent(1, 1), placedEvent(2, 1), placedEvent(3, 1), placedEvent(4, 1)); err != nil {
			t.Fatal(err)
		}
		for range 3 { // the whole batch, and each half
			await.Virtual(17 * time.Second)
			if p := b.Health(t.Context()); len(p) != 1 || p[0].Blocks || !errors.Is(p[0].Err, dialect.ErrNoAnswer) {
				t.Errorf("problems: %+v, want one that says that the database has not answered", p)
			}
		}
		await.Virtual(20 * time.Second)
		if p := b.Health(t.Context()); len(p) > 0 {
			t.Errorf("problems after the wait has ended: %+v", p)
		}
		if err := r.stop(); err != nil {
			t.Error(err)
		}
	})
}

func TestEventThatHangsInABatchShowsInHealth(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBus(t, newMemory(t))
		var calls atomic.Int32
		bus.HandleBatch(b, orders(), "billing", func(context.Context, []placed) error {
			if calls.Add(1) > 1 {
				return nil
			}
			await.Work(30 * time.Second)
			return event.BatchError{0: context.DeadlineExceeded}
		}, bus.Ignore[delivered](), bus.WithBatchSize(2), bus.WithBatchWait(time.Second), bus.WithTimeout(time.Minute))
		r := start(t, b)
		if err := b.Publish(t.Context(), orders(), placedEvent(1, 1), placedEvent(2, 1)); err != nil {
			t.Fatal(err)
		}
		await.Virtual(45 * time.Second)
		if p := b.Health(t.Context()); len(p) != 1 || !errors.Is(p[0].Err, context.DeadlineExceeded) {
			t.Errorf("problems: %+v, want one about the timeout", p)
		}
		if err := r.stop(); err != nil {
			t.Error(err)
		}
	})
}

func TestWaitOfABatchForItsRateLimitIsNoHang(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBus(t, newMemory(t))
		var calls atomic.Int32
		bus.HandleBatch(b, orders(), "billing", func(context.Context, []placed) error {
			if calls.Add(1) <= 3 { // the batch and both halves
				return context.DeadlineExceeded
			}
			return nil
		}, bus.Ignore[delivered](), bus.WithBatchSize(2), bus.WithBatchWait(time.Hour), bus.WithRateLimit(1.0/40))
		r := start(t, b)
		if err := b.Publish(t.Context(), orders(), placedEvent(1, 1), placedEvent(2, 1)); err != nil {
			t.Fatal(err)
		}
		for began := time.Now(); calls.Load() <= 3; await.Virtual(5 * time.Second) {
			if p := b.Health(t.Context()); len(p) > 0 || time.Since(began) > time.Hour {
				t.Errorf("after %v and %d calls: %+v", time.Since(began), calls.Load(), p)
				break
			}
		}
		if err := r.stop(); err != nil {
			t.Error(err)
		}
	})
}

// cutOff is a transport whose publisher never reaches the broker.
type cutOff struct{ transport.Transport }

func (c cutOff) Publisher() message.Publisher            { return c }
func (cutOff) Publish(string, ...*message.Message) error { return transport.ErrUnavailable }

func TestPausedRelayIsAProblemOnlyWhileRowsWait(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db, broker := dialecttest.SQLite(t).Open(t), cutOff{newMemory(t)}
		db.SetMaxOpenConns(1)
		box, err := outbox.New(db, broker)
		if err != nil {
			t.Fatal(err)
		}
		b := newBus(t, broker, bus.WithOutbox(box))
		r := start(t, b)
		err = box.InTx(t.Context(), func(tx *sql.Tx) error { return box.Record(t.Context(), tx, orders(), placedEvent(1, 1)) })
		await.Virtual(time.Second)
		if p := b.Health(t.Context()); err != nil || len(p) != 1 {
			t.Errorf("while a row waits: %+v, %v, want one problem", p, err)
		}
		_, err = db.Exec(`DELETE FROM seambus_outbox`) // another relay has published the row
		if p := b.Health(t.Context()); err != nil || len(p) > 0 {
			t.Errorf("without rows: %+v, %v, want no problem", p, err)
		}
		if err := r.stop(); err != nil {
			t.Error(err)
		}
	})
}

func TestTimeoutLimitsTheIdleTimeOfAHandlersTransaction(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		in, err := inbox.New(d.Open(t), inbox.WithMigrate())
		if err != nil {
			t.Fatal(err)
		}
		b := newBus(t, newMemory(t), bus.WithInbox(in), bus.WithTimeout(time.Minute))
		handle := func(ctx context.Context, _ placed) error {
			if got := d.IdleLimit(t, inbox.Tx(ctx)); got != 70 {
				t.Errorf("the limit is %d s, want 70 s", got)
			}
			return nil
		}
		bus.Handle(b, orders(), "single", handle, bus.Ignore[delivered]())
		bus.HandleBatch(b, orders(), "batch", bus.Each(handle), bus.Ignore[delivered]())
		r := start(t, b)
		if err := b.Publish(t.Context(), orders(), placedEvent(1, 1)); err != nil {
			t.Fatal(err)
		}
		await.That(t, "both have handled it", func() bool { return in.Stats().Handled == 2 })
		if err := r.stop(); err != nil {
			t.Error(err)
		}
	})
}
