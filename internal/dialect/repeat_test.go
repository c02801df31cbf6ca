package dialect_test

import (
	"database/sql"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/seambus/seambus/internal/dialect"
	"github.com/seambus/seambus/internal/dialect/dialecttest"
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
	r, seen := dialect.NewRunner(db, d, ""), 0
	count := func(*sql.Rows) error { seen++; return nil }
	if _, err := r.Exec(ctx, db, first); err != nil {
		t.Errorf("Exec: %v", err)
	}
	if err := r.Row(ctx, db, first).Scan(new(int)); err != nil {
		t.Errorf("Scan: %v", err)
	}
	if all, err := dialect.Collect(ctx, r, db, dialect.Column[int], second); err != nil || !slices.Equal(all, []int{1, 2, 3}) {
		t.Errorf("Collect returns %v, %v", all, err)
	}
	if err := r.Rows(ctx, db, count, first); err != nil || seen != 1 {
		t.Errorf("Rows has scanned %d rows: %v", seen, err)
	}
	if err := r.Rows(ctx, db, count, second); dialect.TroubleOf(err) != dialect.Deadlock || seen != 2 {
		t.Errorf("Rows has scanned %d rows and returns %v, want the failure and no row twice", seen, err)
	}
}
