package verify_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/events/fate"
	"github.com/seambus/seambus/internal/ops/trail"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/testkit/verifytest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/verify"
)

// recordAgain records events like a producer whose restore has lost them an hour after they were handled.
func recordAgain(s *verifytest.Scene, ids string) {
	s.Helper()
	s.Exec(`DELETE FROM seambus_outbox WHERE seq > 0 {all}`)
	s.Exec(`UPDATE seambus_inbox SET handled_at = {ago $1} WHERE seq > 0 {all}`, time.Hour.Microseconds())
	s.Publish(ids)
}

func wantTrace(s *verifytest.Scene, id string, want fate.State) {
	s.Helper()
	op, err := s.Outbox.Operator()
	s.Must(err)
	found, err := trail.ByID(s.Context(), []trail.Service{{Name: "all", Outboxes: []*outbox.Operator{op}, Inbox: s.Inbox}}, id, trail.Scope{})
	s.Must(err)
	if got := found.Events[0].Answers; len(got) != 1 || got[0].State != want {
		s.Fatalf("trace of %s: %+v, want %s", id, got, want)
	}
}

func applyStale(s *verifytest.Scene) {
	s.Helper()
	_, err := s.Inbox.Redrive(s.Context(), inbox.Order{Stale: true, By: "ada", Why: "test"})
	s.Must(err)
}

func TestAnEventWithAReusedIDIsMissingAndCanBeAppliedOnce(t *testing.T) {
	onEachDatabase(t, func(s *verifytest.Scene) {
		s.Start()
		s.Publish("a1 a2 b1 _1")
		s.Applied("a1 a2 b1 _1")
		recordAgain(s, "a1 a2 b1 _1")
		s.Want("complete Applied=4")
		wantTrace(s, "a1", fate.Applied)

		s.Exec(`UPDATE seambus_outbox SET payload = $1 WHERE event_id = 'a1' {all}`, []byte(`{"ID":"a1","Customer":"new"}`))
		wantTrace(s, "a1", fate.Missing)
		s.Repair(verify.Order{DryRun: true}, "missing Applied=3 Missing=1 Repaired=1 Reused=1 a1")
		s.Repair(verifytest.Signed, "missing Applied=3 Missing=1 Repaired=1 Reused=1 a1")
		s.Repair(verifytest.Signed, "complete Applied=3 Stale=1")
		applyStale(s)
		s.Applied("a1 a2 a1 b1 _1")
		s.Repair(outOfOrder, "complete Applied=4")
	})
}

func TestAnIDWithoutAChecksumThatIsRecordedAgainIsUnknown(t *testing.T) {
	bubble(t, func(s *verifytest.Scene) {
		s.Start()
		s.Publish("a1")
		s.Applied("a1")
		s.Exec(`UPDATE seambus_inbox SET checksum = 0`)
		recordAgain(s, "a1")
		s.Want("unknown Unknown=1", "recorded after the group had applied its id")
		wantTrace(s, "a1", fate.Unknown)
		s.Repair(verifytest.Signed, "unknown Unknown=1")
		s.Repair(outOfOrder, "unknown Unknown=1 Repaired=1")
		applyStale(s)
		s.Applied("a1 a1")
		s.Want("complete Applied=1")
	})
}

func TestABatchStoresChecksumsAndAnErasureRemovesThem(t *testing.T) {
	onEachDatabase(t, func(s *verifytest.Scene) {
		var batch []*message.Message
		for _, id := range []string{"a1", "b1"} {
			msg := (&event.Envelope{ID: id, Source: "shop", Type: "changed", PartitionKey: id[:1], Data: []byte(id)}).Message()
			msg.SetContext(transport.WithDelivery(s.Context(), &transport.Delivery{Topic: "orders", Group: "billing"}))
			batch = append(batch, msg)
		}
		s.Must(s.Inbox.Batch(s.Context(), "billing", batch, func(context.Context, []*message.Message) error { return nil }))
		_, err := s.Inbox.Erase(s.Context(), inbox.EraseRequest{Group: "billing", Topic: "orders", Source: "shop", ID: "a1", Key: "a", By: "ada", Why: "test"})
		s.Must(err)
		s.Await(`SELECT checksum FROM seambus_inbox ORDER BY event_id`, fmt.Sprint(0, inboxstore.Checksum(batch[1])))
	})
}
