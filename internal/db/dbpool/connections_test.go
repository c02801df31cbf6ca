package dbpool_test

import (
	"context"
	"database/sql"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

func handleOf(t *testing.T, pool *pgxpool.Pool) *sql.DB {
	db := stdlib.OpenDBFromPool(pool)
	t.Cleanup(func() { _ = db.Close() })
	return db
}

func wrappedHandleOf(t *testing.T, pool *pgxpool.Pool) *sql.DB {
	db := sql.OpenDB(wrapping{stdlib.GetPoolConnector(pool)})
	db.SetMaxIdleConns(0)
	t.Cleanup(func() { _ = db.Close() })
	return db
}

// This test needs no server. It fails if database/sql or pgx no longer has the fields that are read.
func TestSizeOfAPoolIsKnownHoweverItWasOpened(t *testing.T) {
	t.Parallel()
	pool := dialecttest.Database{DSN: "postgres://unused.invalid/none"}.PgxPool(t, 8)
	for name, db := range map[string]*sql.DB{"plain": handleOf(t, pool), "wrapped": wrappedHandleOf(t, pool)} {
		conns := dbpool.Of(db).Connections()
		for ofHandle, want := range map[int]int{0: 8, 3: 3, 30: 8} {
			db.SetMaxOpenConns(ofHandle)
			if got := conns.Size(); got != want {
				t.Errorf("%s with a limit of %d: the size is %d, want %d", name, ofHandle, got, want)
			}
		}
		release := dbpool.Of(handleOf(t, pool)).Connections().Keep()
		if conns.Kept() != 1 {
			t.Errorf("%s does not count what another handle of the pool keeps", name)
		}
		release()
	}
	if size := dbpool.Of(dialecttest.SQLite(t).Open(t)).Connections().Size(); size != 0 {
		t.Errorf("a pool without a limit has the size %d", size)
	}
}

func TestDemandLeavesSpareConnectionsAndTwoHandlers(t *testing.T) {
	t.Parallel()
	for d, want := range map[dbpool.Demand]int{
		{}:                                      1,
		{Listeners: 2}:                          3,
		{Handlers: true}:                        4,
		{Handlers: true, Listeners: 1}:          4,
		{Handlers: true, Subscriptions: 13}:     19,
		{Handlers: true, Listeners: 1, Logs: 1}: 6,
		{Handlers: true, Listeners: 1, Logs: 4}: 9,
	} {
		if got := d.Size(); got != want {
			t.Errorf("%+v needs %d connections, want %d", d, got, want)
		}
	}
}

func TestBeginWaitsForAFullPoolOfPgx(t *testing.T) {
	testlevel.Central(t)
	t.Parallel()
	pool := dialecttest.Postgres(t).PgxPool(t, 1)
	p := poolWithTable(t, handleOf(t, pool))
	only, err := pool.Acquire(t.Context())
	wantErr(t, err, nil)
	defer only.Release()
	p.SetPatience(brief / 100)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := make(chan error, 1)
	go func() {
		_, err := p.Begin(ctx, sql.LevelDefault)
		ended <- err
	}()
	await.That(t, "Begin has waited several times", func() bool { return pool.Stat().CanceledAcquireCount() > 3 || len(ended) > 0 })
	cancel()
	if err := await.Receive(t, "Begin ends", ended); dialect.TroubleOf(err) == dialect.Unanswered {
		t.Error(err)
	}
}

func TestOneReadOnlyConnectionClosesAllIdleOnesOfPgx(t *testing.T) {
	testlevel.Central(t)
	t.Parallel()
	d := dialecttest.Postgres(t)
	db := handleOf(t, d.PgxPool(t, 4))
	for name, transact := range transactions {
		p := poolWithTable(t, db)
		dialecttest.OnConnections(t, db, 4, d.ReadOnly())
		if err := transact(t.Context(), p, writeNumbers); dialect.TroubleOf(err) != dialect.ReadOnly {
			t.Fatalf("%s: %v", name, err)
		}
		wantErr(t, transact(t.Context(), p, writeNumbers), nil)
	}
}

func TestOneSilentConnectionClosesAllSilentOnesOfPgx(t *testing.T) {
	t.Parallel()
	through, proxy := dialecttest.Behind(t, dialecttest.Postgres(t))
	pool := through.PgxPool(t, 8)
	defer proxy.Cut() // otherwise closing the pool waits for the silent connections
	db := handleOf(t, pool)
	p := poolWithTable(t, db)
	dialecttest.OnConnections(t, db, 4, `SELECT 1`)
	proxy.Silence()
	p.SetPatience(brief)
	wantErr(t, p.Short(t.Context(), writeNumbers), dialect.ErrNoAnswer)
	if idle := pool.Stat().IdleConns(); idle != 0 {
		t.Errorf("%d silent connections are left", idle)
	}
}

func TestDiscardedConnectionLeavesThePoolOfPgx(t *testing.T) {
	testlevel.Central(t)
	t.Parallel()
	pool := dialecttest.Postgres(t).PgxPool(t, 1)
	for name, db := range map[string]*sql.DB{"plain": handleOf(t, pool), "wrapped": wrappedHandleOf(t, pool)} {
		c, err := db.Conn(t.Context())
		wantErr(t, err, nil)
		_, err = c.ExecContext(t.Context(), `LISTEN discarded`)
		wantErr(t, err, nil)
		dbpool.Discard(c)
		var channels int
		wantErr(t, pool.QueryRow(t.Context(), `SELECT count(*) FROM pg_listening_channels()`).Scan(&channels), nil)
		if channels != 0 {
			t.Errorf("%s: the pool has a connection that listens", name)
		}
	}
}
