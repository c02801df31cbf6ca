package outbox_test

import (
	"database/sql"
	"errors"
	"testing"
	"time"

	"github.com/seambus/seambus/outbox"
)

func TestRecordWithAPoolIsRefusedUnlessAllowedByName(t *testing.T) {
	t.Parallel()
	eachDialect(t, func(t *testing.T, db *sql.DB) {
		ctx, strict := t.Context(), newBox(t, db, newFake())
		for _, err := range []error{
			strict.Record(ctx, db, notes, note{}),
			strict.Record(ctx, struct{ *sql.DB }{db}, notes, note{}),
			strict.RecordAt(ctx, db, notes, time.Now().Add(time.Hour), note{}),
		} {
			if !errors.Is(err, outbox.ErrNoTx) {
				t.Errorf("got %v, want ErrNoTx", err)
			}
		}
		record(t, strict, note{})

		check(t, newBox(t, db, newFake(), outbox.WithOptionalTx()).Record(ctx, db, notes, note{}))
		if rows := count(t, db, "1 = 1"); rows != 2 {
			t.Errorf("%d rows, want 2", rows)
		}
	})
}
