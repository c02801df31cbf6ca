package dbpool_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"io"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// brief is the patience for calls that never get an answer.
const brief = 100 * time.Millisecond

func wantErr(t *testing.T, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Fatalf("got %v, want %v", got, want)
	}
}

func poolWithTable(t *testing.T, db *sql.DB) *dbpool.Pool {
	t.Helper()
	d, err := dialect.For(db)
	wantErr(t, err, nil)
	_, err = db.ExecContext(t.Context(), `CREATE TABLE IF NOT EXISTS numbers (n integer PRIMARY KEY)`)
	wantErr(t, err, nil)
	return dbpool.NewPool(db, d, time.Minute)
}

func writeNumbers(ctx context.Context, q dialect.Querier) error {
	_, err := q.ExecContext(ctx, `DELETE FROM numbers WHERE n = 0`)
	return err
}

type txBody = func(context.Context, dialect.Querier) error

var transactions = map[string]func(context.Context, *dbpool.Pool, txBody) error{
	"Short": func(ctx context.Context, p *dbpool.Pool, fn txBody) error { return p.Short(ctx, fn) },
	"Short without blocks": func(ctx context.Context, p *dbpool.Pool, fn txBody) error {
		p.WithoutBlocks()
		return p.Short(ctx, fn)
	},
	"Begin": func(ctx context.Context, p *dbpool.Pool, fn txBody) error {
		tx, err := p.Begin(ctx, sql.LevelReadCommitted)
		if err != nil {
			return err
		}
		if err = errors.Join(tx.LimitIdle(p.Idle()), fn(ctx, tx.SQL)); err == nil {
			err = tx.Commit()
		}
		tx.End(err)
		return err
	},
}

func TestOneSilentConnectionClosesAllSilentOnes(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		through, proxy := dialecttest.Behind(t, d)
		db := through.Open(t)
		p := poolWithTable(t, db)
		dialecttest.OnConnections(t, db, 6, `SELECT 1`)
		proxy.Silence()
		p.SetPatience(brief)
		tx, err := p.Begin(t.Context(), sql.LevelDefault)
		if err == nil { // BEGIN is sent with the first statement
			err = writeNumbers(t.Context(), tx.SQL)
			tx.End(nil)
		}
		wantErr(t, err, dialect.ErrNoAnswer)
		p.SetPatience(time.Minute)
		wantErr(t, p.Short(t.Context(), writeNumbers), nil)
	})
}

func TestBeginWaitsForAFullPoolUntilItsContextEnds(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Open(t)
		db.SetMaxOpenConns(1)
		p := poolWithTable(t, db)
		only, err := db.Conn(t.Context())
		wantErr(t, err, nil)
		p.SetPatience(time.Millisecond)
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error)
		go func() {
			_, err := p.Begin(ctx, sql.LevelDefault)
			ended <- err
		}()
		await.That(t, "Begin has waited several times", func() bool { return db.Stats().WaitCount > 3 })
		cancel()
		wantErr(t, <-ended, context.Canceled)
		wantErr(t, only.Close(), nil)
	})
}

func TestSilentStatementEndsWithThePatienceOrTheContextOfItsTransaction(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		through, proxy := dialecttest.Behind(t, d)
		db := through.Open(t)
		for _, want := range []error{dialect.ErrNoAnswer, context.Canceled} {
			p := poolWithTable(t, db)
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			tx, err := p.Begin(ctx, sql.LevelDefault)
			wantErr(t, err, nil)
			proxy.Silence()
			if p.SetPatience(time.Hour); errors.Is(want, dialect.ErrNoAnswer) {
				p.SetPatience(brief)
			}
			wantErr(t, tx.Do(func(ctx context.Context) error {
				if errors.Is(want, context.Canceled) {
					cancel()
					<-ctx.Done()
				}
				return writeNumbers(ctx, tx.SQL)
			}), want)
			if errors.Is(want, context.Canceled) {
				proxy.Cut() // for a ROLLBACK that has the long patience
			}
			tx.End(nil)
			await.That(t, "the connection is free", func() bool { return db.Stats().InUse == 0 })
		}
	})
}

func TestSilentEndOfATransactionFreesItsConnection(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		through, proxy := dialecttest.Behind(t, d)
		db := through.Open(t)
		db.SetMaxOpenConns(1)
		for _, end := range []func(*dbpool.Tx) error{(*dbpool.Tx).Commit, (*dbpool.Tx).Rollback, nil} {
			p := poolWithTable(t, db)
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			tx, err := p.Begin(ctx, sql.LevelDefault)
			wantErr(t, err, nil)
			wantErr(t, writeNumbers(ctx, tx.SQL), nil) // otherwise the server may not know the transaction
			proxy.Silence()
			if p.SetPatience(brief); end != nil {
				wantErr(t, end(tx), dialect.ErrNoAnswer)
				tx.End(nil)
			}
			cancel()
			await.That(t, "the connection is free", func() bool { return db.Stats().InUse == 0 })
			wantErr(t, writeNumbers(t.Context(), db), nil)
		}
	})
}

func TestOneReadOnlyConnectionClosesAllIdleOnes(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Open(t)
		for name, transact := range transactions {
			p := poolWithTable(t, db)
			dialecttest.OnConnections(t, db, 4, d.ReadOnly())
			if err := transact(t.Context(), p, writeNumbers); dialect.TroubleOf(err) != dialect.ReadOnly {
				t.Fatalf("%s: %v", name, err)
			}
			wantErr(t, transact(t.Context(), p, writeNumbers), nil)
		}
	})
}

func TestReadOnlyConnectionLeavesThePoolOfPgx(t *testing.T) {
	t.Parallel()
	d := dialecttest.Postgres(t)
	inner, err := pgxpool.New(t.Context(), d.DSN+"&pool_max_conns=1")
	wantErr(t, err, nil)
	defer inner.Close()
	db := stdlib.OpenDBFromPool(inner)
	defer db.Close()
	p := poolWithTable(t, db)
	dialecttest.OnConnections(t, db, 1, d.ReadOnly())
	if err := p.Short(t.Context(), writeNumbers); dialect.TroubleOf(err) != dialect.ReadOnly {
		t.Fatal(err)
	}
	wantErr(t, p.Short(t.Context(), writeNumbers), nil)
}

func TestIdleLimitEndsWithItsTransaction(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Open(t)
		db.SetMaxOpenConns(1)
		for text, session := range map[string]int{"9": 9, "600": 600} {
			dialecttest.OnConnections(t, db, 1, map[dialect.Name]string{
				dialect.Postgres: `SET idle_in_transaction_session_timeout = '` + text + `s'`, dialect.MySQL: `SET wait_timeout = ` + text,
			}[d.Name])
			for name, transact := range transactions {
				for _, result := range []error{nil, io.EOF} {
					var inside int
					wantErr(t, transact(t.Context(), poolWithTable(t, db), func(_ context.Context, q dialect.Querier) error {
						inside = d.IdleLimit(t, q)
						return result
					}), result)
					if after := d.IdleLimit(t, db); inside != min(10, session) || after != session {
						t.Errorf("%s, %v: the limit was %d s, then %d s, then %d s", name, result, session, inside, after)
					}
				}
			}
		}
	})
}

func TestShortTransactionReadsCommittedRowsAndRollsBack(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Open(t)
		sum := func(q dialect.Querier) (n int) {
			wantErr(t, q.QueryRowContext(t.Context(), `SELECT sum(n) FROM numbers`).Scan(&n), nil)
			return n
		}
		var sums [3]int
		wantErr(t, poolWithTable(t, db).Short(t.Context(), func(ctx context.Context, tx dialect.Querier) error {
			_, err := tx.ExecContext(ctx, `INSERT INTO numbers VALUES (1)`)
			wantErr(t, err, nil)
			sums[0] = sum(tx)
			dialecttest.OnConnections(t, db, 1, `INSERT INTO numbers VALUES (2)`)
			sums[1] = sum(tx)
			return io.EOF
		}), io.EOF)
		if sums[2] = sum(db); sums != [3]int{1, 3, 2} {
			t.Errorf("sums: %v", sums)
		}
	})
}

// wrapping stands for a driver that adds traces to another one.
type wrapping struct{ driver.Connector }

func (w wrapping) Connect(ctx context.Context) (driver.Conn, error) {
	c, err := w.Connector.Connect(ctx)
	return struct{ driver.Conn }{c}, err
}

func TestSilentCommitEndsBehindAWrappingDriver(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, silentCommitEndsBehindAWrappingDriver)
}

func silentCommitEndsBehindAWrappingDriver(t *testing.T, server dialecttest.Database) {
	d, proxy := dialecttest.Behind(t, server)
	connector, err := d.Open(t).Driver().(driver.DriverContext).OpenConnector(d.DSN)
	wantErr(t, err, nil)
	db := sql.OpenDB(wrapping{connector})
	defer db.Close()
	p := poolWithTable(t, db)
	tx, err := p.Begin(t.Context(), sql.LevelDefault)
	wantErr(t, err, nil)
	defer tx.End(nil)
	proxy.Silence()
	p.SetPatience(brief)
	wantErr(t, tx.Commit(), dialect.ErrNoAnswer)
}
