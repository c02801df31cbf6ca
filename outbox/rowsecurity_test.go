package outbox_test

import (
	"context"
	"database/sql"
	"net/url"
	"strings"
	"testing"

	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
)

// If row-level security is on and no policy names the user, PostgreSQL returns no rows and no
// error.
func TestHiddenRowsAreReported(t *testing.T) {
	t.Parallel()
	d := dialecttest.Postgres(t)
	d.NeedSuperuser(t)
	owner := d.Migrated(t, dialect.SetOutbox, dialect.SetInbox)
	role := "hidden_" + d.Schema()
	run := func(statements ...string) {
		t.Helper()
		for _, s := range statements {
			_, err := owner.ExecContext(context.WithoutCancel(t.Context()), s)
			check(t, err)
		}
	}
	run("CREATE ROLE "+role, "GRANT USAGE ON SCHEMA "+d.Schema()+" TO "+role, "GRANT ALL ON ALL TABLES IN SCHEMA "+d.Schema()+" TO "+role)
	t.Cleanup(func() { run("DROP OWNED BY "+role, "DROP ROLE "+role) })
	u, err := url.Parse(d.DSN)
	check(t, err)
	q := u.Query()
	q.Set("role", role)
	u.RawQuery = q.Encode()
	d.DSN = u.String()
	db := d.Open(t)
	newBox(t, db, newFake())

	run("ALTER TABLE seambus_outbox ENABLE ROW LEVEL SECURITY", "ALTER TABLE seambus_outbox_leases ENABLE ROW LEVEL SECURITY",
		"ALTER TABLE seambus_inbox ENABLE ROW LEVEL SECURITY")
	_, err = outbox.New(db, newFake())
	hidden(t, err, "seambus_outbox")
	of, err := dialect.For(db)
	check(t, err)
	hidden(t, dbschema.Of(of).Check(t.Context(), db, dialect.SetInbox, dialect.DefaultPrefix), "seambus_inbox")
	err = dbschema.Of(of).Rights(t.Context(), db, dialect.SetOutbox, dialect.DefaultPrefix, dbschema.Full)
	hidden(t, err, "seambus_outbox")
	hidden(t, err, "seambus_outbox_leases")

	// With a policy for inserts a process may record events. The relay must not publish them if it
	// may not mark them, because it would send them again and again.
	run("CREATE POLICY records ON seambus_outbox FOR INSERT WITH CHECK (true)", "CREATE POLICY reads ON seambus_outbox FOR SELECT USING (true)")
	f, log := newFake(), new(journal)
	box := newBox(t, db, f, logged(log))
	check(t, box.InTx(t.Context(), func(tx *sql.Tx) error { return box.Record(t.Context(), tx, notes, note{Key: "k"}) }))
	stop := start(t, t.Context(), box)
	await.That(t, "the relay reports the hidden rows", func() bool {
		return log.has("row-level security hides the rows of seambus_outbox from this user (update)")
	})
	run("CREATE POLICY marks ON seambus_outbox FOR UPDATE USING (true)", "CREATE POLICY leases ON seambus_outbox_leases TO "+role+" USING (true)")
	f.await(t, 1)
	check(t, stop())
}

func hidden(t *testing.T, err error, table string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), "row-level security hides the rows of "+table+" from this user") {
		t.Errorf("got %v, want an error about the hidden rows of %s", err, table)
	}
}

func TestRelayWithoutARightToTheAuditMovesScheduledEvents(t *testing.T) {
	t.Parallel()
	d := dialecttest.Postgres(t)
	d.NeedSuperuser(t)
	owner, role := d.Migrated(t, dialect.SetOutbox), "noaudit_"+d.Schema()
	execute(t, owner, "CREATE ROLE "+role, "GRANT USAGE ON SCHEMA "+d.Schema()+" TO "+role,
		"GRANT ALL ON ALL TABLES IN SCHEMA "+d.Schema()+" TO "+role, "REVOKE ALL ON seambus_outbox_audit FROM "+role)
	t.Cleanup(func() { execute(t, owner, "DROP OWNED BY "+role, "DROP ROLE "+role) })
	d.DSN += "&role=" + role
	f, log := newFake(), new(journal)
	box := newBox(t, d.Open(t), f, logged(log))
	recordAt(t, box, inAnHour(), note{Key: "a", ID: "used"})
	recordAt(t, box, inAnHour(), note{Key: "a", ID: "free"})
	record(t, box, note{Key: "a", ID: "used"})
	makeDue(t, owner)
	start(t, t.Context(), box)
	f.await(t, 2)
	await.That(t, "the log names the dropped event", func() bool { return log.has("event_ids=[used]") })
}

func TestRowSecurityOnTheMigrationsTableIsNamed(t *testing.T) {
	t.Parallel()
	d := dialecttest.Postgres(t)
	owner := d.Migrated(t, dialect.SetOutbox)
	db := d.Limited(t, "ALL ON ALL TABLES IN SCHEMA "+d.Schema()).Open(t)
	run(t, owner, "ALTER TABLE seambus_migrations ENABLE ROW LEVEL SECURITY")
	_, err := outbox.New(db, newFake(), outbox.WithMigrate())
	hidden(t, err, "seambus_migrations")
	for _, change := range []string{"SELECT 1", "CREATE POLICY tenant ON seambus_migrations USING (false)"} {
		run(t, owner, change)
		_, err = outbox.New(db, newFake())
		if hidden(t, err, "seambus_migrations"); err != nil && strings.Contains(err.Error(), dbschema.MigrateUp) {
			t.Errorf("a migration does not help: %v", err)
		}
	}
	run(t, owner, "CREATE POLICY seambus ON seambus_migrations USING (true)")
	newBox(t, db, newFake())
}
