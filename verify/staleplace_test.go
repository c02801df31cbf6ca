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
