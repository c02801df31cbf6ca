package verify_test

import (
	"context"
	"strings"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/transport"
)

func TestALostEventThatWasStaleAnywayDoesNotBlockTheRepairOfItsKey(t *testing.T) {
	onEachDatabase(t, func(s *scene) {
		s.start()
		s.publish("a2 a1! a3!")
		s.applied("a2")
		s.stop()
		s.repair(signed, "missing Applied=1 Missing=2 Repaired=2 a1 a3")
		s.start()
		s.applied("a2 a3")
		s.want("complete Applied=2 Stale=1")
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
	onEachDatabase(t, func(s *scene) {
		s.start()
		s.publish("c1")
		s.applied("c1")
		s.stop()
		s.publish("a1! a2! b1! b2!")
		s.services[0].Transport = backlog{s.broker, "b1 a2 a1 b2 a2 b1"}
		s.want("waiting Applied=1 OnItsWay=4")
		s.repair(signed, "waiting Applied=1 OnItsWay=4 Repaired=1")
		s.start()
		s.applied("a1 c1")
	})
}

// Concurrent transactions of a key may commit in another order than that of their numbers.
func TestAnEventThatWaitsBehindAHigherNumberIsNeitherMissingNorRefused(t *testing.T) {
	onEachDatabase(t, func(s *scene) {
		s.start()
		s.publish("a1! a2")
		s.applied("a2")
		s.stop()
		s.publish("a3!")
		s.services[0].Transport = backlog{s.broker, "a3 a1"}
		s.want("waiting Applied=1 OnItsWay=2")
		s.repair(signed, "waiting Applied=1 OnItsWay=2")
	})
}

func TestARepairDoesNotOvertakeAWaitingEventFromBeforeTheGroupBegan(t *testing.T) {
	onEachDatabase(t, func(s *scene) {
		s.publish("a1! b1!")
		s.start()
		s.publish("c1")
		s.applied("c1")
		s.stop()
		s.publish("a2! b2!")
		s.services[0].Transport = backlog{s.broker, "a1"}
		s.repair(signed, "missing Applied=1 OnItsWay=1 Missing=2 Unknown=1 Repaired=2 a2 b2")
		s.start()
		s.applied("a1 a2 b2 c1")
	})
}
