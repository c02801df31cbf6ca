package dbschema_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

func TestRepeatsOutlastASlowCommitOfTheOtherTransaction(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		committed := time.Now().Add(time.Second)
		err := dialect.RetryDeadlocks(t.Context(), func() error {
			if time.Now().Before(committed) {
				return &pgconn.PgError{Code: "40001"}
			}
			return nil
		})
		if err != nil {
			t.Error(err)
		}
	})
}

func TestStatementsOutsideTransactionsAreRepeatedAfterASerializationFailure(t *testing.T) {
	t.Parallel()
	ctx, db := t.Context(), dialecttest.Postgres(t).Migrated(t, dialect.SetInbox)
	d, err := dialect.For(db)
	if err != nil {
		t.Fatal(err)
	}
	// Every other call of unsure(2) fails.
	if _, err := db.ExecContext(ctx, `CREATE SEQUENCE calls; CREATE FUNCTION unsure(n int) RETURNS int LANGUAGE plpgsql AS $$ BEGIN
IF n = 2 THEN IF nextval('calls') % 2 = 1 THEN RAISE serialization_failure; END IF; END IF; RETURN n; END $$`); err != nil {
		t.Fatal(err)
	}
	const first, second = `SELECT unsure(2)`, `SELECT unsure(n) FROM generate_series(1, 3) n`
	r, seen := dbpool.NewRunner(db, d, ""), 0
	count := func(*sql.Rows) error { seen++; return nil }
	if _, err := r.Exec(ctx, db, first); err != nil {
		t.Errorf("Exec: %v", err)
	}
	if err := r.Row(ctx, db, first).Scan(new(int)); err != nil {
		t.Errorf("Scan: %v", err)
	}
	if all, err := dbpool.Collect(ctx, r, db, dbpool.Column[int], second); err != nil || !slices.Equal(all, []int{1, 2, 3}) {
		t.Errorf("Collect returns %v, %v", all, err)
	}
	if err := r.Rows(ctx, db, count, first); err != nil || seen != 1 {
		t.Errorf("Rows has scanned %d rows: %v", seen, err)
	}
	if err := r.Rows(ctx, db, count, second); dialect.TroubleOf(err) != dialect.Deadlock || seen != 2 {
		t.Errorf("Rows has scanned %d rows and returns %v, want the failure and no row twice", seen, err)
	}
}

func TestTheChecksAtAStartAreRepeatedAfterASerializationFailure(t *testing.T) {
	t.Parallel()
	server := dialecttest.Postgres(t)
	owner := server.Migrated(t, allSets...)
	d, err := dialect.For(owner)
	check(t, err)
	execAll(t, owner, "DELETE FROM seambus_outbox_leases") // so Check also writes

	// The first try of each statement that names one of our tables fails.
	failed := false
	db := server.Hooked(t, dialecttest.Hooks{Before: func(_ context.Context, text string, _ []driver.NamedValue) error {
		failed = !failed && strings.Contains(text, dialect.DefaultPrefix)
		if failed {
			return &pgconn.PgError{Code: "40001"}
		}
		return nil
	}})
	db.SetMaxOpenConns(1)
	for _, set := range allSets {
		check(t, dbschema.Of(d).Check(t.Context(), db, set, dialect.DefaultPrefix))
	}
	check(t, dbschema.Of(d).Seeded(t.Context(), owner, dialect.SetOutbox, dialect.DefaultPrefix))
}
