package sqllog_test

import (
	"strconv"
	"testing"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/transport/sqllog"
)

func TestMembersKeepPlansThatSuitAGrowingLog(t *testing.T) {
	t.Parallel()
	d := dialecttest.PostgresAlone(t, "plans")
	db, other := d.Migrated(t, dialect.SetLog), d.Open(t)
	db.SetMaxOpenConns(1)
	fill := func(from, to int) {
		d.Exec(t, other, `INSERT INTO seambus_log SELECT 'other', 0, n, '', '', '', convert_to(repeat('x', 400), 'UTF8'), now()
FROM generate_series($1 + 0, $2) n`, from, to)
	}
	d.Exec(t, db, `ALTER TABLE seambus_log SET (autovacuum_enabled = off)`)
	d.Exec(t, db, `ALTER TABLE seambus_log_positions SET (autovacuum_enabled = off)`)
	fill(1, 60) // autovacuum analyzes a table after 50 rows
	d.Exec(t, db, `ANALYZE seambus_log`)
	tr := openQuiet(t, db, sqllog.WithCommitInterval(time.Millisecond), sqllog.WithPoll(time.Hour))
	out, sent := subscribe(t, tr, "orders", "billing"), 0
	// The test's own reads depend on the machine. PostgreSQL counts them only after their transaction.
	polls, err := other.BeginTx(t.Context(), nil)
	check(t, err)
	defer func() { check(t, polls.Rollback()) }()
	deliver := func() {
		sent++
		id := strconv.Itoa(sent)
		check(t, tr.Publisher().Publish("orders", newMessage("a", id)))
		receive(t, out, id)
		await.That(t, "the position is stored", func() (stored bool) {
			check(t, polls.QueryRowContext(t.Context(), `SELECT sum(position) = $1 FROM seambus_log_positions`, sent).Scan(&stored))
			return stored
		})
	}
	dialecttest.WantKeptPlans(t, db, deliver)
	fill(61, 5000)
	d.WantFewReads(t, db, "a message", 4000, func() error { deliver(); return nil })
	d.Exec(t, db, `ANALYZE seambus_log`)
	dialecttest.WantKeptPlans(t, db, deliver)
}
