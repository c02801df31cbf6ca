package bus_test

import (
	"context"
	"database/sql"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/outbox"
)

func awaitReadiness(t *testing.T, b *running, want bool) {
	t.Helper()
	await.That(t, map[bool]string{true: "the process is ready", false: "the process is not ready"}[want], func() bool {
		return slices.ContainsFunc(b.Health(t.Context()), func(p bus.Problem) bool { return p.Blocks }) != want
	})
}

func TestProcessWithoutARelayNoticesTheTroubleOfItsDatabase(t *testing.T) {
	testlevel.All(t)
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		d.Migrated(t, dialect.SetOutbox)
		through, proxy := dialecttest.Behind(t, d)
		db, tr := through.Open(t), newMemory(t)
		db.SetMaxOpenConns(2)
		box, err := outbox.New(db, tr)
		must(t, err)
		var log await.Buffer
		b := start(t, newBus(t, tr, bus.WithSchedules(box), bus.WithLogger(slog.New(slog.NewTextHandler(&log, nil)))))
		defer b.mustStop(t)
		order := func() error { // the program's own transaction
			tx, err := db.BeginTx(t.Context(), nil)
			must(t, err)
			defer tx.Rollback()
			return box.Record(t.Context(), tx, orders(), placedEvent(1, 1))
		}
		for range 2 {
			dialecttest.OnConnections(t, db, 2, d.ReadOnly())
			await.Success(t, "the sessions on the former primary are closed", order)
			await.That(t, "the log has the cause", func() bool { return strings.Contains(log.String(), string(dialect.ReadOnly)) })

			proxy.Cut()
			awaitReadiness(t, b, false)
			proxy.Restore()
			awaitReadiness(t, b, true)
		}
	})
}

func TestUserWithoutAnyRightHasLostItsDatabase(t *testing.T) {
	testlevel.All(t)
	t.Parallel()
	d := dialecttest.Postgres(t)
	admin := d.Migrated(t, dialect.SetInbox)
	tables := " ALL ON ALL TABLES IN SCHEMA " + d.Schema()
	db := d.Limited(t, tables).Open(t)
	var user string
	must(t, db.QueryRowContext(t.Context(), `SELECT current_user`).Scan(&user))
	in, err := inbox.New(db)
	must(t, err)
	var log await.Buffer
	b, handled := newBus(t, newMemory(t), bus.WithInbox(in), bus.WithLogger(slog.New(slog.NewTextHandler(&log, nil)))), make(chan placed, 2)
	topic := orders()
	bus.Handle(b, topic, "billing", func(_ context.Context, e placed) error { handled <- e; return nil }, bus.Ignore[delivered]())
	r := start(t, b)
	defer r.mustStop(t)
	for cycle := 1; cycle <= 2; cycle++ {
		_, err = admin.ExecContext(t.Context(), "REVOKE"+tables+" FROM "+user)
		must(t, err)
		must(t, b.Publish(t.Context(), topic, placedEvent(int64(cycle), 1)))
		awaitReadiness(t, r, false)
		_, err = admin.ExecContext(t.Context(), "GRANT"+tables+" TO "+user)
		must(t, err)
		await.Receive(t, "the event", handled)
		await.That(t, "the event is committed", func() bool { return in.Stats().Handled == int64(cycle) })
		awaitReadiness(t, r, true)
		if n := strings.Count(log.String(), "database unavailable"); n != cycle {
			t.Errorf("%d outages in the log, want %d:\n%s", n, cycle, &log)
		}
	}
}

// Logical replication copies rows, but no sequences.
func TestRunningServiceRepairsTheSequencesOfAnotherServer(t *testing.T) {
	testlevel.All(t)
	t.Parallel()
	d := dialecttest.Postgres(t)
	admin := d.Migrated(t, dialect.SetOutbox, dialect.SetInbox)
	d, failOver := dialecttest.Replaceable(t, d)
	db, tr, topic := d.Open(t), newMemory(t), orders()
	box, err := outbox.New(db, tr)
	must(t, err)
	in, err := inbox.New(db)
	must(t, err)
	b := newBus(t, tr, bus.WithOutbox(box), bus.WithInbox(in))
	bus.Handle(b, topic, "billing", func(context.Context, placed) error { return nil }, bus.Ignore[delivered]())
	r := start(t, b)
	defer r.mustStop(t)
	for n := int64(1); n <= 3; n++ {
		must(t, box.InTx(t.Context(), func(tx *sql.Tx) error { return box.Record(t.Context(), tx, topic, placedEvent(n, 1)) }))
		await.That(t, "the event is handled", func() bool { return in.Stats().Handled == n })
		if n == 3 {
			break
		}
		must(t, failOver(`ALTER TABLE seambus_outbox ALTER COLUMN seq RESTART`, `ALTER TABLE seambus_inbox ALTER COLUMN seq RESTART`))
		await.That(t, "both sequences are repaired", func() (repaired bool) {
			must(t, admin.QueryRowContext(t.Context(), `SELECT count(last_value) = 2 FROM pg_sequences
WHERE schemaname = current_schema() AND sequencename IN ('seambus_outbox_seq_seq', 'seambus_inbox_seq_seq')`).Scan(&repaired))
			return repaired
		})
	}
}
