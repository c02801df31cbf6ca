package inboxstore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/flow/clock"
)

// database is what all parts of a [Store] share. Its Runner has the short timeout.
type database struct {
	*dbpool.Runner

	// HandlerLevel is the isolation level that transactions of handlers ask for. Raised is true if they
	// get a level above READ COMMITTED on a server.
	HandlerLevel sql.IsolationLevel
	Raised       bool
	// Watch detects that the database has rolled back a handler's transaction.
	Watch dbpool.TxWatch

	db   *sql.DB
	slow *dbpool.Runner // for statements that may read a whole table
}

// readOnly returns the database of a part that is not in a [Store]. It can only run queries.
func readOnly(run *dbpool.Runner, db *sql.DB) *database {
	return &database{Runner: run, slow: run, db: db}
}

// execOnce and scanOnce run a text that differs from call to call, and is not kept in memory.
func (s *database) execOnce(ctx context.Context, x dialect.Execer, st *dialect.Statement, args ...any) (res sql.Result, err error) {
	err = s.Pool.Do(ctx, func(ctx context.Context) error {
		res, err = x.ExecContext(ctx, st.Text, st.Args(args...)...)
		return err
	})
	return res, err
}

func (s *database) scanOnce(ctx context.Context, tx *sql.Tx, st *dialect.Statement, args []any, into any) error {
	return s.Pool.Do(ctx, func(ctx context.Context) error {
		return tx.QueryRowContext(ctx, st.Text, st.Args(args...)...).Scan(into)
	})
}

// change runs a statement and reports whether it changed a row.
func (s *database) change(ctx context.Context, q dialect.Querier, text string, args ...any) (bool, error) {
	bytes := 0
	for _, arg := range args {
		if payload, ok := arg.([]byte); ok {
			bytes += len(payload)
		}
	}
	n, err := s.forPayload(bytes).Exec(ctx, q, text, args...)
	return n > 0, err
}

// forPayload returns a runner whose timeout includes the time to transfer a payload of this size.
func (s *database) forPayload(bytes int) *dbpool.Runner {
	if extra := clock.Transfer(bytes); extra > 0 {
		return s.Within(dbpool.Patience + extra)
	}
	return s.Runner
}

// LockSQLite takes SQLite's write lock. Call it first in a transaction that reads before it writes:
// after a read, SQLite refuses the lock instead of waiting for it.
func (s *database) LockSQLite(ctx context.Context, tx *sql.Tx) (err error) {
	if !s.Shared() {
		_, err = s.Exec(ctx, tx, `DELETE FROM seambus_backfills WHERE 1 = 0`)
	}
	return err
}

// version returns v as an argument that the database sorts like an unsigned number. SQLite has only
// signed integers. Larger numbers become text there, which SQLite sorts after all integers.
func (s *database) version(v Version) any {
	switch {
	case s.Name() == dialect.MySQL:
		return v.Number // MySQL would compare text as floating-point numbers
	case s.Name() == dialect.Postgres:
		return strconv.FormatUint(v.Number, 10)
	case v.Number <= math.MaxInt64:
		return int64(v.Number)
	}
	return fmt.Sprintf("%020d", v.Number)
}

// eachPair calls fn for each group in a table and each value of a column in the group. An index must
// begin with both. It needs one index lookup for each.
func (s *database) eachPair(ctx context.Context, table, column string, fn func(group, value string) error) error {
	// Each database has its own form, because with the other forms it may read all rows of a group.
	next := `SELECT grp, @ FROM # WHERE {postgres (grp, @) > ($1, $2)}{mysql grp = $1 AND @ > $2 OR grp > $1} ORDER BY grp, @ LIMIT 1`
	if s.Name() == dialect.SQLite {
		next = `SELECT grp, @ FROM (SELECT grp, @ FROM (SELECT grp, @ FROM # WHERE grp = $1 AND @ > $2 ORDER BY grp, @ LIMIT 1) same
UNION ALL SELECT grp, @ FROM (SELECT grp, @ FROM # WHERE grp > $1 ORDER BY grp, @ LIMIT 1) later) n ORDER BY grp, @ LIMIT 1`
	}
	text := strings.NewReplacer("@", column, "#", table).Replace(next)
	for group, value := "", ""; ; {
		err := s.slow.Row(ctx, s.db, text, group, value).Scan(&group, &value)
		if errors.Is(err, sql.ErrNoRows) {
			return nil
		}
		if err != nil {
			return err
		}
		if err := fn(group, value); err != nil {
			return err
		}
	}
}

// ofEachSource returns a function that adds a condition on group and source, which is true for all rows that
// a table has now. An index that begins with both can then find the ids that follow the condition.
func (s *database) ofEachSource(ctx context.Context, table string) (add func(*dialect.Query), err error) {
	var groups, sources []string
	err = s.eachPair(ctx, table, "source", func(group, source string) error {
		groups, sources = append(groups, group), append(sources, source)
		return nil
	})
	if groups == nil {
		return func(q *dialect.Query) { q.Add(`false`) }, err
	}
	slices.Sort(sources)
	groups, sources = slices.Compact(groups), slices.Compact(sources)
	return func(q *dialect.Query) {
		q.In(`grp`, groups)
		q.In(` AND source`, sources)
	}, err
}
