package erase_test

import (
	"testing"

	"github.com/seambus/seambus/erase"
	"github.com/seambus/seambus/internal/dialect/dialecttest"
)

func TestALostEventFromBeforeAGroupsFirstStartIsKept(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		s := newScene(t, d)
		s.start(s.box.Run)
		s.record("a1 a2")
		s.awaitRows(s.shop, `SELECT event_id FROM seambus_outbox WHERE state = 3`, "a1 a2")
		stop := s.consume("billing")
		s.awaitHandled("billing", "a1 a2")
		s.awaitRows(s.billing, `SELECT topic FROM seambus_retentions`, "customers")
		stop()
		s.did(s.billing.Exec(`DELETE FROM seambus_inbox WHERE event_id = 'a2'`))
		s.erase(erase.Order{Keys: []string{"a"}}, "a1", "a2")
	})
}
