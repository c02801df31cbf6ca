package inbox

import (
	"context"
	"database/sql"
	"fmt"
	"math/rand/v2"
	"runtime"
	"testing"
	"testing/synctest"
	"weak"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
)

// hanging runs handlers that end only when the test says so. Use it in a bubble.
type hanging struct {
	*slots
	ctx context.Context
	end map[*line]chan struct{}
}

func newHanging(t *testing.T, size int) *hanging {
	return &hanging{&slots{conns: dbpool.Of(new(sql.DB)).Connections(), size: size}, t.Context(), make(map[*line]chan struct{})}
}

// deliver starts n handlers, and returns how many handlers of the subscription run.
func (h *hanging) deliver(group, topic string, n int) int {
	l := h.line(group, topic)
	if h.end[l] == nil {
		h.end[l] = make(chan struct{})
	}
	end := h.end[l]
	for range n {
		go func() {
			defer h.enter(h.ctx, group, topic)()
			select {
			case <-end:
			case <-h.ctx.Done():
			}
		}()
	}
	synctest.Wait()
	return l.running
}

// finish ends n running handlers, one after the other.
func (h *hanging) finish(group, topic string, n int) {
	for range n {
		h.end[h.line(group, topic)] <- struct{}{}
		synctest.Wait()
	}
}

func wantRunning(t *testing.T, what string, got, want int) {
	t.Helper()
	if got != want {
		t.Errorf("%s: %d handlers run, want %d", what, got, want)
	}
}

func TestBusySubscriptionLeavesOnlyTheReserve(t *testing.T) {
	t.Parallel()
	for others, want := range map[int]int{0: 15, 1: 14, 3: 13, 50: 13} {
		synctest.Test(t, func(t *testing.T) {
			h := newHanging(t, 20)
			for n := range others {
				h.expect(fmt.Sprint("group", n), "orders")
			}
			wantRunning(t, fmt.Sprint(others, " idle subscriptions"), h.deliver("mail", "users", 64), want)
		})
	}
}

func TestReserveGivesEachOfThreeMoreSubscriptionsAHandler(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := newHanging(t, 20)
		groups := []string{"a", "b", "c", "d", "e"}
		for _, g := range groups {
			h.expect(g, "orders")
		}
		for i, want := range []int{13, 1, 1, 1, 0} {
			wantRunning(t, groups[i], h.deliver(groups[i], "orders", 64), want)
		}
	})
}

func TestSubscriptionsTakeTurns(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := newHanging(t, 20)
		h.expect("billing", "orders")
		h.deliver("mail", "users", 64)
		wantRunning(t, "billing while mail hangs", h.deliver("billing", "orders", 64), 1)
		h.finish("mail", "users", 6)
		wantRunning(t, "billing after six of mail have ended", h.deliver("billing", "orders", 0), 7)
	})
	synctest.Test(t, func(t *testing.T) { // more subscriptions than slots
		h := newHanging(t, 2)
		groups := []string{"a", "b", "c", "d", "e"}
		for _, g := range groups {
			h.expect(g, "orders")
		}
		for _, g := range groups {
			h.deliver(g, "orders", 5)
		}
		for n := range 10 {
			h.finish(groups[n%5], "orders", 1)
			wantRunning(t, "the next in turn", h.deliver(groups[(n+2)%5], "orders", 0), 1)
		}
	})
}

func TestGroupWithManyHangingTopicsLeavesASlotForOthers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := newHanging(t, 20)
		h.expectGroup("billing")
		for n := range 20 {
			h.expect("mail", fmt.Sprint(n))
		}
		for n := range 20 {
			h.deliver("mail", fmt.Sprint(n), 64)
		}
		wantRunning(t, "billing", h.deliver("billing", "orders", 1), 1)
	})
}

func TestReserveHoldsIfAListenerStartsLate(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := newHanging(t, 20)
		h.expect("billing", "orders")
		h.deliver("mail", "users", 64)
		defer h.conns.Keep()()
		wantRunning(t, "billing", h.deliver("billing", "orders", 2), 1)
	})
}

// In any history handlers take at most one spare connection, and an idle group waits only while
// several subscriptions have running handlers.
func TestSlotsKeepTheirLimitInRandomHistories(t *testing.T) {
	t.Parallel()
	for seed := range uint64(100) {
		synctest.Test(t, func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			h := newHanging(t, 2+r.IntN(30))
			subs := make([][2]string, 1+r.IntN(8))
			for i := range subs {
				subs[i] = [2]string{fmt.Sprint(r.IntN(4)), fmt.Sprint(i)}
				h.expect(subs[i][0], subs[i][1])
			}
			for range 100 {
				s := subs[r.IntN(len(subs))]
				if r.IntN(3) == 0 {
					h.deliver(s[0], s[1], 1+r.IntN(12))
				} else {
					h.finish(s[0], s[1], r.IntN(h.line(s[0], s[1]).running+1))
				}
				o := h.occupancy()
				if o.free < -1 || o.free < 0 && h.size < 13 || o.free+o.lent == 0 && o.idleGroup && o.busy <= o.reserve {
					t.Fatalf("seed %d: %+v", seed, o)
				}
			}
		})
	}
}

func TestInboxesOfOnePoolShareItsSlots(t *testing.T) {
	t.Parallel()
	db := new(sql.DB)
	db.SetMaxOpenConns(20)
	first := slotsOf(db, dialect.MySQL)
	if first == nil || slotsOf(db, dialect.MySQL) != first {
		t.Fatal("each inbox has its own slots")
	}
	pool := weak.Make(db)
	await.That(t, "the pool is forgotten", func() bool {
		runtime.GC()
		return pool.Value() == nil
	})
}

func BenchmarkSlots(b *testing.B) {
	s := &slots{conns: dbpool.Of(new(sql.DB)).Connections(), size: 20}
	for n := range 10 {
		s.expect(fmt.Sprint("group", n), "orders")
	}
	b.ReportAllocs()
	for b.Loop() {
		s.enter(b.Context(), "mail", "users")()
	}
}
