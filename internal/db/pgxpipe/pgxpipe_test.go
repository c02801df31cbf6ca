package pgxpipe_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/db/pgxpipe"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

const insert = `INSERT INTO numbers VALUES ($1)`

// scene is one connection to a database with the table numbers.
type scene struct {
	*testing.T

	db     *sql.DB
	writes atomic.Int64 // each is a round trip
}

type link struct {
	net.Conn

	scene *scene
}

func (l link) Write(p []byte) (int, error) {
	l.scene.writes.Add(1)
	return l.Conn.Write(p)
}

func newScene(t *testing.T, d dialecttest.Database, mode pgx.QueryExecMode) *scene {
	s := &scene{T: t}
	config, err := pgx.ParseConfig(d.DSN)
	s.must(err)
	config.DefaultQueryExecMode = mode
	config.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := new(net.Dialer).DialContext(ctx, network, address)
		return link{c, s}, err
	}
	s.db = stdlib.OpenDB(*config, stdlib.OptionBeforeConnect(pgxpipe.Enable),
		stdlib.OptionShouldPing(func(context.Context, stdlib.ShouldPingParams) bool { return false }))
	s.db.SetMaxOpenConns(1)
	t.Cleanup(func() { _ = s.db.Close() })
	_, err = s.db.Exec(`CREATE TABLE numbers (n int PRIMARY KEY)`)
	s.must(err)
	_, err = s.db.Exec(`INSERT INTO numbers VALUES (0)`)
	s.must(err)
	return s
}

func (s *scene) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

type step func(*sql.Tx) error

func exec(text string, args ...any) step {
	return func(tx *sql.Tx) error {
		_, err := tx.Exec(text, args...)
		return err
	}
}

// inTx runs all steps, also after an error, and then commits.
func (s *scene) inTx(patience time.Duration, steps ...step) error {
	of, err := dialect.For(s.db)
	s.must(err)
	tx, err := dbpool.NewPool(s.db, of, patience).BeginForHandler(s.Context(), sql.LevelDefault)
	s.must(err)
	defer tx.End(nil)
	var errs []error
	for i, run := range append(steps, func(*sql.Tx) error { return tx.Commit() }) {
		if err := run(tx.SQL); err != nil {
			errs = append(errs, fmt.Errorf("step %d: %w", i, err))
		}
	}
	return errors.Join(errs...)
}

func (s *scene) value(query string) (text string) {
	s.must(s.db.QueryRow(query).Scan(&text))
	return text
}

func (s *scene) numbers() string {
	return s.value(`SELECT string_agg(n::text, ' ' ORDER BY n) FROM numbers`)
}

var modes = []pgx.QueryExecMode{pgx.QueryExecModeCacheStatement, pgx.QueryExecModeExec}

func TestBeginCostsNoRoundTrip(t *testing.T) {
	t.Parallel()
	testlevel.Central(t)
	for _, mode := range modes {
		s := newScene(t, dialecttest.Postgres(t), mode)
		s.must(s.inTx(time.Hour, exec(insert, 1))) // prepares the statements
		s.writes.Store(0)
		s.must(s.inTx(time.Hour, exec(insert, 2)))
		if n := s.writes.Load(); n != 2 {
			t.Errorf("%v: %d round trips, want one for the statement and one for COMMIT", mode, n)
		}
	}
}

func TestBeginTravelsWithTheIdleLimit(t *testing.T) {
	t.Parallel()
	testlevel.Central(t)
	for _, mode := range modes {
		s := newScene(t, dialecttest.Postgres(t), mode)
		of, err := dialect.For(s.db)
		s.must(err)
		for seconds := 1; seconds <= 2; seconds++ { // the first prepares the statements
			s.writes.Store(0)
			tx, err := dbpool.NewPool(s.db, of, time.Hour).BeginForHandler(t.Context(), sql.LevelDefault)
			s.must(err)
			s.must(tx.LimitIdle(time.Hour + time.Duration(seconds)*time.Second))
			trips, limit := s.writes.Load(), ""
			s.must(tx.SQL.QueryRow(`SHOW idle_in_transaction_session_timeout`).Scan(&limit))
			tx.End(nil)
			if want := fmt.Sprint(3600+seconds, "s"); limit != want || seconds > 1 && trips != 1 {
				t.Errorf("%v: the limit is %s after %d round trips, want %s after one", mode, limit, trips, want)
			}
		}
	}
}

func TestNothingRunsOutsideTheTransaction(t *testing.T) {
	t.Parallel()
	testlevel.Central(t)
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	firsts := []step{
		exec(insert, 1),
		exec(insert, 0),
		exec(insert, "not a number"),
		exec(insert, make(chan int)),
		exec(`INSERT INTO numbrs VALUES ($1)`, 4),
		exec(`INSERT INTO numbers VALUES (6); INSERT INTO numbers VALUES (7)`),
		func(tx *sql.Tx) error { return tx.QueryRow(insert+` RETURNING n`, 11).Scan(new(int)) },
		func(tx *sql.Tx) error { _, err := tx.ExecContext(ended, insert, 12); return err },
	}
	for _, mode := range modes {
		s := newScene(t, dialecttest.Postgres(t), mode)
		for i, first := range firsts {
			err := s.inTx(time.Hour, first, exec(insert, 100), exec(`SELECT 1/0`))
			if got := s.numbers(); err == nil || got != "0" {
				t.Errorf("%v, first statement %d: got %v and the numbers %s, want an error and 0", mode, i, err, got)
			}
		}
	}
}

// Without the exec mode, statements may fail behind a pooler. But a name must never stand for another statement.
func TestEachNameOfAPreparedStatementHasOneText(t *testing.T) {
	t.Parallel()
	testlevel.Central(t)
	texts := make(map[string]string)
	for _, first := range []string{insert, `DELETE FROM numbers WHERE n = $1`} {
		s := newScene(t, dialecttest.Postgres(t), pgx.QueryExecModeCacheStatement)
		s.must(s.inTx(time.Hour, exec(first, 1)))
		rows, err := s.db.Query(`SELECT name, statement FROM pg_prepared_statements`)
		s.must(err)
		defer rows.Close()
		for rows.Next() {
			var name, text string
			s.must(rows.Scan(&name, &text))
			if other, known := texts[name]; known && other != text {
				t.Errorf("%s stands for %q and %q", name, other, text)
			}
			texts[name] = text
		}
		s.must(rows.Err())
	}
}

func TestTransactionsWorkBehindPgBouncer(t *testing.T) {
	t.Parallel()
	_, pooled := dialecttest.PgBouncer(t)
	s := newScene(t, pooled, pgx.QueryExecModeExec)
	failed := s.inTx(time.Hour, exec(insert, 1), exec(insert, 0))
	s.must(s.inTx(time.Hour, exec(insert, 2)))
	if got := s.numbers(); failed == nil || got != "0 2" {
		t.Errorf("got %v and the numbers %s, want an error and 0 2", failed, got)
	}
}

func TestAStatementDoesNotRunIfItsBeginFails(t *testing.T) {
	t.Parallel()
	d := dialecttest.Postgres(t)
	s := newScene(t, d, pgx.QueryExecModeExec)
	for _, args := range [][]any{{1}, nil} {
		config, err := pgx.ParseConfig(d.DSN)
		s.must(errors.Join(err, pgxpipe.Enable(t.Context(), config)))
		config.DefaultQueryExecMode = pgx.QueryExecModeExec
		conn, err := pgx.ConnectConfig(t.Context(), config)
		s.must(err)
		defer conn.Close(t.Context())
		pgxpipe.DeferBegin(conn, 0)
		tx, err := conn.BeginTx(t.Context(), pgx.TxOptions{BeginQuery: "begin nonsense"})
		s.must(err)
		_, first := tx.Exec(t.Context(), map[int]string{0: `INSERT INTO numbers VALUES (1)`, 1: insert}[len(args)], args...)
		_, second := tx.Exec(t.Context(), insert, 2)
		if got := s.numbers(); first == nil || second == nil || got != "0" {
			t.Errorf("got %v, %v and the numbers %s, want two errors and 0", first, second, got)
		}
	}
}

func TestOnlyBeginHasADeadline(t *testing.T) {
	t.Parallel()
	d, proxy := dialecttest.Behind(t, dialecttest.Postgres(t))
	s := newScene(t, d, pgx.QueryExecModeExec)
	of, err := dialect.For(s.db)
	s.must(err)
	run := func(timeout time.Duration, first step) error {
		tx, err := dbpool.NewPool(s.db, of, timeout).Begin(t.Context(), sql.LevelDefault)
		if err == nil {
			defer tx.End(nil)
			err = first(tx.SQL)
		}
		return err
	}
	for timeout := 50 * time.Millisecond; ; timeout *= 2 { // on a busy machine, BEGIN itself may be late
		err := run(timeout, exec(`SELECT pg_sleep($1)`, 1.5*timeout.Seconds()))
		if err == nil {
			break
		} else if timeout > 5*time.Second {
			t.Fatal("a slow first statement has failed:", err)
		}
	}
	for _, first := range []step{exec(insert, 1), exec(`SELECT 1`)} {
		s.must(s.db.Ping())
		proxy.Silence()
		if err := run(100*time.Millisecond, first); !errors.Is(err, dialect.ErrNoAnswer) {
			t.Errorf("a silent connection returns %v", err)
		}
	}
	s.must(run(time.Hour, exec(insert, 1)))
}
