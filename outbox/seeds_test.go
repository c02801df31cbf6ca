package outbox_test

import (
	"database/sql"
	"fmt"
	"testing"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/outbox"
)

// empty deletes all rows of the outbox's tables, as a test suite does between two tests.
func empty(t *testing.T, db *sql.DB) {
	t.Helper()
	d, err := dialect.For(db)
	check(t, err)
	statement := map[dialect.Name]string{
		dialect.SQLite: "DELETE FROM %s", dialect.Postgres: "TRUNCATE TABLE %s RESTART IDENTITY", dialect.MySQL: "TRUNCATE TABLE %s",
	}[d.Name()]
	for _, table := range []string{"seambus_outbox", "seambus_outbox_leases", "seambus_outbox_relays", "seambus_outbox_locks"} {
		_, err := db.ExecContext(t.Context(), fmt.Sprintf(statement, table))
		check(t, err)
	}
}

// The rows that migrations insert may be deleted before New or while a relay runs. The relay must
// still publish events that are recorded afterwards.
func TestRelaysInsertTheirLeasesAgain(t *testing.T) {
	t.Parallel()
	eachDialect(t, func(t *testing.T, db *sql.DB) {
		newBox(t, db, newFake()) // creates the tables on SQLite
		empty(t, db)
		f := newFake()
		box := newBox(t, db, f, outbox.WithLeaseTTL(time.Second))
		stop := start(t, t.Context(), box)
		for n := range 3 {
			record(t, box, note{Key: "k", N: n})
			f.await(t, n+1)
			empty(t, db)
		}
		record(t, box, note{Key: "k", N: 3})
		f.await(t, 4)
		op, err := outbox.NewOperator(db)
		check(t, err)
		await.That(t, "the relay has marked what it sent", func() bool {
			status, err := op.Status(t.Context())
			check(t, err)
			return status.Pending == 0
		})
		check(t, stop())
	})
}

func TestAMigrationListsTheStepsOfEmptiedMigrationsAgain(t *testing.T) {
	t.Parallel()
	eachDialect(t, func(t *testing.T, db *sql.DB) {
		record(t, newBox(t, db, newFake()), note{Key: "k", N: 1})
		_, err := db.ExecContext(t.Context(), "DELETE FROM seambus_migrations")
		check(t, err)
		newBox(t, db, newFake(), outbox.WithMigrate())
		f := newFake()
		start(t, t.Context(), newBox(t, db, f))
		f.await(t, 1)
	})
}
