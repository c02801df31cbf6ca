package dbpool

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
)

// statement is a text that a [Runner] knows.
type statement struct {
	*dialect.Statement

	stmt *sql.Stmt // nil if it is not prepared
}

// Runner runs statements that are written for all databases; see [dialect.Statement]. It keeps every text
// in memory, so texts must not contain values.
type Runner struct {
	dialect.Dialect
	Prefix string // prefix of the table names; empty means the default
	Pool   *Pool  // each statement runs in its Do

	db    *sql.DB
	known *sync.Map // *statement by text
}

// NewRunner returns a runner for the tables of db with this prefix. It sets no deadlines.
func NewRunner(db *sql.DB, d dialect.Dialect, prefix string) *Runner {
	return &Runner{Dialect: d, Prefix: prefix, Pool: NewPool(db, d, 0), db: db, known: new(sync.Map)}
}

// Within returns a runner with the same prepared statements, whose Pool has this patience.
func (r *Runner) Within(patience time.Duration) *Runner {
	other := *r
	other.Pool = NewPool(r.db, r.Dialect, patience)
	return &other
}

// Prepare prepares statements once per connection of the pool. It does nothing if the driver
// prepares statements automatically.
func (r *Runner) Prepare(ctx context.Context, texts ...string) error {
	if !r.Prepares(r.db) {
		return nil
	}
	for _, text := range texts {
		s := r.statement(text)
		stmt, err := r.db.PrepareContext(ctx, s.Text)
		if err != nil {
			return fmt.Errorf("prepare: %w", err)
		}
		s.stmt = stmt
	}
	return nil
}

func (r *Runner) statement(text string) *statement {
	if s, ok := r.known.Load(text); ok {
		return s.(*statement)
	}
	s, _ := r.known.LoadOrStore(text, &statement{Statement: r.Once(text)})
	return s.(*statement)
}

// Text translates a text for the driver.
func (r *Runner) Text(text string) string { return r.statement(text).Text }

// Once translates a text without keeping it in memory.
func (r *Runner) Once(text string) *dialect.Statement {
	return r.Statement(dialect.Prefixed(text, cmp.Or(r.Prefix, dialect.DefaultPrefix)))
}

// bind returns the text and the arguments for the driver. For an unprepared statement with
// arguments, MySQL's driver needs two round trips. So bind writes numbers, which need no quoting,
// into the text.
func (r *Runner) bind(text string, args []any) (string, []any) {
	s := r.statement(text)
	if args = s.Args(args...); r.Name() != dialect.MySQL {
		return s.Text, args
	}
	var b strings.Builder
	var rest []any
	text = s.Text
	for _, arg := range args {
		before, after, _ := strings.Cut(text, "?")
		b.WriteString(before)
		switch v := arg.(type) {
		case int:
			b.WriteString(strconv.Itoa(v))
		case int64:
			b.WriteString(strconv.FormatInt(v, 10))
		case dialect.List:
			list, _ := v.Value() // never fails
			b.WriteString(strings.Trim(list.(string), "[]"))
		default:
			b.WriteByte('?')
			rest = append(rest, arg)
		}
		text = after
	}
	return b.String() + text, rest
}

// Exec runs a statement and returns the number of changed rows.
func (r *Runner) Exec(ctx context.Context, x dialect.Execer, text string, args ...any) (changed int64, err error) {
	err = repeat(ctx, x, func() error {
		return r.Pool.Do(ctx, func(ctx context.Context) error {
			changed, err = r.exec(ctx, x, text, args)
			return err
		})
	})
	return changed, err
}

// repeat runs a statement. Outside a transaction the statement has the database's own isolation
// level, so even a query may have a serialization failure. It then runs again.
func repeat(ctx context.Context, x dialect.Execer, run func() error) error {
	if _, alone := x.(*sql.DB); alone {
		return dialect.RetryDeadlocks(ctx, run)
	}
	return run()
}

func (r *Runner) exec(ctx context.Context, x dialect.Execer, text string, args []any) (int64, error) {
	if db, alone := x.(*sql.DB); alone && !r.Shared() {
		// RowsAffected locks the connection. Back in the pool, its next user may hold it while it waits for
		// SQLite's lock. In virtual time that wait would never end.
		c, err := db.Conn(ctx)
		if err != nil {
			return 0, err
		}
		defer func() { _ = c.Close() }() // fails only if c is closed already
		x = c
	}
	if s := r.statement(text); s.stmt != nil {
		switch x := x.(type) {
		case *sql.DB:
			return Changed(s.stmt.ExecContext(ctx, s.Args(args...)...))
		case *sql.Tx:
			here := x.StmtContext(ctx, s.stmt)
			res, err := here.ExecContext(ctx, s.Args(args...)...)
			if err == nil {
				return res.RowsAffected()
			}
			// A statement that another pool has prepared cannot run in this transaction. It returns
			// the same error at each call, and is never sent.
			if never := here.Close(); never == nil || !errors.Is(err, never) {
				return 0, err
			}
		}
	}
	text, args = r.bind(text, args)
	return Changed(x.ExecContext(ctx, text, args...))
}

// Changed returns the number of rows that a statement has changed.
func Changed(res sql.Result, err error) (int64, error) {
	if err != nil {
		return 0, err
	}
	return res.RowsAffected()
}

// Row is a query that returns one row. It runs when Scan is called.
type Row struct {
	runner *Runner
	ctx    context.Context
	q      dialect.Querier
	tx     *sql.Tx // set by RowIn
	text   string
	args   []any
}

// Row returns a query for one row.
func (r *Runner) Row(ctx context.Context, q dialect.Querier, text string, args ...any) Row {
	return Row{runner: r, ctx: ctx, q: q, text: text, args: args}
}

// RowIn is like Row, but also uses a prepared statement in tx, which must be of the runner's pool.
func (r *Runner) RowIn(ctx context.Context, tx *sql.Tx, text string, args ...any) Row {
	return Row{runner: r, ctx: ctx, q: tx, tx: tx, text: text, args: args}
}

// Scan runs the query, and does what [sql.Row.Scan] does.
func (row Row) Scan(into ...any) error {
	found := false
	err := repeat(row.ctx, row.q, func() error {
		found = false
		return row.each(func(rows *sql.Rows) error {
			found = true
			return cmp.Or(rows.Scan(into...), ErrEnough)
		})
	})
	if err == nil && !found {
		return sql.ErrNoRows
	}
	return err
}

// ErrEnough is returned by a scan function to make [Runner.Rows] skip the other rows.
var ErrEnough = errors.New("enough rows")

// Rows runs a query and calls scan for each row.
func (r *Runner) Rows(ctx context.Context, q dialect.Querier, scan func(*sql.Rows) error, text string, args ...any) error {
	var err error
	_ = repeat(ctx, q, func() error {
		scanned := false
		if err = r.Row(ctx, q, text, args...).each(func(rows *sql.Rows) error { scanned = true; return scan(rows) }); scanned {
			return nil // scan must not get a row twice
		}
		return err
	})
	return err
}

func (row Row) each(scan func(*sql.Rows) error) error {
	return row.runner.Pool.Do(row.ctx, func(ctx context.Context) error {
		rows, err := row.query(ctx)
		if err != nil {
			return err
		}
		defer func() { _ = rows.Close() }() // after an error of scan
		for rows.Next() {
			if err := scan(rows); errors.Is(err, ErrEnough) {
				break
			} else if err != nil {
				return err
			}
		}
		// MySQL's driver would read the rest in Close, where it ignores the deadline.
		for more := row.runner.Name() == dialect.MySQL; more; {
			more = rows.Next() || rows.NextResultSet()
		}
		return cmp.Or(rows.Err(), rows.Close())
	})
}

func (row Row) query(ctx context.Context) (*sql.Rows, error) {
	r := row.runner
	switch s := r.statement(row.text); {
	case s.stmt != nil && row.tx != nil:
		return row.tx.StmtContext(ctx, s.stmt).QueryContext(ctx, s.Args(row.args...)...)
	case s.stmt != nil && row.q == dialect.Querier(r.db):
		return s.stmt.QueryContext(ctx, s.Args(row.args...)...)
	}
	text, args := r.bind(row.text, row.args)
	return row.q.QueryContext(ctx, text, args...)
}

// Collect returns the results of scan for all rows of a query.
func Collect[T any](ctx context.Context, r *Runner, q dialect.Querier, scan func(*sql.Rows) (T, error), text string, args ...any) (all []T, err error) {
	err = repeat(ctx, q, func() error {
		all = nil
		return r.Row(ctx, q, text, args...).each(func(rows *sql.Rows) error {
			one, err := scan(rows)
			all = append(all, one)
			return err
		})
	})
	return all, err
}

// Column scans a row with one column.
func Column[T any](rows *sql.Rows) (value T, err error) {
	err = rows.Scan(&value)
	return value, err
}
