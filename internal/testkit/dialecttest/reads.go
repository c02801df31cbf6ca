package dialecttest

import (
	"database/sql"
	"fmt"
	"slices"
	"testing"

	"modernc.org/sqlite"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

// Numbers returns a table for a FROM clause. Its column n has the numbers from 0 to count-1, at most 10,000.
func Numbers(count int) string {
	const digits = `(SELECT 0 AS d UNION ALL SELECT 1 UNION ALL SELECT 2 UNION ALL SELECT 3 UNION ALL SELECT 4
UNION ALL SELECT 5 UNION ALL SELECT 6 UNION ALL SELECT 7 UNION ALL SELECT 8 UNION ALL SELECT 9)`
	return fmt.Sprintf(`(SELECT n FROM (SELECT a.d + 10 * b.d + 100 * c.d + 1000 * e.d AS n FROM %[1]s a, %[1]s b, %[1]s c, %[1]s e) every
WHERE n < %[2]d ORDER BY n LIMIT %[2]d) numbers`, digits, count)
}

// Exec runs a statement in the notation of [dialect.Statement].
func (d Database) Exec(tb testing.TB, db *sql.DB, text string, args ...any) {
	tb.Helper()
	of, err := dialect.Named(string(d.Name))
	check(tb, err)
	s := of.Statement(text)
	_, err = db.ExecContext(tb.Context(), s.Text, s.Args(args...)...)
	check(tb, err)
}

// Analyze updates the statistics of all tables, as a server does by itself. SQLite has none by default.
func (d Database) Analyze(tb testing.TB, db *sql.DB) {
	tb.Helper()
	if d.Name == dialect.SQLite {
		return
	}
	for _, table := range Tables(tb, db) {
		d.Exec(tb, db, `ANALYZE {mysql TABLE} `+table)
	}
}

// Reads returns how much the database reads while fn runs: rows on a server, and pages on SQLite. The
// counts belong to a session, so db must be limited to one connection.
func (d Database) Reads(tb testing.TB, db *sql.DB, fn func()) int64 {
	tb.Helper()
	if db.Stats().MaxOpenConnections != 1 {
		tb.Fatal("Reads needs a pool of one connection")
	}
	before := d.readSoFar(tb, db)
	fn()
	read := d.readSoFar(tb, db) - before
	if read < 0 {
		tb.Fatal("the connection was replaced, so its count is lost")
	}
	return read
}

// WantFewReads fails the test if a call of a periodic task makes more than most [Database.Reads]. It calls
// the task eight times, because PostgreSQL may change the plan of a statement after five calls.
func (d Database) WantFewReads(tb testing.TB, db *sql.DB, name string, most int64, task func() error) {
	tb.Helper()
	var highest int64
	for range 8 {
		highest = max(highest, d.Reads(tb, db, func() { check(tb, task()) }))
	}
	if highest > most {
		tb.Errorf("%s: %d reads, want at most %d", name, highest, most)
	}
}

// Cost is what a database reads for one call of a task.
type Cost struct {
	Reads int64 // see [Database.Reads]
	// Blocks is set on PostgreSQL, whose Reads lack the entries that it skips in an index.
	Blocks int64
}

// CostOf calls task eight times. PostgreSQL may change the plan of a statement after five calls, so CostOf
// returns the higher cost of both plans. Of each plan the cheapest call counts, because the first call
// also reads the schema, and a vacuum may add blocks. db must be limited to one connection.
func (d Database) CostOf(tb testing.TB, db *sql.DB, task func()) Cost {
	tb.Helper()
	d.vacuum(tb, db)
	var reads, blocks [8]int64
	for i := range reads {
		blocks[i] = d.Blocks(tb, db, func() { reads[i] = d.Reads(tb, db, task) })
	}
	ofBothPlans := func(calls [8]int64) int64 { return max(slices.Min(calls[:5]), slices.Min(calls[5:])) }
	return Cost{ofBothPlans(reads), ofBothPlans(blocks)}
}

// WantNoGrowth reports the cost of a task on small and on large tables. It fails the benchmark if the cost has
// grown by more than half and 100, which allows for deeper indexes. It judges only in make soak, because
// smaller tables do not fill a page, and do not reach the limits of the counts. Call it after b.Loop.
func WantNoGrowth(b *testing.B, small, large Cost) {
	b.Helper()
	compare := func(unit string, small, large int64) {
		b.ReportMetric(float64(small), unit+"/small")
		b.ReportMetric(float64(large), unit+"/large")
		if most := small*3/2 + 100; testlevel.Soaking() && large > most {
			b.Errorf("%d %s in the small tables and %d in the large ones, want at most %d", small, unit, large, most)
		}
	}
	compare("reads", small.Reads, large.Reads)
	if large.Blocks > 0 {
		compare("blocks", small.Blocks, large.Blocks)
	}
}

// vacuum runs until PostgreSQL has marked the pages of all large tables as visible, because plans and blocks
// depend on that. One run is not enough while another test has an older transaction.
func (d Database) vacuum(tb testing.TB, db *sql.DB) {
	tb.Helper()
	const unmarked = `SELECT string_agg(relname, ', ') FROM pg_class
WHERE relnamespace = CAST(current_schema() AS regnamespace) AND relkind = 'r' AND relallvisible < relpages * 0.99 - 1`
	if d.Name != dialect.Postgres {
		return
	}
	await.That(tb, "the vacuum has marked all pages", func() bool {
		var tables sql.NullString
		check(tb, db.QueryRowContext(tb.Context(), unmarked).Scan(&tables))
		if tables.Valid {
			d.Exec(tb, db, `VACUUM `+tables.String)
		}
		return !tables.Valid
	})
}

// Blocks returns how many blocks PostgreSQL uses while fn runs, and zero on other databases. db must be
// limited to one connection.
func (d Database) Blocks(tb testing.TB, db *sql.DB, fn func()) int64 {
	tb.Helper()
	before := d.blocksSoFar(tb, db)
	fn()
	return d.blocksSoFar(tb, db) - before
}

func (d Database) blocksSoFar(tb testing.TB, db *sql.DB) (sum int64) {
	tb.Helper()
	if d.Name == dialect.Postgres {
		d.Exec(tb, db, `SELECT pg_stat_force_next_flush()`)
		const text = `SELECT sum(pg_stat_get_blocks_fetched(oid)) FROM pg_class WHERE relnamespace = CAST(current_schema() AS regnamespace)`
		check(tb, db.QueryRowContext(tb.Context(), text).Scan(&sum))
	}
	return sum
}

func (d Database) readSoFar(tb testing.TB, db *sql.DB) (sum int64) {
	tb.Helper()
	text := `SHOW SESSION STATUS WHERE Variable_name LIKE 'Handler_read%' OR Variable_name = 'Handler_icp_attempts'`
	switch d.Name {
	case dialect.SQLite:
		return pagesRead(tb, db)
	case dialect.Postgres:
		d.Exec(tb, db, `SELECT pg_stat_force_next_flush()`)
		text = `SELECT relname, pg_stat_get_tuples_returned(oid) FROM pg_class WHERE relnamespace = CAST(current_schema() AS regnamespace)`
	case dialect.MySQL:
	}
	rows, err := db.QueryContext(tb.Context(), text)
	check(tb, err)
	defer func() { check(tb, rows.Close()) }()
	for rows.Next() {
		var name string
		var n int64
		check(tb, rows.Scan(&name, &n))
		sum += n
	}
	check(tb, rows.Err())
	return sum
}

func pagesRead(tb testing.TB, db *sql.DB) (sum int64) {
	tb.Helper()
	c, err := db.Conn(tb.Context())
	check(tb, err)
	defer func() { check(tb, c.Close()) }()
	check(tb, c.Raw(func(raw any) error {
		for _, op := range []sqlite.DBStatusOp{sqlite.DBStatusCacheHit, sqlite.DBStatusCacheMiss} {
			n, _, err := raw.(sqlite.DBStatus).Status(op, false)
			if err != nil {
				return err
			}
			sum += int64(n)
		}
		return nil
	}))
	return sum
}

// WantKeptPlans calls task twelve times, and fails the test if PostgreSQL still plans one of its statements
// in the last four calls. Plans belong to a session, so db must be limited to one connection. Each new schema
// discards all plans of its database, so db must come from [PostgresAlone].
func WantKeptPlans(tb testing.TB, db *sql.DB, task func()) {
	tb.Helper()
	for range 8 { // the first five calls are always planned
		task()
	}
	var before string
	check(tb, db.QueryRowContext(tb.Context(), `SELECT json_object_agg(name, custom_plans) FROM pg_prepared_statements`).Scan(&before))
	for range 4 {
		task()
	}
	var planned sql.NullString
	check(tb, db.QueryRowContext(tb.Context(), `SELECT string_agg(statement, e'\n\n') FROM pg_prepared_statements
WHERE custom_plans > greatest(5, CAST(CAST($1 AS json) ->> name AS bigint))`, before).Scan(&planned))
	if planned.Valid {
		tb.Errorf("PostgreSQL plans these statements at each call:\n%s", planned.String)
	}
}

// KeepSnapshot keeps a snapshot of PostgreSQL open until the end of the test, as a backup does.
func KeepSnapshot(tb testing.TB, db *sql.DB) {
	tb.Helper()
	tx, err := db.BeginTx(tb.Context(), &sql.TxOptions{Isolation: sql.LevelRepeatableRead, ReadOnly: true})
	check(tb, err)
	tb.Cleanup(func() { _ = tx.Rollback() })
	_, err = tx.ExecContext(tb.Context(), `SELECT 1`)
	check(tb, err)
}
