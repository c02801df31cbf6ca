package verify_test

import (
	"testing"

	"github.com/seambus/seambus/internal/testkit/verifytest"
)

func TestAnEventThatIsStaleInItsPlaceIsNotOvertaken(t *testing.T) {
	onEachDatabase(t, func(s *verifytest.Scene) {
		s.Start()
		s.Publish("a3 a2! a4 b1 b2! b3")
		s.Applied("a3 a4 b1 b3")
		s.Stop()
		s.Repair(verifytest.Signed, "missing Applied=4 Missing=2 Overtaken=1 Repaired=1 Refused=1 a2 b2<")
		s.Start()
		s.Await(`SELECT event_id FROM seambus_parked WHERE state = 'stale'`, "a2")
		s.Applied("a3 a4 b1 b3")
	})
}

func TestARepairOutOfOrderDoesNotApplyAnEventThatIsStaleInItsPlace(t *testing.T) {
	onEachDatabase(t, func(s *verifytest.Scene) {
		s.Start()
		s.Publish("a3 a2! a4")
		s.Applied("a3 a4")
		s.Stop()
		s.Repair(outOfOrder, "missing Applied=2 Missing=1 Repaired=1 a2")
		s.Start()
		s.Await(`SELECT event_id FROM seambus_parked WHERE state = 'stale'`, "a2")
		s.Applied("a3 a4")
	})
}

func TestADeadLetterMakesNoLaterEventStale(t *testing.T) {
	onEachDatabase(t, func(s *verifytest.Scene) {
		s.Start()
		s.Publish("x3 x2!")
		s.Await(`SELECT event_id FROM seambus_parked WHERE state = 'dead'`, "x3")
		s.Stop()
		s.Exec(`INSERT INTO seambus_versions (grp, topic, partition_key, version) VALUES ('billing', 'orders', 'x', 3)`)
		s.Repair(verifytest.Signed, "missing Dead=1 Missing=1 Overtaken=1 Refused=1 x2<")
	})
}

// Otherwise a backup could have a4 without a2.
func TestARepairDoesNotPassAStaleEventOnItsWay(t *testing.T) {
	onEachDatabase(t, func(s *verifytest.Scene) {
		s.Start()
		s.Publish("a3")
		s.Applied("a3")
		s.Stop()
		s.Publish("a2! a4!")
		s.Services[0].Transport = backlog{s.Broker, "a2"}
		s.Repair(verifytest.Signed, "missing Applied=1 OnItsWay=1 Missing=1 Repaired=1 a4")
		s.Start()
		s.Applied("a3 a4")
		s.Want("complete Applied=2 Stale=1")
	})
}

// The producer has lost a5, and has then used a lower version.
func TestAnEventThatOnlyAnOrphanOutdatesIsStoredAsStale(t *testing.T) {
	bubble(t, func(s *verifytest.Scene) {
		s.Start()
		s.Publish("a1 a5 b1 b5 a2! a6! b2! b6")
		s.Applied("a1 a5 b1 b5 b6")
		s.Stop()
		s.Exec(`DELETE FROM seambus_outbox WHERE event_id IN ('a5', 'b5')`)
		s.Repair(verifytest.Signed, "missing Applied=3 Missing=3 Orphans=2 Overtaken=2 Repaired=2 Refused=1 a2< a6 b2<")
		s.Start()
		s.Applied("a1 a5 a6 b1 b5 b6")
		s.Await(`SELECT event_id FROM seambus_parked WHERE state = 'stale'`, "a2")
	})
}
