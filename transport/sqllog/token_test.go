package sqllog_test

import (
	"testing"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/transport/sqllog"
)

func TestPositionIsNotStoredWithAnOldToken(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetLog)
		tr, err := sqllog.New(t.Context(), db, sqllog.WithPartitions(1), sqllog.WithCommitInterval(time.Hour), sqllog.WithLease(time.Hour),
			sqllog.WithLogger(logger()))
		check(t, err)
		defer func() { check(t, tr.Close()) }()
		check(t, tr.Publisher().Publish("orders", newMessage("a", "1"), newMessage("a", "2")))
		out := subscribe(t, tr, "orders", "billing")
		first := next(t, out)
		tr.Freeze()
		first.Ack()
		receive(t, out, "2") // so the first message is finished
		_, err = db.ExecContext(t.Context(), `UPDATE seambus_log_positions SET owner = 'another', token = token + 1`)
		check(t, err)
		check(t, tr.Close()) // stores the positions
		var position int
		check(t, db.QueryRowContext(t.Context(), `SELECT position FROM seambus_log_positions`).Scan(&position))
		if position != 0 {
			t.Errorf("the former owner has stored the position %d", position)
		}
	})
}
