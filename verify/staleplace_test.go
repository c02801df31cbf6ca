package verify_test

import "testing"

func TestAnEventThatIsStaleInItsPlaceIsNotOvertaken(t *testing.T) {
	onEachDatabase(t, func(s *scene) {
		s.start()
		s.publish("a3 a2! a4 b1 b2! b3")
		s.applied("a3 a4 b1 b3")
		s.stop()
		s.repair(signed, "missing Applied=4 Missing=2 Overtaken=1 Repaired=1 Refused=1 a2 b2<")
		s.start()
		s.await(`SELECT event_id FROM seambus_parked WHERE state = 'stale'`, "a2")
		s.applied("a3 a4 b1 b3")
	})
}

func TestARepairOutOfOrderDoesNotApplyAnEventThatIsStaleInItsPlace(t *testing.T) {
	onEachDatabase(t, func(s *scene) {
		s.start()
		s.publish("a3 a2! a4")
		s.applied("a3 a4")
		s.stop()
		s.repair(outOfOrder, "missing Applied=2 Missing=1 Repaired=1 a2")
		s.start()
		s.await(`SELECT event_id FROM seambus_parked WHERE state = 'stale'`, "a2")
		s.applied("a3 a4")
	})
}

func TestADeadLetterMakesNoLaterEventStale(t *testing.T) {
	onEachDatabase(t, func(s *scene) {
		s.start()
		s.publish("x3 x2!")
		s.await(`SELECT event_id FROM seambus_parked WHERE state = 'dead'`, "x3")
		s.stop()
		s.exec(`INSERT INTO seambus_versions (grp, topic, partition_key, version) VALUES ('billing', 'orders', 'x', 3)`)
		s.repair(signed, "missing Dead=1 Missing=1 Overtaken=1 Refused=1 x2<")
	})
}

// Otherwise a backup could have a4 without a2.
func TestARepairDoesNotPassAStaleEventOnItsWay(t *testing.T) {
	onEachDatabase(t, func(s *scene) {
		s.start()
		s.publish("a3")
		s.applied("a3")
		s.stop()
		s.publish("a2! a4!")
		s.services[0].Transport = backlog{s.broker, "a2"}
		s.repair(signed, "missing Applied=1 OnItsWay=1 Missing=1 Repaired=1 a4")
		s.start()
		s.applied("a3 a4")
		s.want("complete Applied=2 Stale=1")
	})
}

// The producer has lost a5, and has then used a lower version.
func TestAnEventThatOnlyAnOrphanOutdatesIsStoredAsStale(t *testing.T) {
	bubble(t, func(s *scene) {
		s.start()
		s.publish("a1 a5 b1 b5 a2! a6! b2! b6")
		s.applied("a1 a5 b1 b5 b6")
		s.stop()
		s.exec(`DELETE FROM seambus_outbox WHERE event_id IN ('a5', 'b5')`)
		s.repair(signed, "missing Applied=3 Missing=3 Orphans=2 Overtaken=2 Repaired=2 Refused=1 a2< a6 b2<")
		s.start()
		s.applied("a1 a5 a6 b1 b5 b6")
		s.await(`SELECT event_id FROM seambus_parked WHERE state = 'stale'`, "a2")
	})
}
