package bus_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/private"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

func orderNumbers(n int64) (all []int64) {
	for i := range n {
		all = append(all, i+1)
	}
	return all
}

func TestConcurrencyReturnsWhenASuspectSurvives(t *testing.T) {
	t.Parallel()
	const events, callTime = 20, 4 * time.Second
	for _, kills := range []int{3, 6, 20} {
		t.Run(fmt.Sprint(kills, " kills"), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				s := newSupervised(t)
				subscribe := func(b *bus.Bus, p *mortal) {
					bus.Subscribe(b, s.topic, "billing", bus.Call(func(ctx context.Context, _ placed) (int, error) {
						return 0, p.work(ctx, callTime, false)
					}, nil), bus.Ignore[delivered]())
				}
				for i := range kills {
					p := s.start(subscribe)
					if i == 0 {
						s.publish(orderNumbers(events)...)
					}
					await.Virtual(callTime / 2)
					p.dead.Store(true)
					p.stop()
					await.Virtual(10 * time.Second)
				}
				s.start(subscribe)
				await.Virtual(2*callTime + 3*time.Second) // the first suspect, and then all others
				if handled, dead := s.count(`seambus_inbox`), s.count(`seambus_parked`); handled != events || dead != 0 {
					t.Errorf("%d events are handled and %d are parked, want %d and 0", handled, dead, events)
				}
				if n := s.count(`seambus_attempts WHERE attempts > 0`); n != 0 {
					t.Errorf("%d marks are left", n)
				}
			})
		})
	}
}

// Otherwise, every neighbor would reach its last call, which pauses all subscriptions of the process.
func TestSuspectsAreNotReleasedTwice(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSupervised(t)
		const events, killer = 12, 7
		var calls [events + 1]atomic.Int32
		deaths := s.supervise(func(b *bus.Bus, p *mortal) {
			bus.Subscribe(b, s.topic, "billing", bus.Call(func(ctx context.Context, e placed) (int, error) {
				if !p.dead.Load() {
					calls[e.OrderID].Add(1)
				}
				if e.OrderID == killer {
					return 0, p.work(ctx, time.Second, true)
				}
				return 0, p.work(ctx, 3*time.Second, false)
			}, nil), bus.Ignore[delivered]())
		}, func() { s.publish(orderNumbers(events)...) })
		if handled, dead := s.count(`seambus_inbox`), s.count(`seambus_parked WHERE partition_key = '7'`); handled != events-1 || dead != 1 || deaths > 6 {
			t.Errorf("%d events are handled and %d dead-lettered after %d crashes, want %d and 1 after at most 6", handled, dead, deaths, events-1)
		}
		for id := range calls {
			// Two calls before marking begins, one marked, one released, and one that succeeds.
			if n := calls[id].Load(); id != killer && n > 5 {
				t.Errorf("order %d had %d calls, want at most 5", id, n)
			}
		}
	})
}

func TestCrashTrackingCostsAFewStatementsPerBatch(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSupervised(t)
		const events = 200
		var batches atomic.Int32
		subscribe := func(b *bus.Bus, _ *mortal) {
			bus.HandleBatch(b, s.topic, "billing", func(context.Context, []placed) error { batches.Add(1); return nil }, bus.Ignore[delivered]())
		}
		s.start(subscribe).stop()
		s.publish(orderNumbers(events)...)
		for _, run := range []string{"crashed", "crashed too"} {
			must(t, private.Of(s.in).Runs(s.in, s.topic.Name(), "billing").Renew(t.Context(), run, time.Second))
		}
		await.Virtual(time.Minute)
		s.start(subscribe)
		await.Virtual(10 * time.Second)
		if handled, n := s.count(`seambus_inbox`), s.marks.Load(); handled != events || n == 0 || n > 4*batches.Load() || n > events/4 {
			t.Errorf("%d events in %d batches cost %d statements about crashes", handled, batches.Load(), n)
		}
	})
}

func TestConcurrentCrashMarksAreCountedPerEvent(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		in, err := inbox.New(d.Migrated(t, dialect.SetInbox))
		must(t, err)
		marks, ctx, done := private.Of(in).CrashMarks(in, true), t.Context(), make(chan error)
		const events = 12
		for i := range events {
			go func() {
				a := &consume.Attempt{Key: consume.Key{Group: "billing", Topic: "orders", Source: fmt.Sprint("/", i%2), ID: fmt.Sprint(i / 2)}}
				want := 2
				for range want {
					if err := marks.Mark(ctx, a); err != nil {
						done <- err
						return
					}
				}
				switch want = i % 3; want {
				case 0:
					marks.Forget(ctx, a.Key)
				case 1:
					marks.Unmark(ctx, a.Key)
				}
				err := marks.Peek(ctx, a)
				if err == nil && a.Crashes != want {
					err = fmt.Errorf("%v has %d marks, want %d", a.Key, a.Crashes, want)
				}
				done <- err
			}()
		}
		for range events {
			if err := <-done; err != nil {
				t.Error(err)
			}
		}
	})
}
