package outbox_test

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/seambus/seambus/internal/db/hint"
	"github.com/seambus/seambus/internal/db/pgxpipe"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/outbox/pgxoutbox"
)

// postgresSteps are the parts of a random transaction; see [sessionSteps]. A prefix selects how a
// statement is sent: as a simple query (S), with arguments (X), as a query (Q), or prepared (P).
var postgresSteps = [][]string{
	{`S INSERT INTO orders (n) VALUES (#); UPDATE orders SET n = n + 1`},
	{`X INSERT INTO orders (n) VALUES ($1 + #)`, `Q SELECT currval('orders_id_seq') = lastval()`},
	{`P INSERT INTO orders (n) VALUES ($1 + #) RETURNING n`},
	{`Q SELECT n FROM orders WHERE n > # ORDER BY id`},
	{`Q SELECT count(*) + $1 FROM seambus_outbox`},
	{`P SELECT count(*) + $1 FROM seambus_outbox`},
	{`X INSERT INTO deferred VALUES ($1 + #)`},
	{`S SET CONSTRAINTS ALL IMMEDIATE`},
	{`S SET LOCAL application_name = 'name#'`, `Q SHOW application_name`},
	{`S DO 'BEGIN RAISE NOTICE ''%'', repeat(''x'', 9000); END'`},
	{`X UPDATE orders SET n = n + $1 WHERE length('` + strings.Repeat("x", 70_000) + `') > 0`},
	{`S SAVEPOINT c`, `Q SELECT unknown FROM orders`, `S ROLLBACK TO c`},
	{`S SAVEPOINT c`, `X UPDATE things SET n = 1 / ($1 - 1)`, `S ROLLBACK TO c`},
	{`S SAVEPOINT a`, `X DELETE FROM orders WHERE n > $1 + #`, `S ROLLBACK TO a`},
	{`S SAVEPOINT b`, `S RELEASE b`},
}

// Each script runs twice: on a pool that sends each statement immediately, and on one that defers BEGIN
// and the events. Set SEAMBUS_SEED to repeat a run.
func TestOnPostgresDeferringIsInvisibleInTheSession(t *testing.T) {
	t.Parallel()
	seed, err := strconv.ParseUint(cmp.Or(os.Getenv("SEAMBUS_SEED"), fmt.Sprint(rand.Uint64())), 10, 64)
	check(t, err)
	t.Log("seed", seed)
	rng, d := rand.New(rand.NewPCG(seed, 0)), dialecttest.Postgres(t)
	db, _, _ := withThing(t, d)
	run(t, db, `CREATE TABLE orders (id serial, n int)`, `CREATE TABLE deferred (n int UNIQUE INITIALLY DEFERRED)`,
		`ALTER SEQUENCE orders_id_seq RESTART 1000000`) // a script compares it with lastval, so it must never equal the outbox's sequence
	for _, mode := range []pgx.QueryExecMode{pgx.QueryExecModeCacheStatement, pgx.QueryExecModeExec, pgx.QueryExecModeDescribeExec} {
		plain, piped := newPostgresSession(t, d, mode, false), newPostgresSession(t, d, mode, true)
		for range 8 {
			script := randomScript(rng, postgresSteps, rng.IntN(8))
			if rng.IntN(2) == 0 {
				script = append(script, recordStep)
			}
			if got, want := piped.play(script), plain.play(script); !slices.Equal(got, want) {
				t.Fatalf("%v: script %.80q\ndeferred:  %.200q\nimmediate: %.200q", mode, script, got, want)
			}
		}
	}
}

// postgresSession is an outbox on a pool of one connection.
type postgresSession struct {
	*testing.T

	db         *sql.DB
	box        *outbox.Outbox
	roundTrips atomic.Int64
}

type countingConn struct {
	net.Conn

	writes *atomic.Int64
}

func (c countingConn) Write(p []byte) (int, error) {
	c.writes.Add(1)
	return c.Conn.Write(p)
}

func newPostgresSession(t *testing.T, d dialecttest.Database, mode pgx.QueryExecMode, piped bool) *postgresSession {
	t.Helper()
	s := &postgresSession{T: t}
	config, err := pgx.ParseConfig(d.DSN)
	check(t, err)
	config.DefaultQueryExecMode = mode
	config.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := new(net.Dialer).DialContext(ctx, network, address)
		return countingConn{c, &s.roundTrips}, err
	}
	if piped {
		check(t, pgxpipe.Enable(t.Context(), config))
	}
	s.db = stdlib.OpenDB(*config, stdlib.OptionShouldPing(func(context.Context, stdlib.ShouldPingParams) bool { return false }))
	t.Cleanup(func() { _ = s.db.Close() })
	s.db.SetMaxOpenConns(1)
	hint.TurnOff(s.db)
	s.box = newBox(t, s.db, newFake())
	return s
}

const eventNumbers = `SELECT CAST(convert_from(payload, 'UTF8') AS json) ->> 'n' FROM seambus_outbox ORDER BY seq`

// play runs a script in InTx, and returns everything that the application can observe.
func (s *postgresSession) play(script []string) (seen []string) {
	run(s.T, s.db, `DELETE FROM orders; DELETE FROM deferred; DELETE FROM seambus_outbox`)
	prepared := make(map[string]*sql.Stmt) // outside the transaction, as sqlc does
	for _, step := range script {
		if text, ok := strings.CutPrefix(step, "P "); ok && prepared[text] == nil {
			stmt, err := s.db.Prepare(text)
			check(s.T, err)
			defer stmt.Close()
			prepared[text] = stmt
		}
	}
	err := s.box.InTx(s.Context(), func(tx *sql.Tx) error {
		for n, step := range script {
			seen = append(seen, s.step(tx, step, n, prepared))
		}
		return nil
	})
	return append(seen, sqlState(err), observe(s.T, s.db, `SELECT n FROM orders ORDER BY id`), observe(s.T, s.db, eventNumbers))
}

func (s *postgresSession) step(tx *sql.Tx, step string, n int, prepared map[string]*sql.Stmt) string {
	way, text, _ := strings.Cut(step, " ")
	args := slices.Repeat([]any{1}, strings.Count(text, "$1"))
	var value string
	switch way {
	case recordStep:
		return sqlState(s.box.Record(s.Context(), tx, notes, note{Key: "a", N: n}))
	case "Q":
		return sqlState(tx.QueryRow(text, args...).Scan(&value)) + value
	case "P":
		return sqlState(tx.Stmt(prepared[text]).QueryRow(args...).Scan(&value)) + value
	}
	result, err := tx.Exec(text, args...)
	if err != nil {
		return sqlState(err)
	}
	return fmt.Sprint(result.RowsAffected())
}

func sqlState(err error) string {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		return e.Code
	}
	return fmt.Sprint(err)
}

func TestOnPostgresInTxNeedsTwoRoundTrips(t *testing.T) {
	t.Parallel()
	direct, pooled := dialecttest.PgBouncer(t)
	db, _, _ := withThing(t, direct)
	for mode, d := range map[pgx.QueryExecMode]dialecttest.Database{pgx.QueryExecModeCacheStatement: direct, pgx.QueryExecModeExec: pooled} {
		s := newPostgresSession(t, d, mode, true)
		for _, script := range [][]string{{`X UPDATE things SET n = $1`, recordStep}, {recordStep, `Q SELECT n FROM things`, recordStep, recordStep}} {
			var roundTrips int64
			for range 2 { // the first prepares the statements
				run(t, db, `DELETE FROM seambus_outbox`)
				check(t, s.box.InTx(t.Context(), func(tx *sql.Tx) error {
					s.roundTrips.Store(0)
					for n, step := range script {
						s.step(tx, step, n, nil)
					}
					roundTrips = s.roundTrips.Load()
					return nil
				}))
			}
			// Only the events after the last statement skip the trigger.
			if n := count(t, db, `at_commit`); roundTrips != 1 || n != len(script)/2 {
				t.Errorf("%v, %q: %d round trips before COMMIT, and %d events were sent with it", mode, script, roundTrips, n)
			}
		}
	}
}

func TestOnPostgresDeferredEventsUseBoundedMemory(t *testing.T) {
	t.Parallel()
	db, box, _ := withThing(t, dialecttest.Postgres(t).WithPipeline())
	const events, keySize = 1000, 200
	check(t, box.InTx(t.Context(), func(tx *sql.Tx) error {
		for range events {
			check(t, box.Record(t.Context(), tx, notes, note{Key: strings.Repeat("k", keySize)}))
		}
		return nil
	}))
	if all, last := count(t, db, `true`), count(t, db, `at_commit`); all != events || last*2*keySize > 64<<10 {
		t.Errorf("%d of %d events stayed in memory until COMMIT", last, all)
	}
}

func TestOnPostgresAChangeNeverCommitsWithoutItsDeferredEvent(t *testing.T) {
	t.Parallel()
	db, box, _ := withThing(t, dialecttest.Postgres(t).WithPipeline())
	run(t, db, `ALTER TABLE seambus_outbox ADD CHECK (partition_key <> 'refused')`)
	for name, after := range map[string]func(*sql.Tx) error{
		"commit":           func(*sql.Tx) error { return nil },
		"statement":        func(tx *sql.Tx) error { _, err := tx.Exec(`UPDATE things SET n = $1`, 8); return err },
		"simple statement": func(tx *sql.Tx) error { _, err := tx.Exec(lockThing); return err },
		"query":            func(tx *sql.Tx) error { return tx.QueryRow(`SELECT 1`).Scan(new(int)) },
		"own commit":       func(tx *sql.Tx) error { return tx.Commit() },
		"COMMIT statement": func(tx *sql.Tx) error { _, err := tx.Exec(`COMMIT;`); return err },
	} {
		for _, ignored := range []bool{false, true} {
			var first error
			err := box.InTx(t.Context(), func(tx *sql.Tx) error {
				_, err := tx.Exec(`UPDATE things SET n = $1`, 7)
				check(t, errors.Join(err, box.Record(t.Context(), tx, notes, note{Key: "fine"}), box.Record(t.Context(), tx, notes, note{Key: "refused"})))
				if first = after(tx); ignored {
					return nil
				}
				return first
			})
			stored := observe(t, db, `SELECT n, (SELECT count(*) FROM seambus_outbox) FROM things`)
			if err == nil || sqlState(cmp.Or(first, err)) != "23514" || stored != "[0 0] <nil>" {
				t.Errorf("%s: the errors are %v and %v, and the row and the number of events %s", name, first, err, stored)
			}
		}
	}
}

// Each transaction records two events, and writes its number into a list while it has the lock. Its steps
// are Record (R), a row from an external producer (E), and the lock: by a statement (L), or by a deferred trigger (D).
func TestOnPostgresEventsThatAreSentWithCommitKeepTheCommitOrder(t *testing.T) {
	t.Parallel()
	d := dialecttest.Postgres(t).WithPipeline()
	db, box, _ := withThing(t, d)
	config, err := pgxpool.ParseConfig(d.DSN)
	check(t, err)
	config.BeforeConnect = pgxpipe.Enable
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	check(t, err)
	t.Cleanup(pool.Close)
	run(t, db, `CREATE TABLE commits (place serial, n integer)`, `CREATE TABLE late (n integer)`,
		`CREATE FUNCTION lock_thing(n integer) RETURNS void LANGUAGE sql AS 'UPDATE things SET n = things.n + 1; INSERT INTO commits (n) VALUES ($1)'`,
		`CREATE FUNCTION lock_late() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM lock_thing(NEW.n); RETURN NULL; END'`,
		`CREATE CONSTRAINT TRIGGER late AFTER INSERT ON late INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION lock_late()`)
	steps := func(way string, n int, tx outbox.Execer, exec func(string, ...any) error) (err error) {
		next := n
		for _, step := range way {
			switch step {
			case 'L':
				err = errors.Join(err, exec(`SELECT lock_thing($1)`, n))
			case 'D':
				err = errors.Join(err, exec(`INSERT INTO late VALUES ($1)`, n))
			case 'E':
				err, next = errors.Join(err, exec(fmt.Sprintf(foreignNote, "a", next))), next+1
			case 'R':
				err, next = errors.Join(err, box.Record(t.Context(), tx, notes, note{Key: "a", N: next})), next+1
			}
		}
		return err
	}
	transact := func(way string, n int) error {
		if way, batch := strings.CutPrefix(way, "batch "); batch {
			var b pgx.Batch
			err := steps(way, n, pgxoutbox.Batch(&b), func(text string, args ...any) error { b.Queue(text, args...); return nil })
			return errors.Join(err, pgxoutbox.Send(t.Context(), box, pool, &b))
		}
		return box.InTx(t.Context(), func(tx *sql.Tx) error {
			return steps(way, n, tx, func(text string, args ...any) error { _, err := tx.Exec(text, args...); return err })
		})
	}
	const each = 12
	var wg sync.WaitGroup
	for w, way := range []string{"LRR", "RRL", "RLR", "ELR", "DRR", "batch LRR", "batch RLR"} {
		wg.Go(func() {
			for i := range each {
				if err := transact(way, 2*(w*each+i)); err != nil {
					t.Error(way, err)
				}
			}
		})
	}
	wg.Wait()
	if got, want := observe(t, db, eventNumbers), observe(t, db, `SELECT n, n + 1 FROM commits ORDER BY place`); got != want {
		t.Errorf("stored    %v\ncommitted %v", got, want)
	}
	if n := count(t, db, `at_commit`); n != 8*each {
		t.Errorf("%d events were sent with COMMIT, want %d", n, 8*each)
	}
}
