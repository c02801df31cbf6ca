package sqllog_test

import (
	"context"
	"database/sql"
	"log/slog"
	"strings"
	"testing"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/outbox/pgxoutbox"
	"github.com/seambus/seambus/transport/sqllog"
)

// The relay and the subscriptions have a transport each, so only polling finds the messages.
func TestEventsFlowBehindPgBouncerAndLeaveNoNotifications(t *testing.T) {
	t.Parallel()
	direct, pooled := dialecttest.PgBouncer(t)
	admin, db := direct.Migrated(t, dialect.SetLog, dialect.SetInbox, dialect.SetOutbox), pooled.Open(t)
	var log await.Buffer
	logger := slog.New(slog.NewTextHandler(&log, nil))
	box, err := outbox.New(db, openQuiet(t, db), pgxoutbox.Listen(db), outbox.WithLogger(logger))
	check(t, err)
	runUntilEnd(t.Context(), t, box.Run)
	in, err := inbox.New(db)
	check(t, err)
	tr := openQuiet(t, db, sqllog.WithCommitInterval(sqllog.DefaultPoll), sqllog.WithLogger(logger))
	b, err := bus.New(tr, bus.WithInbox(in))
	check(t, err)
	bus.Handle(b, changes, "billing", func(context.Context, versioned) error { return nil })
	runUntilEnd(t.Context(), t, b.Run)
	await.That(t, "the pooler is found", func() bool { return strings.Contains(log.String(), "a connection pooler") })

	check(t, box.InTx(t.Context(), func(tx *sql.Tx) error { return box.Record(t.Context(), tx, changes, versioned{1}, versioned{2}) }))
	awaitColumn(t, admin, `SELECT event_id FROM seambus_inbox WHERE stale = 0 ORDER BY seq`, "1 2")
	awaitColumn(t, admin, `SELECT position >= 2 FROM seambus_log_positions`, "true")
	awaitColumn(t, admin, `SELECT state FROM seambus_outbox`, "3 3")

	for range 15 { // each open transaction gets another session of the server
		tx, err := db.BeginTx(t.Context(), nil)
		check(t, err)
		defer func() { _ = tx.Rollback() }()
		var channels sql.NullString
		check(t, tx.QueryRowContext(t.Context(), `SELECT min(c) FROM pg_listening_channels() c WHERE c NOT LIKE 'seambus_probe_%'`).Scan(&channels))
		if channels.Valid {
			t.Errorf("a shared session listens to %s", channels.String)
		}
	}
}

// The test's connection forgets its prepared statements, as if a pooler had given it another session.
func TestPoolerWithoutPreparedStatementsIsNamed(t *testing.T) {
	t.Parallel()
	db := dialecttest.Postgres(t).Migrated(t, dialect.SetLog)
	db.SetMaxOpenConns(1)
	openQuiet(t, db)
	_, err := db.ExecContext(t.Context(), `DEALLOCATE ALL`)
	check(t, err)
	if _, err := sqllog.New(t.Context(), db); err == nil || !strings.Contains(err.Error(), "default_query_exec_mode=exec") {
		t.Errorf("got %v, want the remedy", err)
	}
}
