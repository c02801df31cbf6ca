package outbox_test

import (
	"database/sql"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/outbox"
)

func TestRecordWithAPoolWarnsOnceOrIsRefused(t *testing.T) {
	t.Parallel()
	eachDialect(t, func(t *testing.T, db *sql.DB) {
		ctx, strict := t.Context(), newBox(t, db, newFake(), outbox.WithRequireTx())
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

		lines := make(poolWarnings, 10)
		box := newBox(t, db, newFake(), outbox.WithLogger(slog.New(slog.NewTextHandler(lines, nil))))
		record(t, box, note{})
		check(t, box.Record(ctx, db, notes, note{}))
		check(t, box.Record(ctx, db, notes, note{}))
		if rows, warnings := count(t, db, "1 = 1"), len(lines); rows != 4 || warnings != 1 || !strings.Contains(<-lines, "*sql.DB") {
			t.Errorf("%d rows and %d warnings, want 4 and one that names the type", rows, warnings)
		}
	})
}

// poolWarnings receives log lines.
type poolWarnings chan string

func (l poolWarnings) Write(p []byte) (int, error) {
	if strings.Contains(string(p), "outside a transaction") {
		l <- string(p)
	}
	return len(p), nil
}
