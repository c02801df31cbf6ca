package outbox_test

import (
	"database/sql"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
)

// writerOf returns connections of a user who may write events into one table, and may delete nothing.
func writerOf(t *testing.T, d dialecttest.Database, owner *sql.DB, table string) *sql.DB {
	t.Helper()
	rights := "SELECT, INSERT"
	if d.Name == dialect.MySQL {
		rights += ", UPDATE"
	}
	return userWith(t, d, owner, "INSERT ON seambus_outbox", rights+" ON "+table)
}

// userWith returns connections of a user who has only these rights.
func userWith(t *testing.T, d dialecttest.Database, owner *sql.DB, rights ...string) *sql.DB {
	t.Helper()
	d.NeedSuperuser(t)
	user := "writer_" + d.Schema()[len(d.Schema())-12:]
	if d.Name == dialect.Postgres {
		execute(t, owner, "CREATE ROLE "+user, "GRANT USAGE ON SCHEMA "+d.Schema()+" TO "+user)
		t.Cleanup(func() { execute(t, owner, "DROP OWNED BY "+user, "DROP ROLE "+user) })
		d.DSN += "&role=" + user
	} else {
		execute(t, owner, "CREATE USER "+user+" IDENTIFIED BY 'only-for-tests'")
		t.Cleanup(func() { execute(t, owner, "DROP USER "+user) })
		cfg, err := mysql.ParseDSN(d.DSN)
		check(t, err)
		cfg.User, cfg.Passwd = user, "only-for-tests"
		d.DSN = cfg.FormatDSN()
	}
	for _, right := range append(rights, "SELECT ON seambus_migrations") {
		execute(t, owner, "GRANT "+right+" TO "+user)
	}
	return d.Open(t)
}

// These rights were enough in v0.2.0.
func TestRecordAtNeedsRightsOnlyToTheTableThatItWrites(t *testing.T) {
	t.Parallel()
	for table, when := range map[string]time.Time{"seambus_outbox_scheduled": inAnHour(), "seambus_outbox": time.Now().Add(-time.Hour)} {
		t.Run(table, func(t *testing.T) {
			t.Parallel()
			dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
				owner := d.Migrated(t, dialect.SetOutbox)
				recordAt(t, newBox(t, writerOf(t, d, owner, table), newFake()), when, note{Key: "k", ID: "reminder"})
				var rows int
				check(t, owner.QueryRowContext(t.Context(), "SELECT count(*) FROM "+table).Scan(&rows))
				if rows != 1 {
					t.Errorf("%s has %d rows, want 1", table, rows)
				}
			})
		})
	}
}

func TestCancelNeedsOnlySelectAndDelete(t *testing.T) {
	t.Parallel()
	for name, rights := range map[string]string{"no insert": "SELECT, DELETE", "no update": "SELECT, INSERT, DELETE"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
				owner := d.Migrated(t, dialect.SetOutbox)
				for _, id := range []string{"a", "b"} {
					recordAt(t, newBox(t, owner, newFake()), inAnHour(), note{Key: id, ID: id})
				}
				box := newBox(t, userWith(t, d, owner, rights+" ON seambus_outbox_scheduled"), newFake())
				check(t, box.InTx(t.Context(), func(tx *sql.Tx) error {
					byID, err := box.Cancel(t.Context(), tx, notes, "a")
					check(t, err)
					byKey, err := box.CancelKey(t.Context(), tx, notes, "b")
					if byID != 1 || byKey != 1 {
						t.Errorf("cancelled %d by id and %d by key, want 1 each", byID, byKey)
					}
					return err
				}))
			})
		})
	}
}

func TestRelayNeedsNoRightsToTheStoredRetentions(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		const all = "SELECT, INSERT, UPDATE, DELETE ON seambus_outbox"
		owner, f, log := d.Migrated(t, dialect.SetOutbox), newFake(), new(journal)
		user := userWith(t, d, owner, all, all+"_leases", all+"_relays", all+"_locks", all+"_scheduled")
		box := newBox(t, user, f, outbox.WithRetention(time.Millisecond), logged(log))
		record(t, box, keyed("a", 3)...)
		start(t, t.Context(), box)
		f.await(t, 3)
		await.That(t, "the rows are deleted", func() bool { return count(t, owner, "1 = 1") == 0 })
		if !log.has("cannot share its retention") {
			t.Error("the relay has not warned")
		}
	})
}
