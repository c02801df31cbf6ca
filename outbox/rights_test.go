package outbox_test

import (
	"database/sql"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/seambus/seambus/internal/dialect"
	"github.com/seambus/seambus/internal/dialect/dialecttest"
)

// writerOf returns connections of a user who may write events into one table, and may delete nothing.
func writerOf(t *testing.T, d dialecttest.Database, owner *sql.DB, table string) *sql.DB {
	t.Helper()
	user, rights := "writer_"+d.Schema()[len(d.Schema())-12:], "SELECT, INSERT"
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
		d.DSN, rights = cfg.FormatDSN(), rights+", UPDATE"
	}
	execute(t, owner, "GRANT SELECT ON seambus_migrations TO "+user, "GRANT INSERT ON seambus_outbox TO "+user, "GRANT "+rights+" ON "+table+" TO "+user)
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
