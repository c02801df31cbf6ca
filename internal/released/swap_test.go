package released_test

import (
	"database/sql"
	"testing"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/internal/await"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/testdata/released/write/notes"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/route"
	"github.com/seambus/seambus/transport/sqllog"
)

// The database is that of testdata/released/write/swap.go.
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
