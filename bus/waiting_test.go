package bus_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/transport"
)

var errTomorrow = bus.RetryAfter(errNoStock, 24*time.Hour)

// waitingRoom runs buses whose handler returns what fail says.
type waitingRoom struct {
	*flow

	t    *testing.T
	now  *running
	fail func(context.Context, placed) error
}

func inWaitingRoom(t *testing.T, test func(t *testing.T, w *waitingRoom)) {
	t.Helper()
	onEachDatabase(t, func(t *testing.T, f *flow, _ dialect.Name) {
		f.tr = newMemory(t)
		w := &waitingRoom{flow: f, t: t}
		defer w.stop()
		test(t, w)
	})
}

// restart replaces the process, so that all counts in memory are lost.
func (w *waitingRoom) restart(opts ...bus.Option) {
	w.stop()
	b := newBus(w.t, w.tr, append(opts, bus.WithInbox(w.in))...)
	bus.Handle(b, w.topic, "g", func(ctx context.Context, e placed) error {
		if err := w.fail(ctx, e); err != nil {
			return err
		}
		_, err := inbox.Tx(ctx).ExecContext(ctx, fmt.Sprintf(`INSERT INTO effects (order_id, n) VALUES (%d, %d)`, e.OrderID, e.N))
		return err
	}, bus.Ignore[delivered]())
	w.now = start(w.t, b)
}

func (w *waitingRoom) stop() {
	if w.now != nil {
		if err := w.now.stop(); err != nil {
			w.t.Error(err)
		}
	}
}

func (w *waitingRoom) publish(events ...event.Event) {
	w.t.Helper()
	if err := w.now.Publish(w.t.Context(), w.topic, events...); err != nil {
		w.t.Fatal(err)
	}
}

// await waits until the parked events have these ids, states and attempts.
func (w *waitingRoom) await(want string) (all []inbox.Parked) {
	w.t.Helper()
	await.Success(w.t, "parked: "+want, func() (err error) {
		all, err = w.in.Parked(w.t.Context(), inbox.Filter{})
		var got []string
		for i := range all {
			got = append(got, fmt.Sprintf("%s:%s:%d", all[i].ID, all[i].State, all[i].Attempts))
		}
		if strings.Join(got, " ") != want {
			return errors.Join(err, fmt.Errorf("got %q", got))
		}
		return err
	})
	return all
}

func orderFor(id string) inbox.Order {
	return inbox.Order{Filter: inbox.Filter{ID: id}, By: "ada", Why: "test"}
}

func (w *waitingRoom) order(do func(context.Context, inbox.Order) (inbox.Outcome, error), id string) {
	w.t.Helper()
	if out, err := do(w.t.Context(), orderFor(id)); err != nil || out.Done != 1 {
		w.t.Fatalf("order about %s: %+v, %v", id, out, err)
	}
}

func failFirst(_ context.Context, e placed) error {
	if e.N == 1 {
		return errTomorrow
	}
	return nil
}

func TestFailingKeyLeavesTheBrokerAndCatchesUp(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := &waitingRoom{flow: newFlow(t), t: t, fail: func(ctx context.Context, e placed) error {
			if e.N == 1 && middleware.Attempt(ctx) < 8 {
				return errNoStock
			}
			return nil
		}}
		w.restart(bus.WithRetry(middleware.RetryPolicy{Jitter: func() float64 { return 1 }}))
		defer w.stop()
		var want []string
		for n := uint64(1); n <= 80; n++ {
			w.publish(placedEvent(1, n))
			want = append(want, fmt.Sprint("1.", n))
			if await.Virtual(time.Second); n > 1 && w.tr.Held() > 0 {
				t.Fatalf("after %d seconds the broker has %d events", n, w.tr.Held())
			}
		}
		wantParked(t, w.flow, "")
		wantEffects(t, w.flow, strings.Join(want, " "))
	})
}

type withoutOrder struct{ transport.Transport }

func (w withoutOrder) Capabilities() transport.Capabilities {
	caps := w.Transport.Capabilities()
	caps.Unordered = true
	return caps
}

// startWithoutOrder runs a bus whose handler fails for each event that broken reports.
func (w *waitingRoom) startWithoutOrder(broken func(placed) bool) {
	b := newBus(w.t, withoutOrder{w.tr}, bus.WithInbox(w.in), bus.WithAnyOrder())
	bus.Handle(b, w.topic, "g", func(_ context.Context, e placed) error {
		if broken(e) {
			return errTomorrow
		}
		return nil
	}, bus.Ignore[delivered]())
	w.now = start(w.t, b)
}

func TestHigherVersionWaitsUntilALowerOneIsGivenUpWithoutOrder(t *testing.T) {
	t.Parallel()
	inWaitingRoom(t, func(t *testing.T, w *waitingRoom) {
		w.startWithoutOrder(func(e placed) bool { return e.N == 2 })
		w.publish(placedEvent(1, 2), placedEvent(1, 3), placedEvent(1, 1))
		handled := func(n int) func() bool {
			return func() bool { return countRows(t, w.flow, "seambus_inbox WHERE stale = 0") == n }
		}
		await.That(t, "version 1 is handled", handled(1))
		w.await("e-1.2:ready:1 e-1.3:held:0")
		w.order(w.in.GiveUp, "e-1.2")
		await.That(t, "version 3 is handled too", handled(2))
	})
}

func TestOldestVersionOfAKeyGoesFirstAfterAnOutageOnATransportWithoutOrder(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := &waitingRoom{flow: newFlow(t), t: t}
		defer w.stop()
		var away atomic.Bool
		b := newBus(t, withoutOrder{w.tr}, bus.WithInbox(w.in), bus.WithAnyOrder())
		bus.Handle(b, w.topic, "g", func(ctx context.Context, e placed) error {
			if away.Load() {
				return bus.Unavailable(errNoStock)
			}
			return insertEffect(ctx, e)
		}, bus.Ignore[delivered]())
		w.now = start(t, b)
		for _, n := range []uint64{0, 3} {
			away.Store(true)
			w.publish(placedEvent(1, n+3), placedEvent(1, n+1), placedEvent(1, n+2))
			await.Virtual(time.Minute)
			away.Store(false)
			await.Virtual(time.Minute)
		}
		wantEffects(t, w.flow, "1.1 1.2 1.3 1.4 1.5 1.6")
	})
}

func TestOrdersReachEachWaitingEventOfAKeyWithoutOrder(t *testing.T) {
	t.Parallel()
	inWaitingRoom(t, func(t *testing.T, w *waitingRoom) {
		var fixed atomic.Bool
		w.startWithoutOrder(func(placed) bool { return !fixed.Load() })
		w.publish(placedEvent(1, 3)) // one by one, because a version would wait for a stored lower one
		w.await("e-1.3:ready:1")
		w.publish(placedEvent(1, 2))
		w.await("e-1.3:ready:1 e-1.2:ready:1")
		w.publish(placedEvent(1, 1))
		key := w.await("e-1.3:ready:1 e-1.2:ready:1 e-1.1:ready:1")[2].Key
		if out, err := w.in.TryNow(t.Context(), inbox.Order{Filter: inbox.Filter{Key: key}, By: "ada", Why: "test"}); err != nil || out.Done != 3 || key == "" {
			t.Fatalf("order about the key %q: %+v, %v", key, out, err)
		}
		w.await("e-1.3:ready:2 e-1.2:ready:2 e-1.1:ready:2")
		fixed.Store(true)
		w.order(w.in.GiveUp, "e-1.1")
		await.That(t, "the key waits again", func() bool {
			return countRows(t, w.flow, "seambus_held WHERE up_to = 0") == 1
		})
		w.order(w.in.Redrive, "e-1.1")
		w.await("e-1.3:ready:2 e-1.2:ready:2")
		w.order(w.in.TryNow, "e-1.2")
		w.await("e-1.3:ready:2")
	})
}

func TestAttemptsOfAWaitingEventOutlastItsProcess(t *testing.T) {
	t.Parallel()
	for name, store := range map[string]bus.Option{"memory": bus.WithMiddleware(), "durable": bus.WithDurableAttempts()} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			inWaitingRoom(t, func(t *testing.T, w *waitingRoom) {
				var number atomic.Int64
				w.fail = func(ctx context.Context, _ placed) error {
					number.Store(int64(middleware.Attempt(ctx)))
					return errTomorrow
				}
				w.restart(store, bus.WithRetry(threeAttempts))
				earliest := time.Now().Add(24*time.Hour - time.Minute) // the database has its own clock
				w.publish(placedEvent(1, 1))
				p := w.await("e-1.1:ready:1")[0]
				latest := time.Now().Add(24*time.Hour + time.Minute)
				dueTomorrow := p.Due.After(earliest) && p.Due.Before(latest) && p.Due.After(p.Time.Add(23*time.Hour))
				if !strings.Contains(p.Reason, "no stock") || p.Class != event.ClassTransient || !dueTomorrow {
					t.Errorf("the list has %+v", p)
				}
				for _, want := range []string{"e-1.1:ready:2", "e-1.1:dead:3"} {
					w.restart(store, bus.WithRetry(threeAttempts))
					w.order(w.in.TryNow, "e-1.1")
					w.await(want)
					w.publish(placedEvent(1, 1)) // a copy deletes the store's count
					settled(t, w.flow)
				}
				if p := w.await("e-1.1:dead:3")[0]; len(p.History) != 3 || !p.Due.IsZero() {
					t.Errorf("the letter is %+v", p)
				}
				for all := 4; all <= 5; all++ {
					w.order(w.in.Redrive, "e-1.1")
					if p := w.await(fmt.Sprint("e-1.1:ready:", all))[0]; number.Load() != 1 || len(p.History) != all {
						t.Errorf("attempt %d after a redrive, history %v", number.Load(), p.History)
					}
					w.order(w.in.GiveUp, "e-1.1")
				}
			})
		})
	}
}

func TestGiveUpHoldsTheKeyIfTheSubscriptionDoes(t *testing.T) {
	t.Parallel()
	inWaitingRoom(t, func(t *testing.T, w *waitingRoom) {
		w.fail = failFirst
		w.restart(bus.WithOnDead(bus.HoldKey))
		w.publish(placedEvent(1, 1), placedEvent(1, 2))
		w.await("e-1.1:ready:1 e-1.2:held:0")
		w.order(w.in.GiveUp, "e-1.1")
		w.publish(placedEvent(1, 3))
		w.await("e-1.1:dead:1 e-1.2:held:0 e-1.3:held:0")
		if _, err := w.in.GiveUp(t.Context(), orderFor("e-1.2")); !errors.Is(err, inbox.ErrNotWaiting) {
			t.Errorf("a held event: %v", err)
		}
		w.restart(bus.WithOnDead(bus.PassKey)) // releases the blocked key
		w.await("e-1.1:dead:1")
		w.publish(placedEvent(2, 1), placedEvent(2, 2))
		w.await("e-1.1:dead:1 e-2.1:ready:1 e-2.2:held:0")
		w.order(w.in.GiveUp, "e-2.1")
		w.await("e-1.1:dead:1 e-2.1:dead:1")
		if _, err := w.in.GiveUp(t.Context(), orderFor("")); err == nil || !strings.Contains(err.Error(), "filter is empty") {
			t.Errorf("an empty filter: %v", err)
		}
	})
}

// The operator acts while the replay has its lease: before the handler's transaction, or after it.
func TestOrdersDuringAReplay(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		do     func(*inbox.Inbox, context.Context, inbox.Order) (inbox.Outcome, error)
		before bool
		want   string
	}{
		"give up before": {(*inbox.Inbox).GiveUp, true, "e-1.1:dead:1 e-1.2:held:0"},
		"give up after":  {(*inbox.Inbox).GiveUp, false, "e-1.1:dead:1 e-1.2:held:0"},
		"try now after":  {(*inbox.Inbox).TryNow, false, "e-1.1:ready:3 e-1.2:held:0"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			inWaitingRoom(t, func(t *testing.T, w *waitingRoom) {
				act := func(msg *message.Message, now bool) {
					if now && middleware.Attempt(msg.Context()) == 2 {
						if out, err := c.do(w.in, t.Context(), orderFor("e-1.1")); err != nil || out.Done != 1 {
							t.Errorf("%+v, %v", out, err)
						}
					}
				}
				w.fail = failFirst
				w.restart(bus.WithMiddleware(func(next message.HandlerFunc) message.HandlerFunc {
					return func(msg *message.Message) ([]*message.Message, error) {
						act(msg, c.before)
						defer act(msg, !c.before)
						return next(msg)
					}
				}))
				w.publish(placedEvent(1, 1), placedEvent(1, 2))
				w.await("e-1.1:ready:1 e-1.2:held:0")
				w.order(w.in.TryNow, "e-1.1")
				w.await(c.want)
			})
		})
	}
}

func TestGiveUpLeavesAnEventWhoseHandlerSucceeds(t *testing.T) {
	t.Parallel()
	inWaitingRoom(t, func(t *testing.T, w *waitingRoom) {
		done := make(chan int, 1)
		w.fail = func(ctx context.Context, _ placed) error {
			if middleware.Attempt(ctx) == 1 {
				return errTomorrow
			}
			go func() {
				out, err := w.in.GiveUp(t.Context(), orderFor("e-1.1"))
				if err != nil && !errors.Is(err, inbox.ErrNotWaiting) {
					t.Error(err)
				}
				done <- out.Done
			}()
			await.Work(50 * time.Millisecond)
			return nil
		}
		w.restart()
		w.publish(placedEvent(1, 1))
		w.await("e-1.1:ready:1")
		w.order(w.in.TryNow, "e-1.1")
		if n := <-done; n != 0 || countRows(t, w.flow, "effects") != 1 {
			t.Errorf("%d given up, or no effect", n)
		}
		w.await("")
	})
}

func TestRedriveDoesNotWaitForALaterEvent(t *testing.T) {
	t.Parallel()
	inWaitingRoom(t, func(t *testing.T, w *waitingRoom) {
		var fixed atomic.Bool
		w.fail = func(_ context.Context, e placed) error {
			switch {
			case fixed.Load():
				return nil
			case e.N == 1:
				return bus.Permanent(errNoStock)
			}
			return errTomorrow
		}
		w.restart(bus.WithOnDead(bus.PassKey))
		w.publish(placedEvent(1, 1), placedEvent(1, 2))
		w.await("e-1.1:dead:1 e-1.2:ready:1")
		fixed.Store(true)
		w.order(w.in.Redrive, "e-1.1")
		w.await("e-1.2:ready:1")
		await.That(t, "the later event waits again", func() bool { return countRows(t, w.flow, "seambus_held WHERE up_to = 0") == 1 })
		w.order(w.in.TryNow, "e-1.2")
		w.await("")
	})
}

func TestShortRetriesAreNotHeldKeys(t *testing.T) {
	t.Parallel()
	inWaitingRoom(t, func(t *testing.T, w *waitingRoom) {
		w.fail = func(_ context.Context, e placed) error {
			return bus.RetryAfter(errNoStock, time.Duration(e.OrderID)*time.Minute)
		}
		w.restart()
		w.publish(placedEvent(2, 1), placedEvent(60, 1))
		settled(t, w.flow)
		some, err := w.in.Backlog(t.Context())
		all, allErr := w.in.Backlogs(t.Context())
		if err != nil || allErr != nil || some.Ready != 2 || some.HeldKeys != 1 || all["g"].HeldKeys != 1 {
			t.Errorf("%+v, %v; %+v, %v", some, err, all, allErr)
		}
	})
}

func TestWaitingEventDuringAnOutage(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var tried atomic.Int64
		w := &waitingRoom{flow: newFlow(t), t: t, fail: func(_ context.Context, e placed) error {
			if e.OrderID == 0 && tried.Add(1) == 1 {
				return bus.RetryAfter(errNoStock, 5*time.Minute)
			}
			return errNoStock
		}}
		w.restart(bus.WithRateLimit(100))
		defer w.stop()
		w.publish(placedEvent(0, 1))
		w.await("e-0.1:ready:1") // behind five other keys, it would wait for the end of the outage
		for order := range int64(49) {
			w.publish(placedEvent(order+1, 1))
		}
		await.Virtual(10 * time.Minute)
		if p := w.await("e-0.1:ready:1")[0]; !strings.Contains(p.Reason, "no stock") {
			t.Errorf("the stored error is %q", p.Reason)
		}
		for range 20 {
			before := tried.Load()
			w.order(w.in.TryNow, "e-0.1")
			if await.Virtual(3 * time.Second); tried.Load() == before {
				t.Fatal("the event was not tried")
			}
		}
	})
}
