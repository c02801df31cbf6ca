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
	SearchPage = 5000
	idsAtOnce  = 128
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
	return s.Rows(ctx, s.DB, func(rows *sql.Rows) error {
		err := rows.Scan(dest...)
		if err == nil {
			fn()
		}
		return err
	}, text, args...)
}

// EachWithID is like Each, for the rows of some events. text ends before a condition.
func (s *Searcher) EachWithID(ctx context.Context, text string, ids []string, dest []any, fn func()) error {
	for some := range slices.Chunk(ids, idsAtOnce) {
		q := new(dialect.Query)
		q.Add(text)
		q.In(`event_id`, some)
		if err := s.Each(ctx, q.String(), q.Args, dest, fn); err != nil {
			return err
		}
	}
	return nil
}

// Hit is what [Searcher.Keys] has found.
type Hit struct {
	Topic, Group string
	ID           string // empty for the rows of other keys
}

// Keys calls fn for each event of a table that has one of the keys. It also calls fn for each topic
// and each value of the expression group. No index has the key, so Keys reads the whole table. It
// does so in pages, because a long statement would keep the database from cleaning up.
func (s *Searcher) Keys(ctx context.Context, table, group string, keys []string, fn func(Hit)) error {
	q := &dialect.Query{Args: make([]any, 2)}
	q.Add(`SELECT DISTINCT topic, ` + group + `, CASE WHEN 1 = 0`)
	if len(keys) > 0 {
		q.Add(` OR `)
		q.In(`partition_key`, keys)
	}
	q.Add(` THEN event_id ELSE '' END FROM ` + table + ` {mysql FORCE INDEX (PRIMARY)} WHERE seq >= $1 AND seq < $2`)
	var last, from int64
	err := s.Row(ctx, s.DB, `SELECT coalesce(max(seq), 0) FROM `+table).Scan(&last)
	for next := int64(1); err == nil && next <= last; next = from + SearchPage {
		// The numbers may have large gaps.
		if err = s.Row(ctx, s.DB, `SELECT coalesce(min(seq), $2) FROM `+table+` WHERE seq >= $1`, next, last).Scan(&from); err != nil {
			break
		}
		var h Hit
		q.Args[0] = from
		q.Args[1] = from + SearchPage
		err = s.Each(ctx, q.String(), q.Args, []any{&h.Topic, &h.Group, &h.ID}, func() { fn(h) })
	}
	return err
}

// OnlyKeys is like Keys, for tables that name no groups. Without keys it reads nothing.
func (s *Searcher) OnlyKeys(ctx context.Context, keys []string, fn func(Hit), tables ...string) error {
	if len(keys) == 0 {
		return nil
	}
	for _, table := range tables {
		if err := s.Keys(ctx, table, `''`, keys, fn); err != nil {
			return err
		}
	}
	return nil
}
