package verify_test

import (
	"testing"
	"time"

	"github.com/seambus/seambus/internal/events/eventid"
	"github.com/seambus/seambus/internal/testkit/await"
)

func TestRecordsOfEventsThatAnOutboxHasDeletedShowNoOtherProducer(t *testing.T) {
	bubble(t, func(s *scene) {
		s.producer("till", "till_") // is younger than its retention
		s.start()
		s.publish("a1 x1")
		s.applied("a1")
		s.await(`SELECT state FROM seambus_parked`, "dead")
		await.Virtual(2 * time.Minute)
		s.exec(`DELETE FROM seambus_outbox`)
		s.want("unknown", "also name the service", `events from "shop"`)
		s.exec(`UPDATE seambus_outbox_retentions SET retention = $1`, int64(time.Minute))
		s.want("complete")
	})
}

func TestAGapBeforeTheOldestRowDoesNotHideALostEvent(t *testing.T) {
	bubble(t, func(s *scene) {
		s.start()
		s.publish("a1! x1")
		await.Virtual(time.Second)
		s.publish("b1")
		s.applied("b1")
		s.exec(`DELETE FROM seambus_outbox WHERE event_id <> 'x1'`)
		s.want("unknown Dead=1", "a restore has lost them")
	})
}

func TestTimeInTheIDOfAFollowUpEventDoesNotHideAnOrphan(t *testing.T) {
	bubble(t, func(s *scene) {
		s.start(handleViewed)
		followUp := viewed{eventid.WithTimeOf(idAt(time.Now()), eventid.Hash(nil)).String()}
		s.publish("a1")
		await.Virtual(2 * time.Minute)
		s.publish("a2")
		await.Virtual(time.Minute)
		s.publish("a3")
		s.applied("a1 a2 a3")
		s.must(s.record(orders, followUp))
		s.await(`SELECT count(*) FROM seambus_inbox`, "4")
		s.exec(`UPDATE seambus_outbox_retentions SET retention = $1`, int64(150*time.Second))
		s.exec(`DELETE FROM seambus_outbox WHERE seq IN (1, 4)`) // a sweep and a restore
		if got := s.compare().Groups[0]; got.Orphans != 1 {
			s.Errorf("%d orphans, want 1: %+v", got.Orphans, got)
		}
	})
}
