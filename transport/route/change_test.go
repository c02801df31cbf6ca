package route_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/route"
)

const (
	behind  = "not known to have finished"
	addFrom = "configure the topic with transport: b, from: a"
)

// pass takes the first step in both services. The group then has the events 0 and 1.
func (s *scene) pass() {
	s.begin()
	s.consume(s.routed(aToB))
	s.says("no producer is known to publish to b yet; if the topic is idle, run `seambus swap status --record`")
	s.produce("shop", s.routed(aToB))
	s.publish("shop", "1")
	s.has("0", "1")
	s.says("")
}

// leaveBehind publishes 1 only to a, and 2 to both, while the group is down.
func (s *scene) leaveBehind() {
	s.begin()
	s.stop("group")
	s.publish("shop", "1")
	s.produce("shop", s.routed(aToB))
	s.publish("shop", "2")
}

func TestATopicMovesOnEachDatabase(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		s := newScene(t, d)
		s.pass()
		s.consume(s.routed(onB))
		s.produce("shop", s.routed(onB))
		s.publish("shop", "2")
		s.has("0", "1", "2")
		if a, b := s.messages("a"), s.messages("b"); a != 2 || b != 2 {
			t.Errorf("the brokers have %d and %d messages, want 2 each", a, b)
		}
	})
}

func TestTheNewBrokerWaitsForEarlierEventsOnTheOldOne(t *testing.T) {
	inBubble(t, func(s *scene) {
		s.leaveBehind()
		s.produce("shop", s.routed(onB)) // too early
		s.publish("shop", "3")
		s.produce("shop", s.b)
		s.publish("shop", "4")
		s.brokers["a"] = stuck{s.a}
		s.consume(s.routed(aToB))
		s.says(behind)
		s.stays("0")
		s.brokers["a"] = s.a
		s.consume(s.routed(aToB))
		s.has("0", "1", "2", "3", "4")
	})
}

func TestAGroupThatSkipsAStepWaits(t *testing.T) {
	testlevel.Long(t)
	for name, early := range map[string]func(*scene) transport.Transport{
		"it replaces its only transport": func(s *scene) transport.Transport { return s.b },
		"it never reads both":            func(s *scene) transport.Transport { return s.routed(onB) },
		"it drops the old broker too early": func(s *scene) transport.Transport {
			s.brokers["a"] = stuck{s.a}
			s.consume(s.routed(aToB))
			s.says(behind)
			s.brokers["a"] = s.a
			return s.routed(onB)
		},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(s *scene) {
				s.leaveBehind()
				s.consume(early(s))
				s.says(addFrom)
				s.stays("0")
				s.consume(s.routed(aToB))
				s.has("0", "1", "2")
			})
		})
	}
}

func TestAGroupThatSkipsAStepOnAQuietTopicWaits(t *testing.T) {
	testlevel.Long(t)
	for _, swept := range []string{"shop_outbox", "seambus_inbox"} {
		for name, early := range map[string]func(*scene) transport.Transport{
			"it replaces its only transport": func(s *scene) transport.Transport { return s.b },
			"it replaces its default": func(s *scene) transport.Transport {
				t, err := route.New(s.brokers, "b", nil)
				check(s.t, err)
				return t
			},
		} {
			t.Run(swept+" is swept, and "+name, func(t *testing.T) {
				inBubble(t, func(s *scene) {
					s.begin()
					s.stop("group")
					s.publish("shop", "1")
					_, err := map[string]*sql.DB{"shop_outbox": s.shop, "seambus_inbox": s.own}[swept].Exec(`DELETE FROM ` + swept)
					check(s.t, err)
					s.produce("shop", s.routed(aToB))
					s.stays("0") // the relay looks for earlier events before the next one is recorded
					s.publish("shop", "2")
					s.consume(early(s))
					s.says(addFrom)
					s.stays("0")
					s.consume(s.routed(aToB))
					s.has("0", "1", "2")
				})
			})
		}
	}
}

func TestAnOutboxMayPublishItsFirstEventAfterTheChange(t *testing.T) {
	inBubble(t, func(s *scene) {
		s.pass()
		s.produce("till", s.routed(aToB))
		s.stays("0", "1")
		s.consume(s.routed(onB))
		s.produce("till", s.routed(onB))
		s.publish("till", "2")
		s.has("0", "1", "2")
	})
}

func TestARelayThatSkipsAStepWaits(t *testing.T) {
	inBubble(t, func(s *scene) {
		s.begin()
		s.produce("shop", s.routed(onB))
		s.record("shop", "1")
		s.stays("0")
		if err := s.boxes["shop"].Failing(); !strings.Contains(fmt.Sprint(err), addFrom) || s.messages("b") != 0 {
			s.t.Errorf("the relay has published, or says %v", err)
		}
		s.produce("shop", s.routed(aToB))
		s.has("0", "1")
	})
}

func TestForceGivesUpTheOldBroker(t *testing.T) {
	inBubble(t, func(s *scene) {
		s.begin()
		forced := route.Topic{Transport: "b", Force: true}
		s.consume(s.routed(forced))
		s.produce("shop", s.routed(forced))
		s.publish("shop", "1")
		s.has("0", "1")
		s.consume(s.routed(onB))
		s.produce("shop", s.routed(onB))
		s.publish("shop", "2")
		s.has("0", "1", "2")
	})
}

func TestANewGroupBeginsOnTheNewBroker(t *testing.T) {
	inBubble(t, func(s *scene) {
		s.produce("shop", s.a)
		s.publish("shop", "0")
		s.produce("shop", s.routed(aToB))
		s.publish("shop", "1")
		s.consume(s.b)
		s.has("1")
		s.consume(s.b)
		s.publish("shop", "2")
		s.has("1", "2")
	})
}

func TestTheChangeBeginsWhenTheLastEarlierRelayHasStopped(t *testing.T) {
	inBubble(t, func(s *scene) {
		s.begin()
		s.produce("shop", s.routed(onA))
		s.publish("shop", "1")
		s.produce("shop new", s.routed(aToB))
		s.stays("0", "1")
		var n int
		check(s.t, s.shop.QueryRow(`SELECT count(*) FROM shop_outbox_leases WHERE owner LIKE '%a and b'`).Scan(&n))
		if n != 0 {
			s.t.Errorf("the new relay has %d leases", n)
		}
		s.stop("shop")
		s.publish("shop new", "2")
		if n := s.messages("b"); n != 1 {
			s.t.Errorf("the new broker has %d messages, want 1", n)
		}
	})
}

func TestAGapOnTheNewBrokerClosesTheGateAgain(t *testing.T) {
	testlevel.Long(t)
	for name, back := range map[string]func(*scene) transport.Transport{
		"the producer goes back":      func(s *scene) transport.Transport { return s.routed(onA) },
		"a relay without routes runs": func(s *scene) transport.Transport { return s.a },
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(s *scene) {
				s.pass()
				s.consume(s.routed(onB))
				s.produce("shop", back(s))
				s.publish("shop", "2")
				s.produce("shop", s.routed(aToB))
				s.publish("shop", "3")
				s.says(addFrom)
				s.stays("0", "1")
				s.consume(s.routed(aToB))
				s.has("0", "1", "2", "3")
			})
		})
	}
}

func TestARelayDoesNotReturnToADroppedBroker(t *testing.T) {
	inBubble(t, func(s *scene) {
		s.pass()
		s.consume(s.routed(onA))
		s.produce("shop", s.routed(onB))
		s.publish("shop", "2")
		s.produce("shop", s.routed(aToB))
		s.publish("shop", "3")
		s.stays("0", "1")
		s.consume(s.routed(aToB))
		s.has("0", "1", "2", "3")
		s.consume(s.routed(onA))
		s.says("a producer no longer publishes to a")
	})
}

func TestEachOutboxHasItsOwnGate(t *testing.T) {
	inBubble(t, func(s *scene) {
		s.pass()
		s.produce("till", s.a)
		s.publish("till", "2")
		s.says("arrived only on a")
		s.has("0", "1", "2")
		s.brokers["a"] = stuck{s.a}
		s.consume(s.routed(aToB))
		s.publish("till", "3")
		s.produce("till", s.routed(aToB))
		s.publish("till", "4")
		s.produce("shop", s.routed(onB))
		s.publish("shop", "5")
		s.stays("0", "1", "2", "5")
		s.brokers["a"] = s.a
		s.consume(s.routed(aToB))
		s.has("0", "1", "2", "5", "3", "4")
		s.says("")
	})
}

func TestGoingBackNeedsOnlyTheOldConfiguration(t *testing.T) {
	inBubble(t, func(s *scene) {
		s.pass()
		s.consume(s.routed(onB))
		s.publish("shop", "2")
		s.has("0", "1", "2")
		s.produce("shop", s.routed(onA))
		s.publish("shop", "3")
		s.consume(s.routed(onA))
		s.has("0", "1", "2", "3")
		s.says("")
	})
}

func TestCopiesFromAnEarlierChangeAreNotHandledAfterTheirIDsAreDeleted(t *testing.T) {
	inBubble(t, func(s *scene) {
		s.inboxOptions = []inbox.Option{inbox.WithRetention(20 * time.Second), inbox.WithSweepInterval(5 * time.Second)}
		s.pass()
		s.consume(s.routed(onB))
		s.publish("shop", "2") // its copy stays on a
		s.produce("shop", s.routed(onB))
		await.Virtual(time.Minute)
		s.consume(s.routed(bToA))
		s.produce("shop", s.routed(bToA))
		s.publish("shop", "3")
		s.stays("0", "1", "2", "3")
		s.says("")
		if !strings.Contains(s.log.String(), `copy from an earlier change of broker skipped" topic=orders group=billing event_id=`) {
			s.t.Error("the log does not name the copy and its group")
		}
	})
}

type (
	blind    struct{ transport.Transport }
	failing  struct{ transport.Transport }
	counting struct {
		transport.Transport
		transport.Lagger
	}
)

func (failing) Peek(context.Context, string, string, func(*message.Message)) error {
	return errors.New("not allowed")
}

func TestUnknownDoesNotOpenTheGate(t *testing.T) {
	testlevel.Long(t)
	for reason, old := range map[string]func(*scene) transport.Transport{
		"cannot report its backlog":    func(s *scene) transport.Transport { return blind{stuck{s.a}} },
		"not allowed":                  func(s *scene) transport.Transport { return failing{stuck{s.a}} },
		"only reports a message count": func(s *scene) transport.Transport { return counting{stuck{s.a}, s.a} },
	} {
		t.Run(reason, func(t *testing.T) {
			inBubble(t, func(s *scene) {
				s.leaveBehind()
				s.stop("shop")
				s.brokers["a"] = old(s)
				s.consume(s.routed(aToB))
				await.Virtual(time.Minute)
				s.stays("0")
				s.says(reason)
			})
		})
	}
}

func TestABrokerThatOnlyCountsOpensTheGateAfterAMinute(t *testing.T) {
	inBubble(t, func(s *scene) {
		s.leaveBehind()
		s.stop("shop")
		s.brokers["a"] = counting{s.a, s.a}
		s.consume(s.routed(aToB))
		s.stays("0", "1", "2")
		s.says("only reports a message count")
		await.Virtual(50 * time.Second)
		s.says("")
	})
}
