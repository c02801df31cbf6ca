package outbox_test

import (
	"database/sql"
	"errors"
	"testing"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// After a deadlock MySQL rolls one of the transactions back, and commits each later statement of it
// by itself.
func TestInTxFailsIfADeadlockEndedTheTransaction(t *testing.T) {
	t.Parallel()
	db := dialecttest.MySQL(t).Migrated(t, dialect.SetOutbox)
	dialecttest.Deadlocks(t, db)
	box := newBox(t, db, newFake())
	err := box.InTx(t.Context(), func(tx *sql.Tx) error {
		if err := dialecttest.LoseDeadlock(t, db, tx); dialect.TroubleOf(err) != dialect.Deadlock {
			t.Errorf("got %v, want a deadlock", err)
		}
		return box.Record(t.Context(), tx, notes, note{Key: "a"})
	})
	if !errors.Is(err, dbpool.ErrRolledBack) {
		t.Errorf("got %v, want ErrRolledBack", err)
	}
	record(t, box, note{Key: "a"}) // the connection can still be used
}

func TestInTxFailsIfAStatementRolledTheTransactionBack(t *testing.T) {
	t.Parallel()
	db := openDB(t)
	box := newBox(t, db, newFake())
	execute(t, db, "CREATE TABLE seats (id INTEGER PRIMARY KEY)")
	execute(t, db, "INSERT INTO seats VALUES (1)")
	err := box.InTx(t.Context(), func(tx *sql.Tx) error {
		if _, err := tx.ExecContext(t.Context(), "INSERT OR ROLLBACK INTO seats VALUES (1)"); err == nil {
			t.Error("the seat is free")
		}
		return box.Record(t.Context(), tx, notes, note{Key: "a"})
	})
	if err == nil {
		t.Error("InTx returned nil for a transaction that was rolled back")
	}
}
