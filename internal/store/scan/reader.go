package scan

import (
	"context"
	"database/sql"
	"encoding/json"
	"maps"
	"math/bits"
	"slices"
	"time"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/safetext/errtext"
)

const (
	// Page is the maximum number of events in one statement. From 1,000 values on, MariaDB would turn
	// a list into a join.
	Page = 512
	// patience limits one statement. The longest one reads a whole table.
	patience = dbpool.LongPatience
)

// Identity tells the events of a topic apart.
type Identity struct{ Source, ID string }

// Span is a part of a table: the numbers of its first and last row, and how many rows in it matter.
type Span struct{ First, Last, Rows int64 }

// Numbers is a set of the numbers of rows. Neighbours share an entry, so a million take less than 1 MiB.
type Numbers map[int64]uint64

// Add adds n to the set.
func (s Numbers) Add(n int64) { s[n>>6] |= 1 << (n & 63) }

// Has reports whether the set has n. Zero is not the number of a row.
func (s Numbers) Has(n int64) bool { return n != 0 && s[n>>6]&(1<<(n&63)) != 0 }

// Len returns the size of the set.
func (s Numbers) Len() (n int64) {
	for _, set := range s {
		n += int64(bits.OnesCount64(set))
	}
	return n
}

// EachPage calls fn for each [Page] of the numbers, in order. fn must not keep its argument.
func (s Numbers) EachPage(fn func(dialect.List) error) error {
	var page dialect.List
	for _, high := range slices.Sorted(maps.Keys(s)) {
		for set := s[high]; set != 0; set &= set - 1 {
			if len(page) == Page {
				if err := fn(page); err != nil {
					return err
				}
				page = page[:0]
			}
			page = append(page, high<<6|int64(bits.TrailingZeros64(set)))
		}
	}
	if page == nil {
		return nil
	}
	return fn(page)
}

// Reader runs the queries of a comparison. It cannot write. It converts times to this process's
// clock, so that times of different databases can be compared.
type Reader struct {
	run   *dbpool.Runner
	db    *sql.DB
	ahead time.Duration // of the database's clock
}

// OpenReader checks the version of a set of tables, and reads the clock of their database.
func OpenReader(ctx context.Context, db *sql.DB, set, prefix string) (*Reader, error) {
	run, err := open(ctx, db, set, prefix)
	if err != nil {
		return nil, err
	}
	r := &Reader{run: run, db: db}
	var now int64
	before := time.Now().UnixMicro()
	err = r.One(ctx, `SELECT `+dialect.NowMicros, nil, &now)
	// Only the difference that the round trip does not explain is one of the clocks.
	r.ahead = time.Duration(now-min(max(now, before), time.Now().UnixMicro())) * time.Microsecond
	return r, err
}

// Time converts a time of the database, in microseconds since 1970. Zero stays zero.
func (r *Reader) Time(micros int64) time.Time {
	if micros == 0 {
		return time.Time{}
	}
	return dialect.Time(micros).Add(-r.ahead)
}

// Micros is the inverse of [Reader.Time].
func (r *Reader) Micros(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.Add(r.ahead).UnixMicro()
}

// Each scans each row of a query into dest, and calls fn.
func (r *Reader) Each(ctx context.Context, text string, args, dest []any, fn func()) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	return r.run.Rows(ctx, r.db, func(rows *sql.Rows) error {
		err := rows.Scan(dest...)
		if err == nil {
			fn()
		}
		return err
	}, text, args...)
}

// One scans the only row of a query. An empty result leaves dest unchanged.
func (r *Reader) One(ctx context.Context, text string, args []any, dest ...any) error {
	return r.Each(ctx, text, args, dest, func() {})
}

// Numbers returns the result of a query for the numbers of rows.
func (r *Reader) Numbers(ctx context.Context, text string, args ...any) (Numbers, error) {
	all := make(Numbers)
	var n int64
	return all, r.Each(ctx, text, args, []any{&n}, func() { all.Add(n) })
}

// Database returns the database, and a runner for it that limits each statement.
func (r *Reader) Database() (*dbpool.Runner, *sql.DB) { return r.run.Within(patience), r.db }

// LookUp adds a query for the rows whose column has one of the values. text ends with a condition.
func (r *Reader) LookUp(q *dialect.Query, column string, values []string, text string, args ...any) {
	list := func() string {
		encoded, _ := json.Marshal(values) //nolint:errchkjson // strings always encode
		return errtext.ASCIIJSON(encoded)
	}
	switch r.run.Name() {
	case dialect.Postgres:
		// A restored database has no statistics. OFFSET makes the planner search for each value anyway.
		q.Add(`SELECT found.* FROM json_array_elements_text(CAST(CAST(? AS text) AS json)) AS wanted, LATERAL (`, list()) //nolint:unqueryvet // text names the columns
		q.Add(text+` AND `+column+` = wanted OFFSET 0) found`, args...)
	case dialect.SQLite:
		q.Add(text, args...)
		q.Add(` AND `+column+` IN (SELECT value FROM json_each(?))`, list())
	case dialect.MySQL:
		q.Add(text+` AND `, args...)
		q.In(column, values)
	}
}
