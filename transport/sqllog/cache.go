package sqllog

import (
	"context"
	"database/sql"
	"slices"
	"sync/atomic"
)

// The renewer and the poller regularly read a row per partition and group. On an idle service these rows
// do not change, but downloading them would add up to many gigabytes per month. So once two reads have
// returned the same rows, the process asks only for their checksum, until that changes.

// rowsFunc runs a query, like [store.rows].
type rowsFunc func(ctx context.Context, scan func(*sql.Rows) error, text string, args ...any) error

// cachedQuery is a query whose result can be reused while its checksum is unchanged.
type cachedQuery[T any] struct {
	text    string // all its columns have names
	args    []any
	compare string // the columns that the checksum covers
	orderBy string // a clause, or empty
	fields  func(*T) []any
}

// queryCache contains the latest result of a [cachedQuery]. It is safe for concurrent use.
type queryCache[T any] struct {
	latest atomic.Pointer[cachedResult[T]]
}

type cachedResult[T any] struct {
	args     []any
	rows     []T
	checksum int64
	stable   bool // the read before returned the same rows
}

// rowHash returns an expression with 40 bits, so that the sum for millions of rows fits into an int64.
func rowHash(columns string) string {
	return `{sqlite 0}{postgres hashtextextended(concat_ws(' ', ` + columns + `), 0) >> 24}` +
		`{mysql CAST(conv(left(sha2(concat_ws(' ', ` + columns + `), 256), 10), 16, 10) AS SIGNED)}`
}

// read returns the rows of q, which the caller must not modify. If reuse is false, it downloads them.
//
//nolint:unqueryvet // q.text chooses the columns
func (c *queryCache[T]) read(ctx context.Context, run rowsFunc, q cachedQuery[T], reuse bool) ([]T, error) {
	from := ` FROM (` + q.text + `{postgres  OFFSET 0}) q` // OFFSET makes PostgreSQL evaluate each column once
	before := c.latest.Load()
	sameArgs := before != nil && slices.Equal(before.args, q.args)
	if reuse && sameArgs && before.stable {
		var checksum int64
		scan := func(r *sql.Rows) error { return r.Scan(&checksum) }
		if err := run(ctx, scan, `SELECT coalesce(sum(`+rowHash(q.compare)+`), 0)`+from, q.args...); err != nil {
			return nil, err
		}
		if checksum == before.checksum {
			return before.rows, nil
		}
	}
	result := &cachedResult[T]{args: q.args}
	err := run(ctx, func(r *sql.Rows) error {
		var row T
		var hash int64
		err := r.Scan(append(q.fields(&row), &hash)...)
		result.rows, result.checksum = append(result.rows, row), result.checksum+hash
		return err
	}, `SELECT q.*, `+rowHash(q.compare)+from+q.orderBy, q.args...)
	if err != nil {
		return nil, err
	}
	result.stable = sameArgs && result.checksum == before.checksum
	c.latest.Store(result)
	return result.rows, nil
}

// topicsOf returns the topics of members as arguments, in a fixed order.
func topicsOf(members []*member) (topics []any) {
	var names []string
	for _, m := range members {
		names = append(names, m.topic.name)
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		topics = append(topics, name)
	}
	return topics
}
