package ratelimit

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/internal/testkit/await"
)

// group has processes that share a text in memory.
type group struct {
	mu   sync.Mutex
	text string
}

type process struct {
	*Limiter

	stop       context.CancelFunc
	cut, deaf  atomic.Bool // it cannot reach the database; it gets no answers to its writes
	calls, sql atomic.Int64
}

// join starts a process whose workers rest after each call.
func (g *group) join(t *testing.T, limit float64, workers int, rest time.Duration) *process {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	p, running := &process{Limiter: New(limit, true), stop: stop}, new(sync.WaitGroup)
	t.Cleanup(running.Wait)
	update := func(ctx context.Context, change func(string, time.Time) (string, error)) (err error) {
		if p.sql.Add(1); p.cut.Load() {
			<-ctx.Done()
			return ctx.Err()
		}
		g.mu.Lock()
		defer g.mu.Unlock()
		if g.text, err = change(cmp.Or(g.text, "{}"), time.Now()); p.deaf.Load() {
			return errors.New("no answer")
		}
		return err
	}
	running.Go(func() { _ = p.Share(ctx, update, func(error) error { return nil }) })
	for range workers {
		running.Go(func() {
			for permit := NewPermit(true); p.Wait(ctx, permit); permit = NewPermit(true) {
				p.Use(permit)
				p.calls.Add(1)
				await.Work(rest)
			}
		})
	}
	return p
}

// want lets the shares settle, and then measures the calls a second.
func (p *process) want(t *testing.T, when string, settle time.Duration, least, most float64) {
	t.Helper()
	await.Virtual(settle)
	p.calls.Store(0)
	p.sql.Store(0)
	await.Virtual(10 * time.Second)
	if got := float64(p.calls.Load()) / 10; got < least-0.2 || got > most+0.2 || p.sql.Load() > 11 {
		t.Errorf("%s: %v calls a second with %d heartbeats, want %v to %v with at most 11", when, got, p.sql.Load(), least, most)
	}
}

func TestSharesFollowTheWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := new(group)
		hot := g.join(t, 100, 1, 5*time.Millisecond)
		hot.want(t, "alone", beat, 100, 100)

		idle := g.join(t, 100, 0, 0)
		hot.want(t, "beside an idle process", 3*beat, 95, 95)
		idle.stop()

		light := g.join(t, 100, 1, 100*time.Millisecond)
		light.want(t, "with little work", 3*beat, 10, 10)
		hot.want(t, "beside little work", 0, 83, 90)
		light.stop()
		hot.want(t, "after a stop", 2*beat, 100, 100)

		lower := g.join(t, 40, 8, 0)
		lower.want(t, "with a lower limit", 3*beat, 20, 20)
		hot.want(t, "beside a lower limit", 0, 20, 20)
		lower.stop()

		busy := g.join(t, 100, 8, 0)
		busy.want(t, "both are busy", 3*beat, 45, 55)
		busy.cut.Store(true)
		busy.want(t, "without the database", lease, 5, 5)
		busy.stop()
		hot.want(t, "after a crash", 0, 95, 95)
		hot.want(t, "long after a crash", forgetAfter, 100, 100)
	})
}

func TestTheSumOfTheSharesNeverExceedsTheLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		seed := rand.Uint64()
		random, g, all := rand.New(rand.NewPCG(seed, 0)), new(group), make([]*process, 5)
		for range 2000 { // shorter than forgetAfter
			switch i, step := random.IntN(len(all)), random.IntN(40); {
			case all[i] == nil:
				all[i] = g.join(t, 10, random.IntN(3), time.Duration(random.IntN(2))*time.Second)
			case step == 0:
				all[i].stop()
				all[i] = nil
			case step < 6:
				all[i].cut.Store(step == 1)
				all[i].deaf.Store(step == 2)
			}
			await.Virtual(230 * time.Millisecond)
			synctest.Wait()
			sum := 0.0
			for _, p := range all {
				if p != nil {
					p.mu.Lock()
					sum += p.adjust(time.Now())
					p.mu.Unlock()
				}
			}
			if sum > 10.0001 {
				t.Fatalf("seed %d: the sum is %v: %s", seed, sum, g.text)
			}
		}
	})
}

func TestPermitsDoNotPileUpAndAWaitEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		l, began, given := New(10, false), time.Now(), 0
		for l.Wait(ctx, NewPermit(true)) {
			given++
		}
		if given != 10 || time.Since(began) != time.Minute {
			t.Errorf("%d unused permits after %v, want 10 after a minute", given, time.Since(began))
		}
	})
}

func TestCallsWithoutAPermitDelayLaterOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, began := New(1, false), time.Now()
		l.Use(nil)
		l.Use(nil)
		if l.Wait(t.Context(), NewPermit(true)); time.Since(began).Round(time.Millisecond) != 3*time.Second {
			t.Errorf("the third call came after %v", time.Since(began))
		}
	})
}
