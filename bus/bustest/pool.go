package bustest

import (
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/seambus/seambus/internal/db/dialect"
)

// Pool returns a pgx pool for the same database as [Kit.DB], for code under test that uses pgx. The
// kit closes it when the test ends. Pool fails the test unless [WithDatabase] specifies PostgreSQL.
// With the "pgx" driver, handlers can also use pgxinbox.Tx.
func (k *Kit) Pool() *pgxpool.Pool {
	k.tb.Helper()
	if k.server == nil || k.server.product != dialect.Postgres {
		k.tb.Fatalf(`bustest: Pool needs PostgreSQL: pass bustest.WithDatabase("pgx", url) to New`)
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.pool != nil {
		return k.pool
	}
	settings, err := pgxpool.ParseConfig(k.server.dsn)
	if err != nil {
		k.tb.Fatalf("bustest: Pool: %v", err)
	}
	schema := k.server.name(1) // Kit.DB is the first database
	settings.MaxConns = serverConnections
	settings.ConnConfig.RuntimeParams["search_path"] = schema
	settings.ConnConfig.RuntimeParams["application_name"] = schema
	if k.pool, err = pgxpool.NewWithConfig(k.ctx, settings); err != nil {
		k.tb.Fatalf("bustest: Pool: %v", err)
	}
	return k.pool
}

// closePool runs after the handlers have ended, because they may use the pool.
func (k *Kit) closePool() {
	k.mu.Lock()
	pool := k.pool
	k.mu.Unlock()
	if pool != nil {
		pool.Close()
	}
}
