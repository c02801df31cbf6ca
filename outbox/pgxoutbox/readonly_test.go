package pgxoutbox_test

import (
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/outbox/pgxoutbox"
	"github.com/seambus/seambus/transport/memory"
)

func TestInTxReplacesReadOnlyConnections(t *testing.T) {
	t.Parallel()
	pool, err := pgxpool.New(t.Context(), dialecttest.Postgres(t).DSN+"&pool_max_conns=1")
	check(t, err)
	defer pool.Close()
	_, err = pool.Exec(t.Context(), `SET default_transaction_read_only = on`)
	check(t, err)
	write := func(tx pgx.Tx) error {
		_, err := tx.Exec(t.Context(), `CREATE TABLE orders (id int)`)
		return err
	}
	unused := memory.New()
	defer unused.Close()
	box, err := outbox.New(dialecttest.SQLite(t).Open(t), unused)
	check(t, err)
	if err := pgxoutbox.InTx(t.Context(), box, pool, write); dialect.TroubleOf(err) != dialect.ReadOnly {
		t.Fatalf("InTx on a read-only connection = %v", err)
	}
	check(t, pgx.BeginFunc(t.Context(), pool, write))
}
