// Package outagetest checks on any transport that an outage costs time, but no events. Each case has
// a bus with default settings and an inbox, and no operator acts. go test -v prints the figures.
package outagetest

import (
	"errors"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	wmmiddleware "github.com/ThreeDotsLabs/watermill/message/router/middleware"
	"github.com/sony/gobreaker"
	"golang.org/x/time/rate"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/internal/await"
)

// sizes says how large the cases are.
type sizes struct {
	outage      time.Duration
	orders      int // for the API that limits its rate
	breakerKeys int
	breakerOpen time.Duration
	badEvents   int
}

var (
	full  = sizes{outage: 5 * time.Minute, orders: 1000, breakerKeys: 500, breakerOpen: time.Minute, badEvents: 1000}
	short = sizes{outage: 2 * time.Second, orders: 80, breakerKeys: 60, breakerOpen: time.Second, badEvents: 100}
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

// Run runs all cases in real time. They are short, unless SEAMBUS_TEST_SOAK is set. Run calls open
// once for each case.
func Run(t *testing.T, open func(*testing.T) Stage) {
	t.Helper()
	size := short
	if os.Getenv("SEAMBUS_TEST_SOAK") != "" {
		size = full
	}
	var all sync.WaitGroup // the cases mostly wait, and t.Parallel would run only one for each processor
	for _, c := range cases {
		all.Go(func() {
			t.Run(c.name, func(t *testing.T) { c.run(&scene{t: t, stage: open(t), size: size, members: c.members}) })
		})
	}
	all.Wait()
}

// RunVirtual runs all cases at full size, each in a synctest bubble.
func RunVirtual(t *testing.T, open func(*testing.T) Stage) {
	t.Helper()
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				c.run(&scene{t: t, stage: open(t), size: full, members: c.members, virtual: true})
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
	s.wantAtMost("attempts used up", s.usedUp.Load(), keys/2)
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
	most := 60 + s.size.orders/2 // on a busy machine, calls that began apart may arrive together
	if s.virtual {
		most = s.size.orders / 3
	}
	s.wantAtMost("calls refused", s.refused.Load(), most)
}

func rateLimit(s *scene) {
	s.start(tenASecond(), bus.WithRateLimit(10))
	s.publish("order", s.size.orders, 1, 1)
	s.wantEffects(s.size.orders)
	s.wantAtMost("calls refused", s.refused.Load(), 8+s.size.orders/50)
}

// circuitBreaker has a breaker that fails all events at once, also for some time after the outage.
func circuitBreaker(s *scene) {
	var up, opened atomic.Bool
	breaker := wmmiddleware.NewCircuitBreaker(gobreaker.Settings{
		Timeout: s.size.breakerOpen, OnStateChange: func(string, gobreaker.State, gobreaker.State) { opened.Store(true) },
	})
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
	await.Work(2 * time.Second)
	up.Store(true)
	s.wantEffects(s.size.breakerKeys)
	s.wantAtMost("attempts used up", s.usedUp.Load(), s.size.breakerKeys/2)
}

// failingKey has more events of one key than a partition keeps in memory.
func failingKey(s *scene) {
	const queue, others = 3000, 100
	var fixed atomic.Bool
	s.start(func(e changed) bool { return fixed.Load() || strings.HasPrefix(e.Key, "good") })
	s.publish("bad", 1, 1, queue)
	s.publish("good", others, 1, 1)
	s.wantEffects(others)
	if s.size == full {
		fixed.Store(true)
		s.await("the queue is empty", func() bool { return s.accepted.Load()+s.dead("bad") >= others+queue })
		s.wantEffects(others + queue - int(s.dead("bad")))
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
