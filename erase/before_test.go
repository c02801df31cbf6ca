package erase_test

import (
	"testing"

	"github.com/seambus/seambus/erase"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

func TestAGroupGetsARecordOfAnErasedEventFromBeforeItsTime(t *testing.T) {
	t.Parallel()
	s := newScene(t, dialecttest.SQLite(t))
	s.start(s.box.Run)
	s.record("a1")
	s.awaitRows(s.shop, `SELECT event_id FROM seambus_outbox WHERE state = 3`, "a1")
	s.did(s.billing.Exec(`INSERT INTO seambus_retentions (grp, topic, ids, dead, discarded, expire_versions, began_at)
VALUES ('billing', 'customers', 0, 0, 0, 0, (unixepoch() + 3600) * 1000000)`))
	s.did(s.shop.Exec(`DELETE FROM seambus_log`))
	for range 2 {
		if r := s.erase(erase.Order{Keys: []string{"a"}}, "a1", ""); !r.Complete {
			t.Errorf("not complete: %q", r.Doubts)
		}
	}
	var ids int
	s.must(s.billing.QueryRow(`SELECT count(*) FROM seambus_inbox WHERE grp = 'billing' AND event_id = 'a1'`).Scan(&ids))
	if ids != 1 {
		t.Errorf("the group has %d records, want one that stops a late copy", ids)
	}
}

func TestARepeatedOrderStopsLateCopiesInAGroupThatWasAddedSince(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		s := newScene(t, d)
		s.start(s.box.Run)
		s.consume("billing")
		s.record("a1")
		s.awaitHandled("billing", "a1")
		s.awaitRows(s.shop, `SELECT event_id FROM seambus_outbox WHERE state = 3`, "a1")
		s.erase(erase.Order{Keys: []string{"a"}}, "a1", "")

		s.consume("search")
		s.record("z1")
		s.awaitHandled("search", "z1")
		s.awaitRows(s.billing, `SELECT grp FROM seambus_retentions`, "billing search")
		s.erase(erase.Order{Keys: []string{"a"}}, "a1", "")
		s.sendAgain("a1")
		s.awaitHandled("search", "z1")
	})
}
