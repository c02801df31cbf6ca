package route_test

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/ops/fleet"
	"github.com/seambus/seambus/internal/ops/swapstatus"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/transport/route"
	"github.com/seambus/seambus/verify"
)

// ends has the messages that a group has ended without their ids: those of the events "bad...".
type ends struct {
	mu  sync.Mutex
	all []*message.Message
}

func (e *ends) Put(_ context.Context, letter *event.DeadLetter) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.all = append(e.all, letter.Message)
	return nil
}

func (e *ends) filter(next message.HandlerFunc) message.HandlerFunc {
	return func(msg *message.Message) ([]*message.Message, error) {
		if strings.Contains(string(msg.Payload), "bad") {
			return nil, e.Put(msg.Context(), &event.DeadLetter{Message: msg.Copy()})
		}
		return next(msg)
	}
}

func (e *ends) list() []*message.Message {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.Clone(e.all)
}

// eachEnd runs a test with a filter, and with dead letters outside the inbox.
func eachEnd(t *testing.T, test func(*scene, *ends)) {
	testlevel.Long(t)
	t.Parallel()
	for name, options := range map[string]func(*ends) []bus.SubscribeOption{
		"filter": func(e *ends) []bus.SubscribeOption { return []bus.SubscribeOption{bus.WithMiddleware(e.filter)} },
		"dead letter": func(e *ends) []bus.SubscribeOption {
			return []bus.SubscribeOption{bus.WithDeadLetters(e), bus.WithRetry(middleware.RetryPolicy{MaxAttempts: 1})}
		},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(s *scene) {
				e := new(ends)
				s.options = options(e)
				test(s, e)
			})
		})
	}
}

func (s *scene) wantEnds(e *ends, want int) {
	s.t.Helper()
	await.Virtual(5 * time.Second)
	if got := len(e.list()); got != want {
		s.t.Fatalf("%d copies were ended, want %d\n%s", got, want, s.log.String())
	}
}

// fix lets the handler accept the events "bad...", and forgets the calls so far.
func (s *scene) fix() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fixed, s.handled = true, nil
}

func (s *scene) service() verify.Service {
	return verify.Service{Name: "shop", Outboxes: []verify.Outbox{{DB: s.shop, Prefix: "shop_"}}, Inbox: s.own}
}

func (s *scene) withRoutes(routes map[string]broker.Route) []fleet.Service {
	shop := []*fleet.Outbox{{At: fleet.Tables{DB: s.shop, Prefix: "shop_"}}}
	return []fleet.Service{{Name: "shop", Outboxes: shop, Inbox: &fleet.Inbox{At: fleet.Tables{DB: s.own}}, Routes: routes}}
}

func (s *scene) wantSwapStatus(topic route.Topic, want string) {
	s.t.Helper()
	routes := map[string]broker.Route{"": {Transport: "a"}, "orders": {Transport: topic.Transport, From: topic.From}}
	got, err := swapstatus.Read(s.t.Context(), s.withRoutes(routes), swapstatus.Options{})
	if check(s.t, err); got[0].State != want {
		s.t.Errorf("got %s, want %s: %+v", got[0].State, want, got[0].Parts)
	}
}

func (s *scene) verified(since time.Time) verify.Group {
	service := s.service()
	service.Transport = s.routed(onB)
	r, err := verify.Compare(s.t.Context(), []verify.Service{service}, verify.Options{Since: since})
	check(s.t, err)
	return r.Groups[0]
}

func TestEventsWithoutAnIDAreEndedOnceAndDelayNoOther(t *testing.T) {
	eachEnd(t, func(s *scene, e *ends) {
		s.pass()
		for round, change := range [][2]route.Topic{{aToB, onB}, {bToA, onA}} {
			s.consume(s.routed(change[0]))
			s.produce("shop", s.routed(change[0]))
			s.publish("shop", "first")
			await.Virtual(5 * time.Second)
			for i := range 20 {
				s.record("shop", "bad"+strconv.Itoa(i))
			}
			s.wantEnds(e, 20*(round+1))
			s.produce("shop", s.routed(change[1]))
			last := "last" + strconv.Itoa(round)
			s.publish("shop", last)
			s.wantEnds(e, 20*(round+1))
			s.mu.Lock()
			if !slices.Contains(s.handled, last) {
				s.t.Errorf("%s waits behind the copies", last)
			}
			s.mu.Unlock()
			s.consume(s.routed(change[1]))
		}
	})
}

func TestAMemberThatReadsOneBrokerDropsTheCopyOfAnEndedEvent(t *testing.T) {
	eachEnd(t, func(s *scene, e *ends) {
		s.pass()
		s.consume(s.a)
		s.publish("shop", "bad")
		s.wantEnds(e, 1)
		s.consume(s.routed(onB))
		s.wantEnds(e, 1)
	})
}

func TestAnEndedEventIsHandledWhenItComesAgain(t *testing.T) {
	for name, again := range map[string]func(*scene, *message.Message) error{
		"it is published again": func(s *scene, msg *message.Message) error {
			return s.routed(aToB).Publisher().Publish("orders", msg)
		},
		"the old broker loses the second try": func(s *scene, msg *message.Message) error {
			s.brokers["a"] = losing{s.a}
			return s.routed(aToB).Publisher().Publish("orders", msg)
		},
		"a tool copies it with its mark": func(s *scene, msg *message.Message) error { return s.a.Publisher().Publish("orders", msg) },
		"a backfill has it": func(s *scene, msg *message.Message) error {
			in, err := inbox.New(s.own)
			check(s.t, err)
			history := func(_ context.Context, _ string, add func(*message.Message, string) error) error {
				return add(msg, "1")
			}
			_, err = in.Backfill(s.t.Context(), inbox.Backfill{Group: "billing", Topic: "orders", History: history, OutOfOrder: true})
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			eachEnd(t, func(s *scene, e *ends) {
				s.pass()
				s.publish("shop", "bad")
				s.wantEnds(e, 1)
				s.fix()
				s.options = []bus.SubscribeOption{bus.WithDeadLetters(e)} // the filter is gone, but the notes are still read
				s.consume(s.routed(aToB))
				check(s.t, again(s, e.list()[0].Copy()))
				await.Virtual(time.Minute)
				s.hasNow("bad")
			})
		})
	}
}

func TestTheCommandsLetAGroupWithEndedEventsFinishTheChange(t *testing.T) {
	eachEnd(t, func(s *scene, e *ends) {
		s.begin()
		s.publish("shop", "bad before the change")
		s.wantEnds(e, 1)
		s.brokers["a"] = stuck{s.a}
		s.consume(s.routed(aToB))
		s.produce("shop", s.routed(aToB))
		s.publish("shop", "bad in step 2")
		await.Virtual(5 * time.Second)
		got, err := swapstatus.Read(s.t.Context(), s.withRoutes(nil), swapstatus.Options{})
		if check(s.t, err); got[0].State == swapstatus.Ready {
			s.t.Errorf("ready although the old broker has an event: %+v", got[0].Parts)
		}
		s.brokers["a"] = s.a
		s.consume(s.routed(aToB))
		s.wantEnds(e, 2)
		s.wantSwapStatus(aToB, swapstatus.Ready)
		s.consume(s.routed(aToB)) // the comparison now ends after the gate has opened
		s.publish("shop", "bad in step 3")
		s.wantEnds(e, 3)
		s.wantSwapStatus(aToB, swapstatus.Ready)

		step4 := time.Now()
		s.consume(s.routed(onB))
		s.publish("shop", "bad on both")
		s.produce("shop", s.routed(onB))
		s.publish("shop", "bad on b")
		s.wantEnds(e, 5)
		s.wantSwapStatus(onB, swapstatus.Done)
		if g := s.verified(step4); g.Status != verify.Complete || g.Ignored != 2 {
			s.t.Errorf("got %+v, want two ignored events", g)
		}
		s.brokers["b"] = losing{s.b}
		s.produce("shop", s.routed(onB))
		s.publish("shop", "lost")
		if g := s.verified(step4); g.Missing+g.Unknown != 1 {
			s.t.Errorf("got %+v, want one lost event", g)
		}
	})
}

func TestEndsAreNotedOnlyDuringAChange(t *testing.T) {
	eachEnd(t, func(s *scene, e *ends) {
		s.inboxOptions = []inbox.Option{inbox.WithRetention(time.Minute), inbox.WithSweepInterval(time.Hour)}
		notes := func(want int) {
			s.t.Helper()
			before := len(e.list())
			s.publish("shop", "bad")
			s.wantEnds(e, before+1)
			var n int
			check(s.t, s.own.QueryRow(`SELECT count(*) FROM seambus_inbox WHERE stale = 1`).Scan(&n))
			if n != want {
				s.t.Errorf("the inbox has %d notes, want %d", n, want)
			}
		}
		s.begin()
		notes(0)
		s.consume(s.routed(aToB))
		s.produce("shop", s.routed(aToB))
		notes(1) // the other copy has used its note up
		s.produce("shop", s.routed(onB))
		await.Virtual(45 * time.Second)
		notes(2)
		await.Virtual(10 * time.Second)
		notes(2)
	})
}

func TestEndsAreNotedOnEachDatabase(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		s, e := newScene(t, d), new(ends)
		s.options = []bus.SubscribeOption{bus.WithDeadLetters(e), bus.WithRetry(middleware.RetryPolicy{MaxAttempts: 2})}
		s.pass()
		s.publish("shop", "bad")
		s.produce("shop", s.routed(onB))
		s.publish("shop", "2")
		s.has("0", "1", "bad", "bad", "2")
		await.That(t, "the comparison is complete", func() bool { return s.verified(time.Time{}).Status == verify.Complete })
		s.wantSwapStatus(aToB, swapstatus.Ready)
		if n := len(e.list()); n != 1 {
			t.Errorf("got %d dead letters, want 1", n)
		}
	})
}
