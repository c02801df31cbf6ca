package scan

import (
	"context"
	"database/sql"
	"slices"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
)

const (
	// SearchPage is the number of rows of a table that one statement of a search reads.
	SearchPage   = 5000
	valuesAtOnce = 128
)

// Searcher runs the statements of an erasure on one set of tables.
type Searcher struct {
	*dbpool.Runner

	DB *sql.DB
}

// OpenSearcher checks the version of a set of tables.
func OpenSearcher(ctx context.Context, db *sql.DB, set, prefix string) (*Searcher, error) {
	run, err := open(ctx, db, set, prefix)
	if err != nil {
		return nil, err
	}
	return &Searcher{Runner: run.Within(dbpool.Patience), DB: db}, nil
}

// Each scans each row of a query into dest, and calls fn.
func (s *Searcher) Each(ctx context.Context, text string, args, dest []any, fn func()) error {
	return s.Within(patience).Rows(ctx, s.DB, func(rows *sql.Rows) error {
		err := rows.Scan(dest...)
		if err == nil {
			fn()
		}
		return err
	}, text, args...)
}

// EachWith is like Each, for the rows in which a column has one of the values. Each text is a query that
// ends with that column. One statement runs all of them, so it finds a row that moves from one to another.
func (s *Searcher) EachWith(ctx context.Context, values []string, dest []any, fn func(), texts ...string) error {
	return s.EachAmong(ctx, values, dest, fn, func(q *dialect.Query, some []string) {
		for i, text := range texts {
			if i > 0 {
				q.Add(` UNION ALL `)
			}
			q.In(text, some)
		}
	})
}

// EachAmong is like EachWith, for a query that write makes for some of the values.
func (s *Searcher) EachAmong(ctx context.Context, values []string, dest []any, fn func(), write func(q *dialect.Query, some []string)) error {
	for some := range slices.Chunk(values, valuesAtOnce) {
		q := new(dialect.Query)
		write(q, some)
		if err := s.Each(ctx, q.String(), q.Args, dest, fn); err != nil {
			return err
		}
	}
	return nil
}

// Hit is an event of a key.
type Hit struct{ Topic, ID string }
