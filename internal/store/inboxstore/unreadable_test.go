package inboxstore_test

import (
	"database/sql"
	"errors"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/events/header"
	store "github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// Without a key, an unreadable letter and its copy in a backfill are in different lanes.
func TestDiscardAndBackfillOfAMessageWithoutAKeyTakeTurns(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		db, ctx := d.Migrated(t, dialect.SetInbox), t.Context()
		of, err := dialect.For(db)
		check(t, err)
		s, err := store.Open(ctx, db, of, sql.LevelDefault)
		check(t, err)
		// InnoDB's list of waiting transactions is not kept up to date. A statement that runs for long waits too.
		waiting := `SELECT count(*) FROM information_schema.processlist WHERE db = database() AND id <> connection_id() AND info LIKE '%seambus_held%' AND time >= 1`
		if d.Name == dialect.Postgres {
			waiting = `SELECT count(*) FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND application_name = current_setting('application_name')`
		}
		for i, id := range []string{"backfill first", "discard first"} {
			row := func(source, state string) *store.Parked {
				p := &store.Parked{Lane: store.LaneOf("", source, id), State: state}
				p.DeadLetter = event.DeadLetter{Group: "search", Topic: "orders", Source: source, ID: id, Message: message.NewMessage(id, []byte("{}"))}
				p.Message.Metadata = message.Metadata{event.MetaID: id, header.Source: "shop"}
				return p
			}
			letter, past := row("", "dead"), &store.Backfill{Group: "search", Topic: "orders", Next: int64(1000 * (i + 1))}
			check(t, s.Parked.Put(ctx, db, letter))
			changes := []func(*sql.Tx) error{
				func(tx *sql.Tx) error {
					return s.Backfills.ParkPast(ctx, tx, past, []*store.Parked{row("shop", "ready")}, func(_ *store.Parked, err error) error { return err })
				},
				func(tx *sql.Tx) error {
					return s.Parked.Change(ctx, tx, letter, store.Discard, func(r store.Record) error {
						letter.Sequence = r.Sequence
						return s.Parked.Decide(ctx, tx, store.Discard, letter)
					})
				},
			}
			first, second := begin(t, db), begin(t, db)
			check(t, changes[i](first))
			ended := make(chan error, 1)
			go func() { ended <- errors.Join(changes[1-i](second), second.Commit()) }()
			await.That(t, "the second transaction waits or ends", func() bool {
				var n int
				check(t, db.QueryRowContext(ctx, waiting).Scan(&n))
				return n > 0 || len(ended) > 0
			})
			check(t, first.Commit())
			check(t, <-ended)
			var copies int
			check(t, s.Row(ctx, db, `SELECT count(*) FROM seambus_parked WHERE event_id = $1 AND state <> 'discarded'`, id).Scan(&copies))
			if copies != 0 {
				t.Errorf("%s: a copy of the discarded message waits", id)
			}
		}
	})
}

func begin(t *testing.T, db *sql.DB) *sql.Tx {
	t.Helper()
	tx, err := db.BeginTx(t.Context(), &sql.TxOptions{Isolation: sql.LevelReadCommitted})
	check(t, err)
	return tx
}
