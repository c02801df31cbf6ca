package route_test

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/route"
	"github.com/seambus/seambus/transport/sqllog"
)

// replica starts a member that gets messages only from the broker reads. Each of its calls is noted as
// "event@broker", and is slow. The first call for the event "fails" fails.
func (s *scene) replica(name string, topic route.Topic, reads string) {
	brokers := map[string]transport.Transport{"a": stuck{s.a}, "b": stuck{s.b}}
	brokers[reads] = s.brokers[reads]
	t, err := route.New(brokers, "a", map[string]route.Topic{"orders": topic})
	check(s.t, err)
	in, err := inbox.New(s.own)
	check(s.t, err)
	b, err := bus.New(t, bus.WithInbox(in), bus.WithTimeout(2*slowCall))
	check(s.t, err)
	bus.Subscribe(b, orders, "billing", bus.Call(func(ctx context.Context, e noted) (struct{}, error) {
		s.mu.Lock()
		s.handled = append(s.handled, e.Text+"@"+reads)
		s.mu.Unlock()
		if e.Text == "fails" && middleware.Attempt(ctx) == 1 {
			return struct{}{}, errors.New("try again")
		}
		select {
		case <-time.After(slowCall):
		case <-ctx.Done():
		}
		return struct{}{}, ctx.Err()
	}, nil))
	s.replace(name, b.Run)
	<-b.Ready()
}

// slowCall is longer than each wait in package swap.
const slowCall = 65 * time.Second

// split lets two replicas get the two copies of each event.
func (s *scene) split() {
	s.pass()
	s.stop("group")
	s.replica("x", aToB, "a")
	s.replica("y", aToB, "b")
}

// drained waits until the group has finished the copies on both brokers.
func (s *scene) drained(calls int) {
	s.t.Helper()
	await.Virtual(time.Duration(calls) * slowCall)
	await.That(s.t, "both brokers are empty", func() bool {
		onA, errA := s.a.Lag(s.t.Context(), "orders", "billing")
		onB, errB := s.b.Lag(s.t.Context(), "orders", "billing")
		check(s.t, errors.Join(errA, errB))
		return onA+onB == 0
	})
}

func TestOnlyOneBrokerCausesACall(t *testing.T) {
	testlevel.Long(t)
	inBubble(t, func(s *scene) {
		s.split()
		s.publish("shop", "fails")
		s.publish("shop", "2")
		s.drained(2)
		calls := []string{"0", "1", "fails@a", "fails@a", "2@a"}
		s.has(calls...)

		s.replica("y", onB, "b") // the last rollout begins
		await.Virtual(time.Second)
		s.publish("shop", "3")
		s.drained(1)
		s.has(append(calls, "3@b")...)

		s.replica("y", aToB, "b") // and is taken back
		await.Virtual(31 * time.Second)
		s.publish("shop", "4")
		s.drained(1)
		s.has(append(calls, "3@b", "4@a")...)
	})
}

func TestARestartBesideACanaryRepeatsNoCall(t *testing.T) {
	testlevel.Long(t)
	inBubble(t, func(s *scene) {
		s.split()
		calls := []string{"0", "1"}
		call := func(on string) {
			t.Helper()
			text := strconv.Itoa(len(calls))
			s.publish("shop", text)
			s.drained(1)
			calls = append(calls, text+"@"+on)
			s.has(calls...)
		}
		for range 2 {
			s.replica("y", onB, "b")
			await.Virtual(2 * time.Minute)
			s.replica("x", aToB, "a")
			await.Virtual(time.Second)
			call("b")

			s.replica("y", aToB, "b") // the group turns back during the next call
			await.Virtual(20 * time.Second)
			call("b")
			call("a")
		}
	})
}

func TestARollbackLeavesANewBrokerThatDeliversNothing(t *testing.T) {
	testlevel.Long(t)
	inBubble(t, func(s *scene) {
		s.pass()
		s.brokers["b"] = stuck{s.b}
		want := []string{"0", "1"}
		for _, text := range []string{"2", "3"} {
			s.consume(s.routed(onB))
			await.Virtual(time.Second)
			s.publish("shop", text)
			s.consume(s.routed(aToB))
			await.Virtual(time.Minute)
			s.stays(want...)
			await.Virtual(20 * time.Second)
			want = append(want, text)
			s.hasNow(want...)
		}
	})
}

func TestTheRenewalsEndWithTheChange(t *testing.T) {
	testlevel.Long(t)
	for name, end := range map[string]func(*scene){
		"a producer drops the old broker": func(s *scene) {
			s.produce("shop", s.routed(onB))
			s.publish("shop", "2")
		},
		"the topic is quiet for the retention": func(*scene) { await.Virtual(2 * time.Minute) },
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(s *scene) {
				s.inboxOptions = []inbox.Option{inbox.WithRetention(2 * time.Minute)}
				writes := func() int {
					var before, after int
					await.Virtual(10 * time.Second)
					check(s.t, s.own.QueryRow(`SELECT revision FROM seambus_routes`).Scan(&before))
					await.Virtual(20 * time.Second)
					check(s.t, s.own.QueryRow(`SELECT revision FROM seambus_routes`).Scan(&after))
					return after - before
				}
				s.pass()
				s.consume(s.routed(onB))
				during := writes()
				end(s)
				if after := writes(); during < 3 || during > 5 || after != 0 {
					s.t.Errorf("%d writes in 20 seconds during the change, and %d after it", during, after)
				}
			})
		})
	}
}

// losing is a broker that accepts messages, and drops them.
type losing struct{ *sqllog.Transport }

func (l losing) Publisher() message.Publisher            { return l }
func (losing) Publish(string, ...*message.Message) error { return nil }
func (losing) Close() error                              { return nil }

func TestSpareIsHandledIfItsSourceHasLostTheEvent(t *testing.T) {
	testlevel.Long(t)
	for name, c := range map[string]struct {
		last       bool
		loses, has string
	}{"the old broker": {false, "a", "b"}, "the new broker in the last rollout": {true, "b", "a"}} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(s *scene) {
				s.split()
				if c.last {
					s.replica("y", onB, "b")
				}
				s.brokers[c.loses] = losing{s.brokers[c.loses].(*sqllog.Transport)}
				s.produce("shop", s.routed(aToB))
				s.publish("shop", "2")
				s.drained(2)
				s.has("0", "1", "2@"+c.has)
			})
		})
	}
}

func TestManyLostEventsWaitAtMostAMinute(t *testing.T) {
	testlevel.Long(t)
	inBubble(t, func(s *scene) {
		s.pass()
		s.brokers["a"] = losing{s.a}
		s.produce("shop", s.routed(aToB))
		want := []string{"0", "1"}
		for range 2 {
			before := slices.Clone(want)
			for range 30 {
				want = append(want, strconv.Itoa(len(want)))
				s.record("shop", want[len(want)-1])
			}
			await.Virtual(9 * time.Second)
			s.hasNow(before...)
			await.Virtual(51 * time.Second)
			s.hasNow(want...)
		}
	})
}

func TestALossDoesNotReleaseTheSparesOfOtherEvents(t *testing.T) {
	testlevel.Long(t)
	inBubble(t, func(s *scene) {
		s.pass()
		s.brokers["a"] = losing{s.a}
		s.produce("shop", s.routed(aToB))
		s.brokers["a"] = stuck{s.a}
		s.stop("group")
		s.publish("shop", "lost")
		s.produce("shop", s.routed(aToB))
		s.publish("shop", "waits on a")
		await.Virtual(time.Minute)
		s.consume(s.routed(aToB))
		await.Virtual(time.Minute)
		s.hasNow("0", "1", "lost")
	})
}

func TestSpareIsHandledAfterItsSourceIsDropped(t *testing.T) {
	testlevel.Long(t)
	inBubble(t, func(s *scene) {
		s.split()
		s.stop("x")
		s.publish("shop", "2")
		await.Virtual(slowCall)
		s.has("0", "1")
		s.replica("y", onB, "b")
		await.Virtual(2 * slowCall)
		s.has("0", "1", "2@b")
	})
}
