package released_test

import (
	"database/sql"
	"slices"
	"testing"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/swap"
	"github.com/seambus/seambus/internal/systest/released/write/notes"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/route"
	"github.com/seambus/seambus/transport/sqllog"
)

// The database is that of write/swap.go.
func TestReleasedChangeOfBrokerFinishes(t *testing.T) {
	t.Parallel()
	eachDatabase(t, "swap", func(t *testing.T, db *sql.DB) {
		s := newScene(t, db)
		brokers := map[string]transport.Transport{"old": s.log, "new": newLog(t, db, sqllog.WithTablePrefix("next_"))}
		routed := func(from string) transport.Transport {
			r, err := route.New(brokers, "old", map[string]route.Topic{"plain": {Transport: "new", From: from}})
			check(t, err)
			return r
		}
		deployBilling := func(broker transport.Transport) (stop func()) {
			s.box = newOutbox(t, db, broker)
			return s.consume(t, broker, notes.Plain, "billing", bus.WithInbox(s.in), bus.WithOutbox(s.box))
		}

		// Group mail may drop the old broker at once, because its gate is open. It would wait if the
		// gate were lost, or if the relay began another change.
		s.consume(t, routed(""), notes.Plain, "mail", bus.WithInbox(s.in))
		stop := deployBilling(routed("old"))
		s.await(t, arrived{"billing": {"a": {2, 3, 4, 5}}, "mail": {"a": {4, 5}}})
		await.That(t, "group billing has passed its gate, and the outbox is empty", func() bool {
			lag, err := brokers["new"].(transport.Lagger).Lag(t.Context(), "plain", "billing")
			check(t, err)
			depth, err := s.box.Depth(t.Context())
			check(t, err)
			return lag == 0 && depth == outbox.Depth{}
		})
		stop()

		deployBilling(routed(""))
		s.record(t, notes.Plain, notes.Note{Key: "a", N: 6})
		s.await(t, arrived{"billing": {"a": {2, 3, 4, 5, 6}}, "mail": {"a": {4, 5, 6}}})
		for id, want := range map[string]bool{"a-5": true, "a-6": false} {
			var n int
			check(t, db.QueryRowContext(t.Context(), `SELECT count(*) FROM seambus_log WHERE message_uuid = '`+id+`'`).Scan(&n))
			if (n > 0) != want {
				t.Errorf("the old broker has %d copies of %s", n, id)
			}
		}
	})
}

// The database is that of fillSwapped in write/swap.go.
func TestReleasedEndOfAChangeOfBrokerIsRemembered(t *testing.T) {
	t.Parallel()
	eachDatabase(t, "swapped", func(t *testing.T, db *sql.DB) {
		s := newScene(t, db)
		brokers := map[string]transport.Transport{"old": s.log, "new": newLog(t, db, sqllog.WithTablePrefix("next_"))}
		moved, err := route.New(brokers, "old", map[string]route.Topic{"plain": {Transport: "new"}})
		check(t, err)

		// The end has an effect only on copies as old as the retention, so the test reads it.
		d, err := dialect.For(db)
		check(t, err)
		p, err := swap.NewInbox(inboxstore.NewRoutes(db, d)).Read(t.Context(), transport.Subscription{Topic: "plain", Group: "mail"})
		if err != nil || len(p.Ended) != 1 || p.Ended[0].Since != p.Entered || !slices.Contains(p.Open, p.Ended[0].Change) {
			t.Errorf("progress: %+v, %v, want the end of the change", p, err)
		}
		if want := has(t, db, `seambus_routes WHERE grp = 'mail' AND progress LIKE '%"left":true%'`); p.Left != want { // since v0.9.0
			t.Errorf("the group has left the old broker: got %t, want %t", p.Left, want)
		}
		audits, err := s.in.Audits(t.Context(), 0, 10)
		if err != nil || len(audits) != 1 || audits[0].Action != inboxstore.ActionSkipCopy || audits[0].ID != "old-1" {
			t.Errorf("audit: %+v, %v, want the skipped copy", audits, err)
		}

		s.box = newOutbox(t, db, moved)
		s.consume(t, moved, notes.Plain, "mail", bus.WithInbox(s.in), bus.WithOutbox(s.box))
		s.record(t, notes.Plain, notes.Note{Key: "a", N: 6})
		s.await(t, arrived{"mail": {"a": {6}}})
	})
}
