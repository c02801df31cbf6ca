package verify_test

import (
	"testing"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/verify"
)

var withNew = []bus.SubscribeOption{bus.WithBeginning(bus.BeginWithNew), bus.Ignore[viewed]()}

func TestEventsBeforeAGroupsBeginningAreNeitherMissingNorRepaired(t *testing.T) {
	bubble(t, func(s *scene) {
		s.publish("a1 b1")
		s.start(withNew...)
		s.publish("a2")
		s.applied("a2")
		s.want("complete Applied=1 BeforeGroup=2")

		s.stop()
		s.start(withNew...) // its first sweep stores the settings again
		s.publish("b2!")
		s.want("missing Applied=1 BeforeGroup=2 Missing=1 b2")
		s.repair(signed, "missing Applied=1 BeforeGroup=2 Missing=1 Repaired=1 b2")
		s.applied("a2 b2")
	})
}

// The restored inbox does not know the group, but the broker does. So the second start is not a beginning.
func TestRestoreDoesNotHideLostEventsBeforeASecondBeginning(t *testing.T) {
	bubble(t, func(s *scene) {
		s.start(withNew...)
		s.publish("a1")
		s.applied("a1")
		s.stop()
		s.exec(`DELETE FROM seambus_inbox`)
		s.exec(`DELETE FROM seambus_versions`)
		s.exec(`DELETE FROM seambus_retentions`)
		s.start(withNew...)
		s.want("unknown Unknown=1")
	})
}

func TestBeginningIsStoredOnEachDatabase(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		s := newScene(t, d, onSQL)
		s.publish("a1")
		s.start(withNew...)
		s.publish("a2")
		s.applied("a2")
		s.want("complete Applied=1 BeforeGroup=1")
	})
}

func TestEventsBeforeTheBeginningDoNotBlockARepairOnAnOpaqueBroker(t *testing.T) {
	bubble(t, func(s *scene) {
		s.services[0].Transport = lossy{s.broker, &s.lost} // durable, and it shows no messages
		s.publish("a1")
		s.start(withNew...)
		s.publish("a2!")
		_, err := verify.Repair(s.Context(), s.services, s.options, signed)
		s.must(err)
		s.applied("a2")
	})
}
