package dbschema_test

import (
	"context"
	"errors"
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
