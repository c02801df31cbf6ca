package dbpool_test

import (
	"errors"
	"testing"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// Both checks for a rollback work on MariaDB. On MySQL only the one with savepoints works.
func TestTxWatchFindsARollback(t *testing.T) {
	t.Parallel()
	db := dialecttest.MySQL(t).Open(t)
	of, err := dialect.For(db)
	wantErr(t, err, nil)
	for _, w := range []dbpool.TxWatch{dbpool.WatchTx(t.Context(), db, of), dbpool.SavepointWatch()} {
		for _, rolledBack := range []bool{false, true} {
			tx, err := db.BeginTx(t.Context(), nil)
			wantErr(t, err, nil)
			wantErr(t, w.Begin(t.Context(), tx), nil)
			if rolledBack {
				_, err = tx.ExecContext(t.Context(), "ROLLBACK")
				wantErr(t, err, nil)
			}
			if err := w.Check(t.Context(), tx); errors.Is(err, dbpool.ErrRolledBack) != rolledBack || !rolledBack && err != nil {
				t.Errorf("%+v: got %v, rolled back: %t", w, err, rolledBack)
			}
			wantErr(t, tx.Rollback(), nil)
		}
	}
}
