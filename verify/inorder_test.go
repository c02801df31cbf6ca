package verify_test

import (
	"context"
	"strings"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/verifytest"
	"github.com/seambus/seambus/transport"
)

func TestALostEventThatWasStaleAnywayDoesNotBlockTheRepairOfItsKey(t *testing.T) {
	onEachDatabase(t, func(s *verifytest.Scene) {
		s.Start()
		s.Publish("a2 a1! a3!")
		s.Applied("a2")
		s.Stop()
		s.Repair(verifytest.Signed, "missing Applied=1 Missing=2 Repaired=2 a1 a3")
		s.Start()
		s.Applied("a2 a3")
		s.Want("complete Applied=2 Stale=1")
	})
}

// backlog says that the events with these ids wait.
type backlog struct {
	transport.Transport
	ids string
}

func (t backlog) Peek(_ context.Context, _, _ string, see func(*message.Message)) error {
	for id := range strings.FieldsSeq(t.ids) {
		e := event.Envelope{ID: id, Source: "shop", Type: "changed", PartitionKey: id[:1]}
		see(e.Message())
	}
	return nil
}

func TestARepairGivesALostEventWhoseCopyWaitsBehindALaterEvent(t *testing.T) {
	onEachDatabase(t, func(s *verifytest.Scene) {
		s.Start()
		s.Publish("c1")
		s.Applied("c1")
		s.Stop()
		s.Publish("a1! a2! b1! b2!")
		s.Services[0].Transport = backlog{s.Broker, "b1 a2 a1 b2 a2 b1"}
		s.Want("waiting Applied=1 OnItsWay=4")
		s.Repair(verifytest.Signed, "waiting Applied=1 OnItsWay=4 Repaired=1")
		s.Start()
		s.Applied("a1 c1")
	})
}

// Concurrent transactions of a key may commit in another order than that of their numbers.
func TestAnEventThatWaitsBehindAHigherNumberIsNeitherMissingNorRefused(t *testing.T) {
	onEachDatabase(t, func(s *verifytest.Scene) {
		s.Start()
		s.Publish("a1! a2")
		s.Applied("a2")
		s.Stop()
		s.Publish("a3!")
		s.Services[0].Transport = backlog{s.Broker, "a3 a1"}
		s.Want("waiting Applied=1 OnItsWay=2")
		s.Repair(verifytest.Signed, "waiting Applied=1 OnItsWay=2")
	})
}

func TestARepairDoesNotOvertakeAWaitingEventFromBeforeTheGroupBegan(t *testing.T) {
	onEachDatabase(t, func(s *verifytest.Scene) {
		s.Publish("a1! b1!")
		s.Start()
		s.Publish("c1")
		s.Applied("c1")
		s.Stop()
		s.Publish("a2! b2!")
		s.Services[0].Transport = backlog{s.Broker, "a1"}
		s.Repair(verifytest.Signed, "missing Applied=1 OnItsWay=1 Missing=2 Unknown=1 Repaired=2 a2 b2")
		s.Start()
		s.Applied("a1 a2 b2 c1")
	})
}
