package erase_test

import (
	"testing"

	"github.com/seambus/seambus/erase"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

func TestEachErasureRemovesTheChecksum(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		s := newScene(t, d)
		s.start(s.box.Run)
		s.consume("billing")
		s.record("a2 a1")
		s.awaitHandled("billing", "a2")
		s.awaitParked("a1:stale")
		s.awaitRows(s.billing, `SELECT event_id FROM seambus_inbox WHERE checksum <> 0`, "a1 a2")
		s.did(s.in.Discard(t.Context(), inbox.Order{Filter: inbox.Filter{ID: "a1"}, Stale: true, Erase: true, By: "ada", Why: "request 7"}))
		if left := checksums(s); left != 1 {
			t.Errorf("%d checksums are left after the discard, want that of a2", left)
		}
		order := erase.Order{Keys: []string{"a"}}
		s.erase(order, "a1 a2", "")
		s.did(s.billing.Exec(`UPDATE seambus_inbox SET checksum = 7 WHERE event_id = 'a2'`)) // as in old tables
		s.erase(order, "a1 a2", "")
		if left := checksums(s); left != 0 {
			t.Errorf("%d checksums are left after the second erasure", left)
		}
	})
}

func checksums(s *scene) (n int) {
	s.must(s.billing.QueryRow(`SELECT count(*) FROM seambus_inbox WHERE checksum <> 0`).Scan(&n))
	return n
}
