// Package outagetest checks on any transport that an outage costs time, but no events. Each case has
// a bus with default settings and an inbox. go test -v prints the figures.
package outagetest

import (
	"cmp"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	wmmiddleware "github.com/ThreeDotsLabs/watermill/message/router/middleware"
	"golang.org/x/time/rate"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

// sizes says how large the cases are.
type sizes struct {
	outage      time.Duration
	orders      int // for the API that limits its rate
	breakerKeys int
	breakerOpen time.Duration
	badEvents   int
}

// make soak uses the full size. Below that, virtual time has the full lengths, and two cases
// have fewer events.
var (
	full   = sizes{outage: 5 * time.Minute, orders: 1000, breakerKeys: 500, breakerOpen: time.Minute, badEvents: 1000}
	medium = sizes{outage: 5 * time.Minute, orders: 1000, breakerKeys: 100, breakerOpen: time.Minute, badEvents: 200}
	small  = sizes{outage: time.Second / 2, orders: 30, breakerKeys: 40, breakerOpen: time.Second, badEvents: 100}
)

var cases = []struct {
	name    string
	members int
	run     func(*scene)
}{
	{"outage", 1, outage},
	{"outage with two members", 2, outage},
	{"limited API", 1, limitedAPI},
	{"rate limit with two members", 2, rateLimit},
	{"circuit breaker", 1, circuitBreaker},
	{"failing key", 1, failingKey},
	{"bad events", 1, badEvents},
}

// Run runs all cases in real time, and calls open once for each. Except in make soak the cases are
// small, and check only what no stall of the machine can change. The transport's leases should be long.
func Run(t *testing.T, open func(*testing.T) Stage) {
	t.Helper()
	size := testlevel.Size(small, small, full)
	var all sync.WaitGroup // the cases mostly wait, and t.Parallel would run only one for each processor
	for _, c := range cases {
		all.Go(func() {
			t.Run(c.name, func(t *testing.T) { c.run(&scene{t: t, stage: open(t), size: size, members: c.members}) })
		})
	}
	all.Wait()
}

// RunVirtual runs each case in a synctest bubble. It also checks the figures that depend on timing.
func RunVirtual(t *testing.T, open func(*testing.T) Stage) {
	t.Helper()
	size := testlevel.Size(medium, medium, full)
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				c.run(&scene{t: t, stage: open(t), size: size, members: c.members, virtual: true})
			})
		})
	}
}

var errRefused = errors.New("the API refuses the call")

// outage gives each key two events during an outage, and a third after it. If the first two became
// dead letters, the third would make them stale.
func outage(s *scene) {
	const keys = 50
	var up atomic.Bool
	s.start(func(changed) bool { return up.Load() })
	s.publish("order", keys, 1, 2)
	s.await("Health shows the outage", func() bool { return strings.Contains(s.health(), "outage since") })
	await.Work(s.size.outage)
	up.Store(true)
	s.publish("order", keys, 3, 3)
	s.wantEffects(3 * keys)
	s.wantFewAttempts(keys / 2)
}

// tenASecond returns an API that accepts ten calls a second.
func tenASecond() func(changed) bool {
	limit := rate.NewLimiter(10, 10)
	return func(changed) bool { return limit.Allow() }
}

func limitedAPI(s *scene) {
	s.start(tenASecond())
	s.publish("order", s.size.orders, 1, 1)
	s.wantEffects(s.size.orders)
	switch {
	case s.virtual:
		s.wantAtMost("calls refused", s.refused.Load(), s.size.orders/3)
	case testlevel.Soaking(): // in real time, calls that began apart may arrive together
		s.wantAtMost("calls refused", s.refused.Load(), 60+s.size.orders/2)
	}
}

func rateLimit(s *scene) {
	s.start(tenASecond(), bus.WithRateLimit(10))
	began := time.Now()
	s.publish("order", s.size.orders, 1, 1)
	s.wantEffects(s.size.orders)
	const burst = 4 // each member's token bucket holds less than two events
	await.NotEarly(s.t, "the last effect", began, time.Now(), time.Duration(s.size.orders-burst)*time.Second/10)
	if s.timed() {
		s.wantAtMost("calls refused", s.refused.Load(), 8+s.size.orders/50)
	}
}

// circuitBreaker has a breaker that fails all events at once, also for some time after the outage.
func circuitBreaker(s *scene) {
	var up, opened atomic.Bool
	settings := zeroArgument(wmmiddleware.NewCircuitBreaker)
	settings.Timeout = s.size.breakerOpen
	onStateChange(&settings.OnStateChange, func() { opened.Store(true) })
	breaker := wmmiddleware.NewCircuitBreaker(settings)
	var passed atomic.Int64 // calls that the breaker has allowed and that have not ended
	count := func(next message.HandlerFunc) message.HandlerFunc {
		return breaker.Middleware(func(msg *message.Message) ([]*message.Message, error) {
			passed.Add(1)
			defer passed.Add(-1)
			return next(msg)
		})
	}
	s.start(func(changed) bool { return up.Load() }, bus.WithMiddleware(count))
	s.publish("order", s.size.breakerKeys, 1, 1)
	// On a slow database an early call could outlast the outage, and succeed while the breaker is open.
	s.await("the breaker opens", func() bool { return opened.Load() && passed.Load() == 0 })
	await.Work(min(s.size.outage, 2*time.Second))
	up.Store(true)
	s.wantEffects(s.size.breakerKeys)
	s.wantFewAttempts(s.size.breakerKeys / 2)
}

// zeroArgument returns the zero value of a function's parameter. The breaker's settings are a type of
// Watermill's dependency, which this module does not import.
func zeroArgument[A, R any](func(A) R) (zero A) { return zero }

// onStateChange sets the breaker's callback without naming the type of its states.
func onStateChange[State any](callback *func(string, State, State), changed func()) {
	*callback = func(string, State, State) { changed() }
}

// failingKey has more events of one key than a partition keeps in memory.
func failingKey(s *scene) {
	const others = 100
	queue := cmp.Or(s.stage.MaxWaiting, 2000) * 3 / 2
	var fixed atomic.Bool
	s.start(func(e changed) bool { return fixed.Load() || strings.HasPrefix(e.Key, "good") })
	s.publish("bad", 1, 1, uint64(queue))
	s.publish("good", others, 1, 1)
	s.wantEffects(others)
	if s.size != small {
		fixed.Store(true)
		s.await("the queue is empty", func() bool {
			if s.dead("bad") > 0 { // on a slow database, the first event has used up its attempts and blocks the key
				_, err := s.inbox.Redrive(s.t.Context(), inbox.Order{By: "test", Why: "the API is fixed"})
				s.must(err)
			}
			return s.accepted.Load() >= int64(others+queue)
		})
		s.wantEffects(others + queue)
	}
}

// badEvents has so many bad events in a row that they look like an outage.
func badEvents(s *scene) {
	s.start(func(e changed) bool { return strings.HasPrefix(e.Key, "good") })
	s.publish("bad", s.size.badEvents, 1, 1)
	s.publish("good", 1, 1, 1)
	if took := s.wantEffects(1); s.virtual && took > time.Minute {
		s.t.Errorf("the good event has waited for %v, want at most a minute", took)
	}
}
