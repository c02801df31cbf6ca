package verify_test

import (
	"testing"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/verifytest"
	"github.com/seambus/seambus/verify"
)

var withNew = []bus.SubscribeOption{bus.WithBeginning(bus.BeginWithNew), bus.Ignore[verifytest.Viewed]()}

func TestEventsBeforeAGroupsBeginningAreNeitherMissingNorRepaired(t *testing.T) {
	bubble(t, func(s *verifytest.Scene) {
		s.Publish("a1 b1")
		s.Start(withNew...)
		s.Publish("a2")
		s.Applied("a2")
		s.Want("complete Applied=1 BeforeGroup=2")

		s.Stop()
		s.Start(withNew...) // its first sweep stores the settings again
		s.Publish("b2!")
		s.Want("missing Applied=1 BeforeGroup=2 Missing=1 b2")
		s.Repair(verifytest.Signed, "missing Applied=1 BeforeGroup=2 Missing=1 Repaired=1 b2")
		s.Applied("a2 b2")
	})
}

// The restored inbox does not know the group, but the broker does. So the second start is not a beginning.
func TestRestoreDoesNotHideLostEventsBeforeASecondBeginning(t *testing.T) {
	bubble(t, func(s *verifytest.Scene) {
		s.Start(withNew...)
		s.Publish("a1")
		s.Applied("a1")
		s.Stop()
		s.Exec(`DELETE FROM seambus_inbox`)
		s.Exec(`DELETE FROM seambus_versions`)
		s.Exec(`DELETE FROM seambus_retentions`)
		s.Start(withNew...)
		s.Want("unknown Unknown=1")
	})
}

func TestBeginningIsStoredOnEachDatabase(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		s := verifytest.NewScene(t, d, onSQL)
		s.Publish("a1")
		s.Start(withNew...)
		s.Publish("a2")
		s.Applied("a2")
		s.Want("complete Applied=1 BeforeGroup=1")
	})
}

func TestEventsBeforeTheBeginningDoNotBlockARepairOnAnOpaqueBroker(t *testing.T) {
	bubble(t, func(s *verifytest.Scene) {
		s.Services[0].Transport = verifytest.Lossy{Transport: s.Broker, Lost: &s.Lost} // durable, and it shows no messages
		s.Publish("a1")
		s.Start(withNew...)
		s.Publish("a2!")
		_, err := verify.Repair(s.Context(), s.Services, s.Options, verifytest.Signed)
		s.Must(err)
		s.Applied("a2")
	})
}
