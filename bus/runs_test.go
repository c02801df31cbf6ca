package bus_test

import (
	"context"
	"database/sql/driver"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/private"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/middleware"
)

// supervised is a service with default settings, whose processes can die.
type supervised struct {
	*flow

	t     *testing.T
	d     dialecttest.Database
	marks atomic.Int32 // statements about the crashes of an event
}

// mortal is one process. After its death none of its statements arrives, and no call of it ends.
type mortal struct {
	dead atomic.Bool
	stop func()
}

func newSupervised(t *testing.T) *supervised {
	t.Helper()
	d := dialecttest.SQLite(t)
	return &supervised{flow: newFlowOn(t, d.Migrated(t, dialect.SetOutbox, dialect.SetInbox)), t: t, d: d}
}

func (s *supervised) start(subscribe func(*bus.Bus, *mortal)) *mortal {
	p := new(mortal)
	db := s.d.Hooked(s.t, dialecttest.Hooks{Before: func(_ context.Context, text string, args []driver.NamedValue) error {
		if p.dead.Load() {
			return errors.New("the process is dead")
		}
		for _, arg := range args {
			if source, _ := arg.Value.(string); strings.HasPrefix(source, "/shop") && strings.Contains(text, "seambus_attempts") {
				s.marks.Add(1)
				break
			}
		}
		return nil
	}})
	db.SetMaxOpenConns(1)
	in, err := inbox.New(db)
	must(s.t, err)
	b := newBus(s.t, s.tr, bus.WithInbox(in), bus.WithDrainTimeout(time.Second))
	subscribe(b, p)
	r := start(s.t, b)
	p.stop = func() { _ = r.stop() } // a dead process does not finish its drain
	return p
}

// work takes some time, and ends the process if deadly is true.
func (p *mortal) work(ctx context.Context, d time.Duration, deadly bool) error {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	if deadly && ctx.Err() == nil {
		p.dead.Store(true)
	}
	if p.dead.Load() {
		<-ctx.Done()
	}
	return ctx.Err()
}

// supervise starts a process again after each death, until one has lived for five minutes.
func (s *supervised) supervise(subscribe func(*bus.Bus, *mortal), first func()) (deaths int) {
	for ; deaths < 30; deaths++ {
		p := s.start(subscribe)
		if deaths == 0 {
			first()
		}
		for began := time.Now(); !p.dead.Load() && time.Since(began) < 5*time.Minute; {
			await.Virtual(100 * time.Millisecond)
		}
		if p.stop(); !p.dead.Load() {
			break
		}
		await.Virtual(5 * time.Second)
	}
	return deaths
}

func (s *supervised) publish(orders ...int64) {
	b := newBus(s.t, s.tr, bus.WithSource("/shop"))
	for _, order := range orders {
		must(s.t, b.Publish(s.t.Context(), s.topic, placedEvent(order, 1)))
	}
}

func (s *supervised) count(from string) (n int) {
	must(s.t, s.db.QueryRow(`SELECT count(*) FROM `+from).Scan(&n))
	return n
}

func TestByDefaultOnlyEventsThatKillTheProcessBecomeDeadLetters(t *testing.T) {
	t.Parallel()
	testlevel.Long(t)
	const first = 100 // of the orders that kill
	quick := func(p *mortal) func(context.Context, placed) error {
		return func(ctx context.Context, e placed) error { return p.work(ctx, 10*time.Millisecond, e.OrderID >= first) }
	}
	slowNeighbours := func(p *mortal) bus.SubscribeOption {
		return bus.Call(func(ctx context.Context, e placed) (int, error) {
			if e.OrderID >= first {
				return 0, p.work(ctx, time.Second, true)
			}
			return 0, p.work(ctx, 10*time.Second, false)
		}, nil)
	}
	for name, c := range map[string]struct {
		handler           func(*mortal) bus.SubscribeOption
		attempts, killers int
	}{
		"single":          {func(p *mortal) bus.SubscribeOption { return bus.On(quick(p)) }, 1, 1},
		"batch":           {func(p *mortal) bus.SubscribeOption { return bus.OnBatch(bus.Each(quick(p))) }, 1, 1},
		"slow neighbours": {slowNeighbours, 1, 1},
		"several killers": {slowNeighbours, 1, 3},
		"stored, and late": {func(p *mortal) bus.SubscribeOption {
			return bus.On(func(ctx context.Context, e placed) error {
				if e.OrderID >= first && middleware.Attempt(ctx) == 1 {
					return bus.RetryAfter(errors.New("later"), 2*time.Minute)
				}
				return quick(p)(ctx, e)
			})
		}, 2, 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				s := newSupervised(t)
				deaths := s.supervise(func(b *bus.Bus, p *mortal) {
					bus.Subscribe(b, s.topic, "billing", c.handler(p), bus.Ignore[delivered](), bus.WithRetry(middleware.RetryPolicy{MaxAttempts: c.attempts}))
				}, func() {
					s.publish(1, 2, 3)
					s.publish([]int64{first, first + 1, first + 2}[:c.killers]...)
					s.publish(4, 5)
				})
				letters, err := s.in.Parked(t.Context(), inbox.Filter{})
				must(t, err)
				for _, l := range letters {
					if len(l.Key) < 3 || !strings.Contains(l.Reason, "crashed 4 times") {
						t.Errorf("order %s is stored: %s", l.Key, l.Reason)
					}
				}
				if len(letters) != c.killers || deaths < 5 || deaths > 3+4*c.killers {
					t.Errorf("%d dead letters after %d deaths, want %d", len(letters), deaths, c.killers)
				}
				if handled := s.count(`seambus_inbox`); handled != 5 {
					t.Errorf("%d other events are handled, want 5", handled)
				}
			})
		})
	}
}

func TestEventsCostStatementsOnlyForAWhileAfterACrash(t *testing.T) {
	t.Parallel()
	testlevel.Long(t)
	synctest.Test(t, func(t *testing.T) {
		s := newSupervised(t)
		subscribe := func(b *bus.Bus, _ *mortal) {
			bus.Handle(b, s.topic, "billing", func(context.Context, placed) error { return nil }, bus.Ignore[delivered]())
		}
		expect := func(when string, marks int32, handled int) {
			t.Helper()
			await.Virtual(3 * time.Minute)
			if got, all := s.marks.Swap(0), s.count(`seambus_inbox`); got != marks || all != handled {
				t.Errorf("%s: %d statements about crashes and %d handled events, want %d and %d", when, got, all, marks, handled)
			}
		}
		p := s.start(subscribe)
		s.publish(1)
		expect("at the first start", 0, 1)
		p.stop()
		s.publish(2)
		p = s.start(subscribe)
		expect("after a stop", 0, 2)

		for round := range 2 {
			p.dead.Store(true)
			p.stop()
			s.publish(int64(3 + 3*round))
			await.Virtual(5 * time.Minute)
			p = s.start(subscribe)
			expect("after a single crash", 0, 3+3*round)
			await.Virtual(20 * time.Minute)
			p.dead.Store(true)
			p.stop()
			s.publish(int64(4 + 3*round))
			await.Virtual(5 * time.Minute)
			p = s.start(subscribe)
			expect("for an event from before a second crash", 3, 4+3*round)
			s.publish(int64(5 + 3*round))
			expect("for a later event", 0, 5+3*round)
			await.Virtual(8 * time.Minute)
			before := s.count(`seambus_attempts`)
			await.Virtual(3 * time.Minute)
			if after := s.count(`seambus_attempts`); before != 3 || after != 1 {
				t.Errorf("%d runs after 14 minutes and %d after 17, want 3 and 1", before, after)
			}
		}

		p.dead.Store(true)
		p.stop()
		s.start(subscribe)
		await.Virtual(6*time.Hour - time.Minute)
		before := s.count(`seambus_attempts`)
		await.Virtual(5 * time.Minute)
		if after := s.count(`seambus_attempts`); before != 2 || after != 1 {
			t.Errorf("%d runs until six hours after a single crash and %d after that, want 2 and 1", before, after)
		}
	})
}

// A deployment asks the process to stop, and kills it before a long call has ended.
func TestKillAfterARequestToStopIsNoCrashOfAnEvent(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSupervised(t)
		subscribe := func(b *bus.Bus, p *mortal) {
			bus.Subscribe(b, s.topic, "billing", bus.Call(func(ctx context.Context, _ placed) (int, error) {
				return 0, p.work(ctx, 20*time.Second, false)
			}, nil), bus.Ignore[delivered]())
		}
		must(t, private.Of(s.in).Runs(s.in, s.topic.Name(), "billing").Renew(t.Context(), "crashed earlier", -time.Second))
		p := s.start(subscribe)
		s.publish(1)
		await.Virtual(time.Second)
		p.dead.Store(true) // after this crash calls are marked
		p.stop()
		for range 6 {
			await.Virtual(10 * time.Second)
			next := s.start(subscribe)
			await.Virtual(5 * time.Second)
			time.AfterFunc(time.Second/2, func() { next.dead.Store(true) })
			next.stop()
		}
		s.start(subscribe)
		await.Virtual(time.Minute)
		if dead, handled := s.count(`seambus_parked`), s.count(`seambus_inbox`); dead != 0 || handled != 1 || s.marks.Load() == 0 {
			t.Errorf("%d dead letters, %d handled events and %d marks, want 0, 1 and some", dead, handled, s.marks.Load())
		}
	})
}

func TestRunIsExpiredUnlessItIsRenewedOrForgotten(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		in, err := inbox.New(d.Migrated(t, dialect.SetInbox))
		must(t, err)
		ctx, runs := t.Context(), private.Of(in).Runs(in, "orders", "billing")
		for _, run := range []string{"crashed", "renewed", "stopped"} {
			must(t, runs.Renew(ctx, run, -2*time.Hour))
		}
		must(t, runs.Renew(ctx, "renewed", time.Hour))
		must(t, runs.Forget(ctx, "stopped"))
		must(t, private.Of(in).Runs(in, "payments", "billing").Renew(ctx, "of another topic", -time.Hour))
		must(t, private.Of(in).Runs(in, "orders", "mail").Renew(ctx, "of another group", -time.Hour))
		before := time.Now()
		expired, err := runs.Expired(ctx)
		if err != nil || len(expired) != 1 || !expired["crashed"].After(before.Add(-3*time.Hour)) || !expired["crashed"].Before(before.Add(-time.Hour)) {
			t.Errorf("the expired runs are %v, %v; want only the crashed one, two hours ago", expired, err)
		}
	})
}

func TestEventThatKillsReplicasInTurnBecomesADeadLetter(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSupervised(t)
		subscribe := func(b *bus.Bus, p *mortal) {
			bus.Subscribe(b, s.topic, "billing", bus.Call(func(ctx context.Context, e placed) (int, error) {
				return 0, p.work(ctx, time.Second, e.OrderID == 1)
			}, nil), bus.Ignore[delivered]())
		}
		replicas := []*mortal{s.start(subscribe), s.start(subscribe), s.start(subscribe)}
		await.Virtual(10 * time.Minute)
		s.publish(1, 2, 3, 4, 5, 6)
		deaths := 0
		for range 300 {
			await.Virtual(time.Second)
			for i, p := range replicas {
				if p.dead.Load() {
					deaths++
					p.stop()
					replicas[i] = s.start(subscribe)
				}
			}
		}
		dead, others := s.count(`seambus_parked WHERE state = 'dead'`), s.count(`seambus_inbox`)
		if dead != 1 || others != 5 || deaths > 12 {
			t.Errorf("%d dead letters and %d handled events after %d deaths, want 1 and 5 after 12 at most", dead, others, deaths)
		}
	})
}

// Otherwise a second event that kills the process could make a dead letter of a good one.
func TestLastCallAfterCrashesRunsAlone(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSupervised(t)
		var running, beside atomic.Int32
		subscribe := func(b *bus.Bus, p *mortal) {
			bus.Subscribe(b, s.topic, "billing", bus.Call(func(ctx context.Context, e placed) (int, error) {
				running.Add(1)
				defer running.Add(-1)
				if e.OrderID != 2 {
					return 0, p.work(ctx, 5*time.Second, false) // longer than a suspect waits for its turn
				}
				err := p.work(ctx, time.Second, false)
				beside.Store(running.Load() - 1)
				return 0, err
			}, nil), bus.Ignore[delivered]())
		}
		s.start(subscribe).stop()
		s.publish(1, 2, 3)
		for _, run := range []string{"crashed", "crashed too"} {
			must(t, private.Of(s.in).Runs(s.in, s.topic.Name(), "billing").Renew(t.Context(), run, time.Second))
		}
		for range 3 {
			_, err := s.in.Attempts().Begin(t.Context(), middleware.Key{Group: "billing", Topic: s.topic.Name(), Source: "/shop", ID: placedEvent(2, 1).ID})
			must(t, err)
		}
		await.Virtual(time.Minute)
		s.start(subscribe)
		await.Virtual(10 * time.Second)
		if handled := s.count(`seambus_inbox`); handled != 3 || beside.Load() != 0 {
			t.Errorf("%d events are handled, %d of them beside the last call; want 3 and 0", handled, beside.Load())
		}
	})
}
