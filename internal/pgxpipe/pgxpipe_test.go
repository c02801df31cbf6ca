package pgxpipe_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/seambus/seambus/internal/await"
	"github.com/seambus/seambus/internal/dbpool"
	"github.com/seambus/seambus/internal/dialect"
	"github.com/seambus/seambus/internal/dialect/dialecttest"
	"github.com/seambus/seambus/internal/pgxpipe"
	"github.com/seambus/seambus/internal/testlevel"
)

const insert = `INSERT INTO numbers VALUES ($1)`

// scene is one connection to a database with the table numbers.
type scene struct {
	*testing.T

	db     *sql.DB
	writes atomic.Int64 // each is a round trip
	silent atomic.Bool  // nothing reaches the server
}

type link struct {
	net.Conn

	scene *scene
}

func (l link) Write(p []byte) (int, error) {
	l.scene.writes.Add(1)
	if l.scene.silent.Load() {
		return len(p), nil
	}
	return l.Conn.Write(p)
}

func newScene(t *testing.T, d dialecttest.Database, mode pgx.QueryExecMode, wrapped bool) *scene {
	s := &scene{T: t}
	config, err := pgx.ParseConfig(d.DSN)
	s.must(err)
	config.DefaultQueryExecMode = mode
	config.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := new(net.Dialer).DialContext(ctx, network, address)
		return link{c, s}, err
	}
	connector := stdlib.GetConnector(*config, stdlib.OptionShouldPing(func(context.Context, stdlib.ShouldPingParams) bool { return false }))
	if wrapped {
		connector = pgxpipe.Wrap(connector, config)
	}
	s.db = sql.OpenDB(connector)
	s.db.SetMaxOpenConns(1)
	t.Cleanup(func() { _ = s.db.Close() })
	_, err = s.db.Exec(`CREATE TABLE numbers (n int PRIMARY KEY)`)
	s.must(err)
	s.must(s.inTx(0, exec(insert, 0))) // the connection knows the statement from now on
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
	tx, err := dbpool.NewPool(s.db, of, patience).Begin(s.Context(), sql.LevelDefault)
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

func (s *scene) prepareByName(name, text string) {
	c, err := s.db.Conn(s.Context())
	s.must(err)
	defer c.Close()
	s.must(c.Raw(func(raw any) error {
		_, err := raw.(interface{ Conn() *pgx.Conn }).Conn().Prepare(s.Context(), name, text)
		return err
	}))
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
		s := newScene(t, dialecttest.Postgres(t), mode, true)
		s.writes.Store(0)
		s.must(s.inTx(time.Hour, exec(insert, 1)))
		if n := s.writes.Load(); n != 2 {
			t.Errorf("%v: %d round trips, want one for the statement and one for COMMIT", mode, n)
		}
	}
}

func TestResultsAreThoseOfPgxAndNoErrorClosesTheConnection(t *testing.T) {
	t.Parallel()
	testlevel.Central(t)
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	firsts := []step{
		exec(insert, 1),
		exec(insert, 0),
		exec(insert, "not a number"),
		exec(insert, make(chan int)),
		exec(insert, 2, 3),
		exec(`INSERT INTO numbrs VALUES ($1)`, 4),
		exec(`INSERT INTO VALUES $1`, 5),
		exec(`INSERT INTO numbers VALUES (6); INSERT INTO numbers VALUES (7)`),
		exec(`INSERT INTO numbers VALUES (@n)`, pgx.NamedArgs{"n": 8}),
		exec(insert, pgx.QueryExecModeSimpleProtocol, 9),
		exec(`SET TRANSACTION READ ONLY`),
		exec(`ALTER TABLE numbers ADD note text`),
		exec(insert, 10),
		exec("by_name", 14),
		func(tx *sql.Tx) error { return tx.QueryRow(insert+` RETURNING n`, 11).Scan(new(int)) },
		func(tx *sql.Tx) error { _, err := tx.ExecContext(ended, insert, 12); return err },
		func(*sql.Tx) error { return nil },
	}
	for _, mode := range modes {
		var results [2][]string
		for side, wrapped := range []bool{false, true} {
			s := newScene(t, dialecttest.Postgres(t), mode, wrapped)
			session := s.value(`SELECT pg_backend_pid()`)
			s.prepareByName("by_name", insert)
			older, err := s.db.Prepare(insert + ` -- older`)
			s.must(err)
			defer older.Close()
			viaOlder := func(tx *sql.Tx) error { _, err := tx.Stmt(older).Exec(13); return err }
			for i, first := range append(slices.Clone(firsts), viaOlder) {
				rolledBack := s.inTx(time.Hour, first, exec(`SELECT 1/0`))
				err := s.inTx(time.Hour, first, exec(insert, 100+i))
				results[side] = append(results[side], fmt.Sprintf("%v\n%v\n%s", rolledBack, err, s.numbers()))
			}
			if now := s.value(`SELECT pg_backend_pid()`); now != session {
				t.Errorf("%v: the connection was closed", mode)
			}
		}
		for i, want := range results[0] {
			if got := results[1][i]; got != want {
				t.Errorf("%v, first statement %d: got\n%s\nwant\n%s", mode, i, got, want)
			}
		}
	}
}

func TestBeginHasADeadlineAndTheStatementHasNone(t *testing.T) {
	t.Parallel()
	testlevel.Central(t)
	d := dialecttest.Postgres(t)
	s := newScene(t, d, pgx.QueryExecModeCacheStatement, true)
	const patience = time.Second

	blocker, err := d.Open(t).Begin()
	s.must(err)
	s.must(exec(insert, 1)(blocker))
	go func() {
		await.Work(2 * patience)
		_ = blocker.Rollback()
	}()
	s.must(s.inTx(patience, exec(insert, 1)))

	s.silent.Store(true)
	err = s.inTx(patience, exec(insert, 2), func(tx *sql.Tx) error {
		s.silent.Store(false)
		return exec(insert, 3)(tx)
	})
	if got := s.numbers(); !errors.Is(err, dialect.ErrNoAnswer) || got != "0 1" {
		t.Errorf("got %v and the numbers %s, want no answer and 0 1", err, got)
	}
}

func TestTransactionsWorkBehindPgBouncer(t *testing.T) {
	t.Parallel()
	_, pooled := dialecttest.PgBouncer(t)
	s := newScene(t, pooled, pgx.QueryExecModeExec, true)
	failed := s.inTx(time.Hour, exec(insert, 1), exec(insert, 0))
	s.must(s.inTx(time.Hour, exec(insert, 2)))
	if got := s.numbers(); failed == nil || got != "0 2" {
		t.Errorf("got %v and the numbers %s, want an error and 0 2", failed, got)
	}
}
