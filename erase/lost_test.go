package erase_test

import (
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/erase"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// loseBeforeFirstStart returns a scene whose group has handled a1 and lost a2. Both are older than the group.
func loseBeforeFirstStart(t *testing.T, d dialecttest.Database) *scene {
	s := newScene(t, d)
	s.start(s.box.Run)
	s.record("a1 a2")
	s.awaitRows(s.shop, `SELECT event_id FROM seambus_outbox WHERE state = 3`, "a1 a2")
	stop := s.consume("billing")
	s.awaitHandled("billing", "a1 a2")
	s.awaitRows(s.billing, `SELECT topic FROM seambus_retentions`, "customers")
	stop()
	s.did(s.billing.Exec(`DELETE FROM seambus_inbox WHERE event_id = 'a2'`))
	return s
}

func TestALostEventFromBeforeAGroupsFirstStartIsKept(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		loseBeforeFirstStart(t, d).erase(erase.Order{Keys: []string{"a"}}, "a1", "a2")
	})
}

func TestAnErasedEventStillShowsSinceWhenAGroupWasServed(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		s := loseBeforeFirstStart(t, d)
		of, err := dialect.For(s.shop)
		s.must(err)
		s.did(dbpool.NewRunner(s.shop, of, "").Exec(t.Context(), s.shop,
			`UPDATE seambus_outbox SET created_at = {ago $1}, published_at = {ago $1} WHERE seq > 0 {all}`, time.Minute.Microseconds()))
		s.erase(erase.Order{IDs: []string{"a1"}}, "a1", "")
		s.erase(erase.Order{IDs: []string{"a2"}}, "", "a2")
	})
}

func TestAnEventThatAGroupHasDroppedForItsReusedIDIsKept(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		s := newScene(t, d)
		s.start(s.box.Run)
		s.consume("billing")
		s.record("a1 a2")
		s.awaitHandled("billing", "a1 a2")
		s.awaitRows(s.shop, `SELECT event_id FROM seambus_outbox WHERE state = 3`, "a1 a2")
		// Both were recorded again after a restore. Only a2 differs from the applied event.
		of, err := dialect.For(s.billing)
		s.must(err)
		s.did(dbpool.NewRunner(s.billing, of, "").Exec(t.Context(), s.billing, `UPDATE seambus_inbox SET handled_at = {ago $1} WHERE seq > 0 {all}`, time.Hour.Microseconds()))
		s.did(s.billing.Exec(`UPDATE seambus_inbox SET checksum = 7 WHERE event_id = 'a2'`))
		s.erase(erase.Order{Keys: []string{"a"}}, "a1", "a2")
		s.erase(erase.Order{Keys: []string{"a"}, Unhandled: true}, "a1 a2", "")
	})
}

func TestAnEventWhoseIDAGroupHasAppliedForAnotherKeyIsKept(t *testing.T) {
	t.Parallel()
	s := newScene(t, dialecttest.SQLite(t))
	s.start(s.box.Run)
	s.consume("billing")
	s.record("a1 a2")
	s.awaitHandled("billing", "a1 a2")
	s.awaitRows(s.shop, `SELECT event_id FROM seambus_outbox WHERE state = 3`, "a1 a2")
	s.did(s.billing.Exec(`UPDATE seambus_inbox SET partition_key = 'b' WHERE event_id = 'a2'`))
	s.erase(erase.Order{Keys: []string{"a"}}, "a1", "a2")
	sent, _ := s.sent.Load("a2")
	derived := consume.DerivedID("a2", "a", inboxstore.Checksum(sent.(*message.Message))) // a late copy would have this ID
	s.erase(erase.Order{Keys: []string{"a"}, Unhandled: true}, "a1 a2 "+derived, "")
}

// takeID returns a scene whose group has handled an event of key z with the ID a1.
func takeID(t *testing.T, d dialecttest.Database) (s *scene, stop func()) {
	s = newScene(t, d)
	s.start(s.box.Run)
	stop = s.consume("billing")
	other := event.Envelope{ID: "a1", Source: "shop", Type: "moved", PartitionKey: "z", Data: []byte(`{"Name":"z1"}`)}
	s.must(s.log.Publisher().Publish("customers", other.Message()))
	s.awaitHandled("billing", "z1")
	return s, stop
}

func TestADeadLetterWithADerivedIDIsErased(t *testing.T) {
	t.Parallel()
	for name, order := range map[string]erase.Order{"by ID": {IDs: []string{"a1"}}, "by key": {Keys: []string{"a"}}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
				s, _ := takeID(t, d)
				s.record("a1")
				s.awaitRows(s.billing, `SELECT state FROM seambus_parked`, "dead")
				s.awaitRows(s.shop, `SELECT event_id FROM seambus_outbox WHERE state = 3`, "a1")
				unhandled := signed(order)
				unhandled.Unhandled = true
				s.did(erase.Events(t.Context(), s.services(), unhandled))
				s.wantNothingIn(s.shop, s.billing)
			})
		})
	}
}

func TestALateCopyOfAnErasedEventWithATakenIDLeavesNoDeadLetter(t *testing.T) {
	t.Parallel()
	s, stop := takeID(t, dialecttest.SQLite(t))
	stop()
	s.record("a1")
	s.awaitRows(s.shop, `SELECT event_id FROM seambus_outbox WHERE state = 3`, "a1")
	s.did(erase.Events(t.Context(), s.services(), signed(erase.Order{IDs: []string{"a1"}, Unhandled: true})))
	s.consume("billing")
	s.sendAgain("a1")
	s.awaitHandled("billing", "z1")
	s.wantNothingIn(s.billing)
}
