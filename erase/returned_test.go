package erase_test

import (
	"testing"

	"github.com/seambus/seambus/erase"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// A plain router keeps the messages that a handler has returned until it has published them.
func TestUnpublishedMessagesOfAHandlerAreErasedOnlyAsUnhandled(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		s := newScene(t, d)
		s.start(s.box.Run)
		s.consume("billing")
		s.record("a1 a2")
		s.awaitHandled("billing", "a1 a2")
		s.awaitRows(s.billing, `SELECT event_id FROM seambus_inbox`, "a1 a2")
		of, err := dialect.For(s.billing)
		s.must(err)
		s.did(dbpool.NewRunner(s.billing, of, "").Exec(t.Context(), s.billing,
			`UPDATE seambus_inbox SET returned = $1 WHERE event_id = 'a1'`, []byte(address)))

		s.erase(erase.Order{Keys: []string{"a"}}, "a2", "a1")
		done, err := s.in.Erase(t.Context(), inbox.EraseRequest{Group: "billing", Topic: "customers", Source: "shop", ID: "a1", By: "ada", Why: "test"})
		if err != nil || done {
			t.Fatalf("got %v, %v, want a refusal", done, err)
		}
		s.erase(erase.Order{Keys: []string{"a"}, Unhandled: true}, "a1 a2", "")
		s.wantNothingIn(s.shop, s.billing)
	})
}
