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
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/verify"
)

// recordAgain records events like a producer whose restore has lost them an hour after they were handled.
func (s *scene) recordAgain(ids string) {
	s.Helper()
	s.exec(`DELETE FROM seambus_outbox WHERE seq > 0 {all}`)
	s.exec(`UPDATE seambus_inbox SET handled_at = {ago $1} WHERE seq > 0 {all}`, time.Hour.Microseconds())
	s.publish(ids)
}

func (s *scene) wantTrace(id string, want fate.State) {
	s.Helper()
	op, err := s.box.Operator()
	s.must(err)
	found, err := trail.ByID(s.Context(), []trail.Service{{Name: "all", Outboxes: []*outbox.Operator{op}, Inbox: s.in}}, id, trail.Scope{})
	s.must(err)
	if got := found.Events[0].Answers; len(got) != 1 || got[0].State != want {
		s.Fatalf("trace of %s: %+v, want %s", id, got, want)
	}
}

func (s *scene) applyStale() {
	s.Helper()
	_, err := s.in.Redrive(s.Context(), inbox.Order{Stale: true, By: "ada", Why: "test"})
	s.must(err)
}

func TestAnEventWithAReusedIDIsMissingAndCanBeAppliedOnce(t *testing.T) {
	onEachDatabase(t, func(s *scene) {
		s.start()
		s.publish("a1 a2 b1 _1")
		s.applied("a1 a2 b1 _1")
		s.recordAgain("a1 a2 b1 _1")
		s.want("complete Applied=4")
		s.wantTrace("a1", fate.Applied)

		s.exec(`UPDATE seambus_outbox SET payload = $1 WHERE event_id = 'a1' {all}`, []byte(`{"ID":"a1","Customer":"new"}`))
		s.wantTrace("a1", fate.Missing)
		s.repair(verify.Order{DryRun: true}, "missing Applied=3 Missing=1 Repaired=1 Reused=1 a1")
		s.repair(signed, "missing Applied=3 Missing=1 Repaired=1 Reused=1 a1")
		s.repair(signed, "complete Applied=3 Stale=1")
		s.applyStale()
		s.applied("a1 a2 a1 b1 _1")
		s.repair(outOfOrder, "complete Applied=4")
	})
}

func TestAnIDWithoutAChecksumThatIsRecordedAgainIsUnknown(t *testing.T) {
	bubble(t, func(s *scene) {
		s.start()
		s.publish("a1")
		s.applied("a1")
		s.exec(`UPDATE seambus_inbox SET checksum = 0`)
		s.recordAgain("a1")
		s.want("unknown Unknown=1", "recorded after the group had applied its id")
		s.wantTrace("a1", fate.Unknown)
		s.repair(signed, "unknown Unknown=1")
		s.repair(outOfOrder, "unknown Unknown=1 Repaired=1")
		s.applyStale()
		s.applied("a1 a1")
		s.want("complete Applied=1")
	})
}

func TestABatchStoresChecksumsAndAnErasureRemovesThem(t *testing.T) {
	onEachDatabase(t, func(s *scene) {
		var batch []*message.Message
		for _, id := range []string{"a1", "b1"} {
			msg := (&event.Envelope{ID: id, Source: "shop", Type: "changed", PartitionKey: id[:1], Data: []byte(id)}).Message()
			msg.SetContext(transport.WithDelivery(s.Context(), &transport.Delivery{Topic: "orders", Group: "billing"}))
			batch = append(batch, msg)
		}
		s.must(s.in.Batch(s.Context(), "billing", batch, func(context.Context, []*message.Message) error { return nil }))
		_, err := s.in.Erase(s.Context(), inbox.EraseRequest{Group: "billing", Topic: "orders", Source: "shop", ID: "a1", Key: "a", By: "ada", Why: "test"})
		s.must(err)
		s.await(`SELECT checksum FROM seambus_inbox ORDER BY event_id`, fmt.Sprint(0, inboxstore.Checksum(batch[1])))
	})
}
