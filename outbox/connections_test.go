package outbox_test

import (
	"database/sql"
	"testing"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

func TestInTxReplacesReadOnlyConnections(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetOutbox)
		box := newBox(t, db, newFake())
		dialecttest.OnConnections(t, db, 5, d.ReadOnly())
		write := func(tx *sql.Tx) error {
			_, err := tx.ExecContext(t.Context(), `DELETE FROM seambus_outbox WHERE seq = 0`)
			return err
		}
		if err := box.InTx(t.Context(), write); dialect.TroubleOf(err) != dialect.ReadOnly {
			t.Fatal(err)
		}
		check(t, box.InTx(t.Context(), write))
	})
}
