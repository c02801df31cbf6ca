package bus_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/pgxbus"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/transport/memory"
)

// failure is a statement that fails. On SQLite, a text that begins with "!" is the driver's error for a
// result code that no statement can cause.
type failure struct {
	statement string
	own       bool // it is the statement's fault
}

func raising(own bool, format, codes string) (all []failure) {
	for code := range strings.SplitSeq(codes, ",") {
		first, second, _ := strings.Cut(strings.TrimSpace(code), " ")
		all = append(all, failure{fmt.Sprintf(format, first, second), own})
	}
	return all
}

const (
	raiseOnPostgres = `DO $$ BEGIN RAISE USING ERRCODE = '%s', MESSAGE = 'test: %s'; END $$`
	signalOnMySQL   = `SIGNAL SQLSTATE '%[2]s' SET MYSQL_ERRNO = %[1]s, MESSAGE_TEXT = 'test'`

	// MariaDB reads its time limit from the first comment, and MySQL from the second.
	timeoutOnMySQL = `/*M! SET STATEMENT max_statement_time = 0.001 FOR */ SELECT /*+ MAX_EXECUTION_TIME(1) */ count(*)
		FROM information_schema.collations WHERE SLEEP(1) = 1`
)

func failuresOf(name dialect.Name) []failure {
	switch name {
	case dialect.Postgres:
		return append(append(
			raising(false, raiseOnPostgres, `08000, 08006, 08007, 08P01, 0A000 cached plan must not change result type, 2200H, 25006, 25P03, 25P04, 26000,
				28000, 3D000, 40000, 40001, 40003, 40P01, 42501, 42P01, 42P05, 53000, 53100, 53200, 53300, 53400, 54000 to avoid wraparound data loss,
				55000, 55006, 55P03, 57000, 57014, 57P01, 57P02, 57P03, 58000, 58030, 58P01, 72000, F0000, HV00N, XX000, XX001, XX002`),
			raising(true, raiseOnPostgres, `0A000, 21000, 22001, 22P02, 23502, 23503, 23505, 23514, 25P02, 40002, 42601, 42703, 44000, 54000, P0001`)...),
			failure{`DO $$ BEGIN PERFORM pg_cancel_backend(pg_backend_pid()); PERFORM pg_sleep(60); END $$`, false},
			failure{`SELECT pg_terminate_backend(pg_backend_pid()), pg_sleep(60)`, false},
			failure{`INSERT INTO deferred VALUES (1), (1)`, true}) // the commit fails
	case dialect.MySQL:
		return append(append(
			raising(false, signalOnMySQL, `1020 HY000, 1021 HY000, 1030 HY000, 1034 HY000, 1037 HY001, 1038 HY001, 1041 HY000, 1047 08S01, 1053 08S01,
				1114 HY000, 1142 42000, 1146 42S02, 1180 HY000, 1194 HY000, 1197 HY000, 1205 HY000, 1206 HY000, 1213 40001, 1226 42000, 1290 HY000,
				1317 70100, 1412 HY000, 1461 42000, 1534 HY000, 1598 HY000, 1614 XA102, 1615 HY000, 1637 HY000, 1712 HY000, 1792 25006, 1877 HY000,
				1927 70100, 1932 42S02, 3024 HY000`),
			raising(true, signalOnMySQL, `1048 23000, 1054 42S22, 1062 23000, 1064 42000, 1242 21000, 1264 22003, 1267 HY000, 1364 HY000, 1366 HY000,
				1406 22001, 1452 23000, 1526 HY000, 1644 45000, 1644 HY000, 3819 HY000, 4025 23000`)...),
			failure{timeoutOnMySQL, false},
			failure{`KILL CONNECTION_ID()`, false},
			failure{`ROLLBACK`, false}) // as after a deadlock whose error the step has dropped
	case dialect.SQLite:
		return append(
			raising(false, `!%s %s`, `access permission denied (3), query aborted (4), abort due to ROLLBACK (516), database is locked (5) (SQLITE_BUSY),
				database table is locked (6), out of memory (7), attempt to write a readonly database (8), interrupted (9), disk I/O error (778),
				database disk image is malformed (11), database or disk is full (13), unable to open database file (14), locking protocol (15),
				database schema has changed (17), authorization denied (23), file is not a database (26)`),
			failure{`SELECT * FROM missing`, false}, failure{`ROLLBACK`, false},
			failure{`SELEC`, true}, failure{`INSERT INTO deferred VALUES (1), (1)`, true}, failure{`SELECT zeroblob(3000000000)`, true},
			failure{`!the model is out of memory`, true})
	}
	return nil
}

// failingSteps is a handler whose second step fails once for each event, with the failure of its number.
type failingSteps struct {
	failures []failure

	mu           sync.Mutex
	calls, steps map[int64]int
}

func (s *failingSteps) count(of map[int64]int, e placed, add int) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	of[e.OrderID] += add
	return of[e.OrderID]
}

func (s *failingSteps) statement(e placed) string {
	if s.count(s.steps, e, 1) > 1 {
		return `SELECT 1`
	}
	return s.failures[e.OrderID].statement
}

// lazyStatement gets its text each time that it is sent.
type lazyStatement func() string

func (text lazyStatement) RewriteQuery(context.Context, *pgx.Conn, string, []any) (string, []any, error) {
	return text(), nil, nil
}

func (s *failingSteps) handler(kind string) bus.SubscribeOption {
	if kind == "Writes" {
		return pgxbus.Writes(func(_ context.Context, e placed, q *pgx.Batch) error {
			s.count(s.calls, e, 1)
			q.Queue(`SELECT 1`, lazyStatement(func() string { return s.statement(e) }))
			return nil
		})
	}
	return bus.Call(func(_ context.Context, e placed) (int, error) { return s.count(s.calls, e, 1), nil },
		func(ctx context.Context, e placed, _ int) error {
			statement := s.statement(e)
			if text, ok := strings.CutPrefix(statement, "!"); ok {
				return errors.New(text)
			}
			_, err := inbox.Tx(ctx).ExecContext(ctx, statement)
			if err != nil && kind == "Call that does not wrap" {
				return errors.New("store the label: " + err.Error())
			}
			return err
		})
}

func TestOnlyAStatementsOwnFaultRepeatsTheCallOnEachDatabase(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db, kinds := d.Migrated(t, dialect.SetInbox), []string{"Call", "Call that does not wrap"}
		if d.Name == dialect.Postgres {
			kinds = append(kinds, "Writes")
			mustExec(t, db, `CREATE TABLE deferred (n int UNIQUE DEFERRABLE INITIALLY DEFERRED)`)
		} else {
			mustExec(t, db, `CREATE TABLE deferred (n int UNIQUE)`)
		}
		for n, kind := range kinds {
			t.Run(kind, func(t *testing.T) { failEachOnce(t, db, fmt.Sprint("labels", n), kind, failuresOf(d.Name)) })
		}
	})
}

func failEachOnce(t *testing.T, db *sql.DB, group, kind string, failures []failure) {
	t.Helper()
	in, err := inbox.New(db)
	if err != nil {
		t.Fatal(err)
	}
	s := &failingSteps{failures: failures, calls: make(map[int64]int), steps: make(map[int64]int)}
	f := &flow{db: db, in: in, tr: newMemory(t), topic: orders()}
	b := newBus(t, f.tr, bus.WithInbox(in), bus.WithRetry(middleware.RetryPolicy{InitialDelay: time.Millisecond, MaxDelay: time.Millisecond}))
	bus.Subscribe(b, f.topic, group, s.handler(kind), bus.Ignore[delivered]())
	r := start(t, b)
	for n, failure := range failures {
		e, want := placedEvent(int64(n), 1), 1
		if failure.own {
			want = 2
		}
		r.send(t, f, e)
		await.That(t, "the second step runs again after "+failure.statement, func() bool { return s.count(s.steps, e, 0) > 1 })
		if got := s.count(s.calls, e, 0); got != want {
			t.Errorf("%s: %d calls, want %d", failure.statement, got, want)
		}
	}
	r.mustStop(t)
}

// For wrongJSON MariaDB returns a general state. MySQL blames the value, so no result is kept there.
const wrongJSON = `INSERT INTO answers (doc) VALUES (JSON_MERGE_PATCH('{}', '<html>'))`

// lastingFailures has statements that fail each time. A wrong result may be the cause of those that are own.
var lastingFailures = map[dialect.Name][]failure{
	dialect.Postgres: append(
		raising(true, raiseOnPostgres, `XX000 as PostGIS does for a wrong geometry, 42501 as for the policy of a row, 08P01, 55999, 53999`),
		raising(false, raiseOnPostgres, `55P03, 57014, 53300, 57P03`)...),
	dialect.MySQL: append(raising(false, signalOnMySQL, `1205 HY000, 1969 70100, 1047 08S01`),
		failure{`INSERT INTO answers (day) VALUES (STR_TO_DATE('n/a', '%d.%m.%Y'))`, true},
		failure{wrongJSON, true},
		failure{`SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = 9999`, true}),
	dialect.SQLite: {{`SELECT * FROM missing`, true}, {`!out of memory (7)`, true}, {`!database is locked`, false}},
}

func TestErrorThatAResultMayCauseKeepsItForOneMoreAttemptOnEachDatabase(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetInbox)
		mustExec(t, db, `CREATE TABLE answers (day date, doc json)`)
		_, err := db.Exec(wrongJSON)
		blamesJSON := strings.HasPrefix(fmt.Sprint(err), "Error 3141 (22032)")
		// The last attempt gets a new result too, so that no limit of attempts leaves an event with only one.
		for _, ofOwn := range [][]int{{1, 2}, {1, 1, 2, 2, 3, 4}} {
			for n, failure := range lastingFailures[d.Name] {
				want := ofOwn
				if !failure.own {
					want = slices.Repeat([]int{1}, len(ofOwn))
				} else if failure.statement == wrongJSON && blamesJSON {
					want = []int{1, 2, 3, 4, 5, 6}[:len(ofOwn)]
				}
				if got := resultsOfAllAttempts(t, db, fmt.Sprint("labels", n, "of", len(want)), len(want), failure); !slices.Equal(got, want) {
					t.Errorf("%s: the attempts had the results of the calls %v, want %v", failure.statement, got, want)
				}
			}
		}
	})
}

// resultsOfAllAttempts lets each second step of one event fail. Its error is not wrapped, so only the text tells its kind.
func resultsOfAllAttempts(t *testing.T, db *sql.DB, group string, attempts int, fail failure) []int {
	t.Helper()
	in, err := inbox.New(db)
	if err != nil {
		t.Fatal(err)
	}
	calls, used := 0, make(chan int, 2*attempts)
	f := &flow{db: db, in: in, tr: newMemory(t, memory.WithLease(time.Hour)), topic: orders()}
	b := newBus(t, f.tr, bus.WithInbox(in),
		bus.WithRetry(middleware.RetryPolicy{MaxAttempts: attempts, InitialDelay: time.Millisecond, MaxDelay: time.Millisecond}))
	bus.Subscribe(b, f.topic, group, bus.Call(func(context.Context, placed) (int, error) { calls++; return calls, nil },
		func(ctx context.Context, _ placed, call int) error {
			defer func() { used <- call }()
			if text, ok := strings.CutPrefix(fail.statement, "!"); ok {
				return errors.New(text)
			}
			_, err := inbox.Tx(ctx).ExecContext(ctx, fail.statement)
			return errors.New(err.Error())
		}), bus.Ignore[delivered]())
	r := start(t, b)
	defer r.mustStop(t)
	r.send(t, f, placedEvent(1, 1))
	results := make([]int, attempts)
	for i := range results {
		results[i] = await.Receive(t, "the second step runs", used)
	}
	return results
}
