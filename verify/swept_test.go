package verify_test

import (
	"testing"
	"time"

	"github.com/seambus/seambus/internal/events/eventid"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/verifytest"
)

func TestRecordsOfEventsThatAnOutboxHasDeletedShowNoOtherProducer(t *testing.T) {
	bubble(t, func(s *verifytest.Scene) {
		s.Producer("till", "till_") // is younger than its retention
		s.Start()
		s.Publish("a1 x1")
		s.Applied("a1")
		s.Await(`SELECT state FROM seambus_parked`, "dead")
		await.Virtual(2 * time.Minute)
		s.Exec(`DELETE FROM seambus_outbox`)
		s.Want("unknown", "also name the service", `events from "shop"`)
		s.Exec(`UPDATE seambus_outbox_retentions SET retention = $1`, int64(time.Minute))
		s.Want("complete")
	})
}

func TestAGapBeforeTheOldestRowDoesNotHideALostEvent(t *testing.T) {
	bubble(t, func(s *verifytest.Scene) {
		s.Start()
		s.Publish("a1! x1")
		await.Virtual(time.Second)
		s.Publish("b1")
		s.Applied("b1")
		s.Exec(`DELETE FROM seambus_outbox WHERE event_id <> 'x1'`)
		s.Want("unknown Dead=1", "a restore lost them")
	})
}

func TestTimeInTheIDOfAFollowUpEventDoesNotHideAnOrphan(t *testing.T) {
	bubble(t, func(s *verifytest.Scene) {
		s.Start(handleViewed)
		followUp := verifytest.Viewed{ID: eventid.WithTimeOf(verifytest.IDAt(time.Now()), eventid.Hash(nil)).String()}
		s.Publish("a1")
		await.Virtual(2 * time.Minute)
		s.Publish("a2")
		await.Virtual(time.Minute)
		s.Publish("a3")
		s.Applied("a1 a2 a3")
		s.Must(s.Record(verifytest.Orders, followUp))
		s.Await(`SELECT count(*) FROM seambus_inbox`, "4")
		s.Exec(`UPDATE seambus_outbox_retentions SET retention = $1`, int64(150*time.Second))
		s.Exec(`DELETE FROM seambus_outbox WHERE seq IN (1, 4)`) // a sweep and a restore
		if got := s.Compare().Groups[0]; got.Orphans != 1 {
			s.Errorf("%d orphans, want 1: %+v", got.Orphans, got)
		}
	})
}
