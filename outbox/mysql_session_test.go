package outbox_test

import (
	"cmp"
	"context"
	"database/sql"
	"database/sql/driver"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/go-sql-driver/mysql"

	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
)

// sessionSteps are the parts of a random transaction. Each # is replaced by a random digit.
var sessionSteps = [][]string{
	{`INSERT INTO orders (n) VALUES (#)`},
	{`INSERT INTO orders (n) VALUES (#), (#), (#)`, `SELECT ROW_COUNT(), LAST_INSERT_ID()`},
	{`SELECT LAST_INSERT_ID()`},
	{`SELECT ROW_COUNT()`},
	{`UPDATE orders SET n = n + 1 WHERE n > #`, `CALL note(ROW_COUNT())`},
	{`UPDATE orders SET n = n + 1`, `CALL note(ROW_COUNT() + ?)`},
	{`CALL note(LAST_INSERT_ID())`, `SELECT ROW_COUNT()`},
	{`CALL note_id()`},
	{`INSERT INTO seen VALUES (LAST_INSERT_ID()), (ROW_COUNT()); UPDATE orders SET n = #`},
	{`INSERT INTO seen VALUES (ROW_COUNT()); CALL note_id()`},
	{`SELECT SQL_CALC_FOUND_ROWS n FROM orders ORDER BY id LIMIT 1`, `CALL note(FOUND_ROWS())`},
	{`INSERT IGNORE INTO orders (n) VALUES ('x')`, `SHOW WARNINGS`},
	{`INSERT IGNORE INTO orders (n) VALUES ('x')`, `SET @w = @@warning_count; CALL note(@w)`},
	{`INSERT IGNORE INTO orders (n) VALUES ('x')`, `GET DIAGNOSTICS @n = NUMBER, @r = ROW_COUNT`, `SELECT @n, @r`},
	{`SELECT unknown FROM orders`, `SHOW ERRORS`},
	{`SELECT unknown FROM orders`, `SELECT ROW_COUNT()`},
	{`CALL warn()`, `SHOW WARNINGS`},
	{`SAVEPOINT a`}, {`SAVEPOINT b`}, {`savepoint A`},
	{`ROLLBACK TO a`}, {`ROLLBACK TO b`}, {`RELEASE SAVEPOINT a`}, {`RELEASE SAVEPOINT b`},
	{`CALL set_savepoint()`, `CALL note(#)`, `ROLLBACK TO hidden`},
}

// Each script runs three times: without Record, which gives the expected observations; with a plain INSERT in
// its place, which gives the expected events; and with Record. Set SEAMBUS_SEED to repeat a run.
func TestOnMySQLRecordIsInvisibleInTheSession(t *testing.T) {
	t.Parallel()
	seed, err := strconv.ParseUint(cmp.Or(os.Getenv("SEAMBUS_SEED"), fmt.Sprint(rand.Uint64())), 10, 64)
	check(t, err)
	t.Log("seed", seed)
	rng, d := rand.New(rand.NewPCG(seed, 0)), dialecttest.MySQL(t)
	db, box, _ := withThing(t, d)
	run(t, db, `CREATE TABLE orders (id int AUTO_INCREMENT PRIMARY KEY, n int)`, `CREATE TABLE seen (n bigint)`, `CREATE TABLE markers (n int PRIMARY KEY)`,
		`CREATE PROCEDURE note(v bigint) INSERT INTO seen VALUES (v)`, `CREATE PROCEDURE note_id() INSERT INTO seen VALUES (LAST_INSERT_ID())`,
		`CREATE PROCEDURE warn() INSERT IGNORE INTO seen VALUES ('x')`, `CREATE PROCEDURE set_savepoint() SAVEPOINT hidden`)
	for round := range 20 {
		conn := sessionOn(t, d, round%2 == 0)
		script := randomScript(rng, sessionSteps, 25)
		want := play(t, conn, script, func(*sql.Tx, int) {})
		play(t, conn, script, func(tx *sql.Tx, n int) { run(t, tx, fmt.Sprintf(`INSERT INTO markers VALUES (%d)`, n)) })
		wantEvents := observe(t, db, `SELECT n FROM markers ORDER BY n`)
		got := play(t, conn, script, func(tx *sql.Tx, n int) {
			check(t, box.Record(t.Context(), tx, notes, note{Key: "a", ID: fmt.Sprint(n)}))
		})
		events := observe(t, db, `SELECT event_id FROM seambus_outbox ORDER BY seq`)
		if !slices.Equal(got, want) || events != wantEvents {
			t.Fatalf("script:\n%s\n\nwith Record:\n%s\nevents %s\n\nwithout:\n%s\nevents %s",
				strings.Join(script, "\n"), strings.Join(got, "\n"), events, strings.Join(want, "\n"), wantEvents)
		}
		check(t, conn.Close())
	}
}

const recordStep = "Record"

func randomScript(rng *rand.Rand, steps [][]string, length int) (script []string) {
	for range length {
		step := steps[rng.IntN(len(steps))]
		for _, text := range step {
			if rng.IntN(3) == 0 {
				script = append(script, recordStep)
			}
			script = append(script, strings.ReplaceAll(text, "#", fmt.Sprint(rng.IntN(10))))
		}
		if strings.Contains(step[0], "set_savepoint") { // no later step returns to it
			script = append(script, `RELEASE SAVEPOINT hidden`)
		}
	}
	return script
}

func sessionOn(t *testing.T, d dialecttest.Database, interpolate bool) *sql.Conn {
	t.Helper()
	config, err := mysql.ParseDSN(d.DSN)
	check(t, err)
	config.MultiStatements, config.InterpolateParams = true, interpolate
	db, err := outbox.OpenMySQL(config.FormatDSN())
	check(t, err)
	t.Cleanup(func() { _ = db.Close() })
	conn, err := db.Conn(t.Context())
	check(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

// play runs a script in a transaction, and returns everything that the application can observe.
func play(t *testing.T, conn *sql.Conn, script []string, record func(tx *sql.Tx, n int)) (seen []string) {
	t.Helper()
	// Ids begin at the same number in each run, and differ from those of the outbox.
	run(t, conn, `DELETE FROM orders; DELETE FROM seen; DELETE FROM markers; DELETE FROM seambus_outbox; DO LAST_INSERT_ID(0)`)
	run(t, conn, `ALTER TABLE orders AUTO_INCREMENT = 100000`)
	tx, err := conn.BeginTx(t.Context(), nil)
	check(t, err)
	defer tx.Rollback()
	for n, text := range script {
		if text == recordStep {
			record(tx, n)
		} else {
			seen = append(seen, text+": "+observe(t, tx, text))
		}
	}
	seen = append(seen, fmt.Sprint("commit: ", tx.Commit()))
	return append(seen, observe(t, conn, `SELECT LAST_INSERT_ID(); SELECT * FROM orders; SELECT * FROM seen`))
}

// observe returns the rows or the error of a text. It passes 1 for a parameter.
func observe(t *testing.T, q interface {
	QueryContext(ctx context.Context, text string, args ...any) (*sql.Rows, error)
}, text string,
) string {
	t.Helper()
	rows, err := q.QueryContext(t.Context(), text, slices.Repeat([]any{1}, strings.Count(text, "?"))...)
	if err != nil {
		return err.Error()
	}
	defer rows.Close()
	var values []string
	for more := true; more; more = rows.NextResultSet() {
		for rows.Next() {
			columns, err := rows.Columns()
			check(t, err)
			row, into := make([]string, len(columns)), make([]any, len(columns))
			for i := range row {
				into[i] = &row[i]
			}
			check(t, rows.Scan(into...))
			values = append(values, row...)
		}
	}
	return fmt.Sprint(values, rows.Err())
}

func TestOnMySQLRecordAtKeepsTheLastInsertID(t *testing.T) {
	t.Parallel()
	db, box, _ := withThing(t, dialecttest.MySQL(t))
	tx := begin(t, db)
	run(t, tx, `DO LAST_INSERT_ID(41)`)
	check(t, box.RecordAt(t.Context(), tx, notes, inAnHour(), note{Key: "a"}, note{Key: "a", ID: "x"}))
	if got := observe(t, tx, `SELECT LAST_INSERT_ID()`); got != "[41] <nil>" {
		t.Errorf("LAST_INSERT_ID() is %s, want 41", got)
	}
	check(t, tx.Commit())
}

// proxySQL answers SET TRANSACTION itself, as ProxySQL does.
type proxySQL struct{ driver.Connector }

type driverConn interface {
	driver.Conn
	driver.ConnBeginTx
	driver.ConnPrepareContext
	driver.ExecerContext
	driver.QueryerContext
	driver.NamedValueChecker
	driver.Pinger
	driver.SessionResetter
	driver.Validator
}

type proxySQLConn struct{ driverConn }

func (p proxySQL) Connect(ctx context.Context) (driver.Conn, error) {
	c, err := p.Connector.Connect(ctx)
	if err != nil {
		return nil, err
	}
	return proxySQLConn{c.(driverConn)}, nil
}

func (c proxySQLConn) ExecContext(ctx context.Context, text string, args []driver.NamedValue) (driver.Result, error) {
	if strings.HasPrefix(text, "SET TRANSACTION") {
		return driver.ResultNoRows, nil
	}
	return c.driverConn.ExecContext(ctx, text, args)
}

func TestBehindProxySQLAFailedStatementIsNotARollback(t *testing.T) {
	t.Parallel()
	d := dialecttest.MySQL(t)
	db, box, _ := withThing(t, d)
	connector, err := mysql.MySQLDriver{}.OpenConnector(d.DSN)
	check(t, err)
	proxied := sql.OpenDB(outbox.WrapMySQL(proxySQL{connector}))
	defer proxied.Close()
	tx := begin(t, proxied)
	check(t, box.Record(t.Context(), tx, notes, note{Key: "a"}))
	observe(t, tx, `SELECT unknown FROM things`)
	if err := tx.Commit(); err != nil || count(t, db, "true") != 1 {
		t.Errorf("got %v and %d events, want one event", err, count(t, db, "true"))
	}
}
