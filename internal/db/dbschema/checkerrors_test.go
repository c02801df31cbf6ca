package dbschema_test

import (
	"context"
	"database/sql/driver"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

func TestCheckReturnsAnErrorIfAReadOnlyDatabaseLacksItsLeases(t *testing.T) {
	t.Parallel()
	db := dialecttest.Postgres(t).Migrated(t, dialect.SetOutbox)
	d, err := dialect.For(db)
	check(t, err)
	db.SetMaxOpenConns(1)
	execAll(t, db, "DELETE FROM seambus_outbox_leases", "SET default_transaction_read_only = on")
	if err := dbschema.Of(d).Check(t.Context(), db, dialect.SetOutbox, dialect.DefaultPrefix); dialect.TroubleOf(err) != dialect.ReadOnly {
		t.Errorf("Check returns %v, want an error that says read-only", err)
	}
}

func TestCheckReturnsAnErrorIfItsDeadlinePasses(t *testing.T) {
	t.Parallel()
	db := dialecttest.Postgres(t).Migrated(t, dialect.SetOutbox)
	d, err := dialect.For(db)
	check(t, err)
	tx, err := db.BeginTx(t.Context(), nil)
	check(t, err)
	_, err = tx.ExecContext(t.Context(), "LOCK TABLE seambus_migrations")
	check(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	if err := dbschema.Of(d).Check(ctx, db, dialect.SetOutbox, dialect.DefaultPrefix); err == nil || errors.Is(err, dbschema.ErrSchema) {
		t.Errorf("Check returns %v, want an error that does not blame the tables", err)
	}
	check(t, tx.Rollback())
}

func TestCheckReturnsAnErrorIfItCannotReadASettingOfTheSession(t *testing.T) {
	t.Parallel()
	database := dialecttest.MySQL(t)
	d, err := dialect.For(database.Migrated(t, dialect.SetOutbox))
	check(t, err)
	unknown := errors.New("Error 9999 (HY000): a new error")
	noVariable := errors.New("Error 1193 (HY000): Unknown system variable 'log_bin'")
	for answer, want := range map[error]error{unknown: unknown, noVariable: nil} {
		db := database.Hooked(t, dialecttest.Hooks{Before: func(_ context.Context, text string, _ []driver.NamedValue) error {
			if strings.Contains(text, "@@log_bin") {
				return answer
			}
			return nil
		}})
		if err := dbschema.Of(d).Check(t.Context(), db, dialect.SetOutbox, dialect.DefaultPrefix); !errors.Is(err, want) {
			t.Errorf("Check returns %v, want %v", err, want)
		}
	}
}
