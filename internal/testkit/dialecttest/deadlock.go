package dialecttest

import (
	"context"
	"database/sql"
	"testing"
)

// Deadlocks creates the table that [LoseDeadlock] needs.
func Deadlocks(tb testing.TB, db *sql.DB) {
	tb.Helper()
	for _, statement := range []string{
		"CREATE TABLE seats (id INTEGER PRIMARY KEY, taken INTEGER NOT NULL)", "INSERT INTO seats VALUES (1, 0), (2, 0)", "CREATE TABLE ballast (n INTEGER)",
	} {
		_, err := db.ExecContext(tb.Context(), statement)
		check(tb, err)
	}
}

// LoseDeadlock changes a row in tx, and then causes a deadlock in which MySQL rolls tx back. It
// returns the error of the statement.
func LoseDeadlock(tb testing.TB, db *sql.DB, tx *sql.Tx) error {
	tb.Helper()
	ctx := context.WithoutCancel(tb.Context())
	other, err := db.BeginTx(ctx, nil)
	check(tb, err)
	for range 20 { // the transaction that has changed fewer rows is the victim
		_, err := other.ExecContext(ctx, "INSERT INTO ballast VALUES (1), (2), (3)")
		check(tb, err)
	}
	const take = "UPDATE seats SET taken = taken + 1 WHERE id = ?"
	_, err = other.ExecContext(ctx, take, 2)
	check(tb, err)
	_, err = tx.ExecContext(ctx, take, 1)
	check(tb, err)
	ended := make(chan error, 1)
	go func() {
		_, err := other.ExecContext(ctx, take, 1)
		if err == nil {
			err = other.Commit()
		}
		ended <- err
	}()
	_, lost := tx.ExecContext(ctx, take, 2)
	check(tb, <-ended)
	return lost
}
