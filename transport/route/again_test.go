package route_test

import (
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/route"
)

const skipped = "copy from an earlier change of broker skipped"

// passForgetfully is pass with an inbox that deletes its ids within a minute.
func (s *scene) passForgetfully() {
	s.inboxOptions = []inbox.Option{inbox.WithRetention(20 * time.Second), inbox.WithStrictRetention(), inbox.WithSweepInterval(5 * time.Second)}
	s.pass()
	s.stays("0", "1")
}

func TestASecondTrySkipsTheCopiesOfTheFirst(t *testing.T) {
	testlevel.Long(t)
	for name, back := range map[string]func(*scene) transport.Transport{
		"back with a router":    func(s *scene) transport.Transport { return s.routed(onA) },
		"back without a router": func(s *scene) transport.Transport { return s.a },
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(s *scene) {
				s.passForgetfully()
				s.consume(s.routed(onB))
				s.stays("0", "1")
				s.consume(back(s))
				s.publish("shop", "2") // its copy stays on b
				s.produce("shop", back(s))
				s.publish("shop", "3")
				await.Virtual(time.Minute)
				s.consume(s.routed(aToB))
				s.produce("shop", s.routed(aToB))
				s.publish("shop", "4")
				s.stays("0", "1", "2", "3", "4")
				s.says("")
				if !strings.Contains(s.log.String(), skipped) {
					s.t.Error("the log does not name the copy")
				}
			})
		})
	}
}

func TestAGroupThatDropsTheOldBrokerTooEarlyInASecondTryWaits(t *testing.T) {
	testlevel.Long(t)
	goBack := func(s *scene, back transport.Transport) {
		s.consume(back)
		s.publish("shop", "2") // its copy stays on b
		await.Virtual(time.Minute)
	}
	tryAgain := func(s *scene) {
		s.brokers["b"] = stuck{s.b}
		s.consume(s.routed(aToB))
		s.stays("0", "1", "2")
		s.brokers["b"] = s.b
	}
	for name, steps := range map[string]func(*scene){
		"back without a router": func(s *scene) { goBack(s, s.a); tryAgain(s) },
		"back after the last step": func(s *scene) {
			s.consume(s.routed(onB))
			s.stays("0", "1")
			goBack(s, s.a)
			tryAgain(s)
		},
		"back with a router, and never on both again": func(s *scene) { goBack(s, s.routed(onA)) },
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(s *scene) {
				s.passForgetfully()
				steps(s)
				s.consume(s.routed(onB))
				s.stays("0", "1", "2")
				s.says(addFrom)
				s.consume(s.routed(aToB))
				s.publish("shop", "3")
				s.stays("0", "1", "2", "3")
				s.says("")
			})
		})
	}
}

func TestAGroupThatHasDroppedTheOldBrokerMayBeDownForLongerThanItsRetention(t *testing.T) {
	testlevel.Long(t)
	for name, before := range map[string][]route.Topic{
		"it stops before its last step": nil,
		"it stops after its last step":  {onB},
		"it has gone back in between":   {onA, onB},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(s *scene) {
				s.passForgetfully()
				for _, r := range before {
					s.consume(s.routed(r))
					s.stays("0", "1")
				}
				s.stop("group")
				s.publish("shop", "2")
				await.Virtual(time.Minute)
				s.consume(s.routed(onB))
				s.stays("0", "1", "2")
				s.says("")
			})
		})
	}
}

func TestAGroupThatWasDownForLongerThanItsRetentionLosesNoCopy(t *testing.T) {
	inBubble(t, func(s *scene) {
		s.passForgetfully()
		s.stop("group")
		s.publish("shop", "2")
		await.Virtual(time.Minute)
		s.publish("shop", "3")
		s.brokers["a"] = stuck{s.a}
		s.consume(s.routed(aToB))
		s.stays("0", "1")
		s.says(behind)
		s.consume(s.routed(onB)) // too early
		s.stays("0", "1")
		s.says(addFrom)
		s.brokers["a"] = s.a
		s.consume(s.routed(aToB))
		s.stays("0", "1", "2", "3")
		s.says("")
	})
}

func TestAGroupThatReturnsToTheOldBrokerSkipsTheCopiesThere(t *testing.T) {
	inBubble(t, func(s *scene) {
		s.passForgetfully()
		s.consume(s.routed(onB))
		s.publish("shop", "2") // its copy stays on a
		s.produce("shop", s.routed(onB))
		s.publish("shop", "3")
		await.Virtual(time.Minute)
		s.produce("shop", s.a)
		s.publish("shop", "4")
		s.consume(s.routed(aToB))
		s.produce("shop", s.routed(aToB))
		s.publish("shop", "5")
		s.stays("0", "1", "2", "3", "4", "5")
		s.says("")
	})
}

func TestARollbackAfterTheLastStepClosesTheGateAgain(t *testing.T) {
	for name, between := range map[string]func(*scene){
		"the remedy follows":              func(*scene) {},
		"a refused relay runs in between": func(s *scene) { s.produce("shop", s.routed(onA)) },
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(s *scene) {
				s.pass()
				s.consume(s.routed(onB))
				s.produce("shop", s.routed(onB))
				s.publish("shop", "2")
				s.produce("shop", s.a)
				s.publish("shop", "3")
				between(s)
				s.stays("0", "1", "2")
				s.produce("shop", s.routed(aToB))
				s.publish("shop", "4")
				s.stays("0", "1", "2")
				s.says(addFrom)
				s.consume(s.routed(aToB))
				s.has("0", "1", "2", "3", "4")
				s.says("")
			})
		})
	}
}
