package dialect

import (
	"cmp"
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"
)

// Statement is an SQL text for one database.
//
// Callers write a text once for all databases. Its parameters are $1, $2 and so on, in any order,
// and may be repeated. An upsert is written as ON CONFLICT (columns) DO UPDATE or DO NOTHING. Other
// differences are written in braces:
//
//	{now}       the current time: the server's or, on SQLite, the process's, which may be virtual
//	{later $n}  now plus $n microseconds
//	{ago $n}    now minus $n microseconds
//	{micros c}  microseconds from 1970 to column c
//	{until c}   microseconds from now to column c
//	{none}      the value of an empty time column
//	{dual}      the table that a SELECT without a table needs before WHERE
//	{all}       ends a statement that changes any number of rows; with sql_safe_updates MySQL may require a LIMIT
//	{index i}   reads the table by index i, if the database accepts hints
//	{in $n}     is one of the numbers of a [List]
//	{list $n}   the table wanted, whose column n has the numbers of a [List]; on MySQL only
//	{sqlite x}  x on SQLite only; also {postgres x}, {mysql x}, and {server x} for both of these
type Statement struct {
	Text  string
	order []int     // numbers of the arguments in the driver's order; zero is the process's time; nil means unchanged
	stmt  *sql.Stmt // nil if it is not prepared
}

// ServerID is an expression for statements: a number that no other server has. After a failover to a
// standby, the number is another one. On SQLite it is zero.
const ServerID = `{sqlite 0}{postgres CAST(extract(epoch FROM pg_postmaster_start_time()) * 1000000 AS bigint)}{mysql @@server_id}`

// List is an argument with many numbers. The statement's text does not depend on their count.
type List []int64

// Value returns a JSON array.
func (l List) Value() (driver.Value, error) {
	b := []byte{'['}
	for i, n := range l {
		if i > 0 {
			b = append(b, ',')
		}
		b = strconv.AppendInt(b, n, 10)
	}
	return string(append(b, ']')), nil
}

var (
	word      = regexp.MustCompile(`\{(\w+)(?: ([^{}]+))?\}`)
	parameter = regexp.MustCompile(`\$[0-9]+`)

	doNothing = regexp.MustCompile(`ON CONFLICT \((\w+)[^)]*\) DO NOTHING`)
	doUpdate  = regexp.MustCompile(`ON CONFLICT \([^)]*\) DO UPDATE\s+SET`)
	excluded  = regexp.MustCompile(`excluded\.(\w+)`)
)

// words contains the replacements for the words in braces. @ stands for the argument of the word.
var words = map[Name]map[string]string{
	SQLite: {
		"now": "$0", "later": "$0 + @", "ago": "$0 - @", "micros": "@", "until": "@ - $0", "none": "0",
		"index": "INDEXED BY @", "in": "IN (SELECT value FROM json_each(@))", "sqlite": "@",
	},
	Postgres: {
		"now":    "clock_timestamp()",
		"later":  "clock_timestamp() + CAST(@ AS bigint) * interval '1 microsecond'",
		"ago":    "clock_timestamp() - CAST(@ AS bigint) * interval '1 microsecond'",
		"micros": "CAST(extract(epoch FROM @) * 1000000 AS bigint)",
		"until":  "CAST(extract(epoch FROM @ - clock_timestamp()) * 1000000 AS bigint)",
		"none":   "NULL", "in": "= ANY ((SELECT CAST(translate(@, '[]', '{}') AS bigint[]))::bigint[])", "postgres": "@", "server": "@",
	},
	MySQL: {
		"now":    "UTC_TIMESTAMP(6)",
		"later":  "UTC_TIMESTAMP(6) + INTERVAL @ MICROSECOND",
		"ago":    "UTC_TIMESTAMP(6) - INTERVAL @ MICROSECOND",
		"micros": "TIMESTAMPDIFF(MICROSECOND, '1970-01-01', @)",
		"until":  "TIMESTAMPDIFF(MICROSECOND, UTC_TIMESTAMP(6), @)",
		"none":   "NULL", "dual": "FROM DUAL", "index": "FORCE INDEX (@)", "all": "LIMIT 1000000000",
		// MySQL refuses FOR UPDATE if the query joins JSON_TABLE itself.
		"list": "(SELECT n FROM JSON_TABLE('[@]', '$[*]' COLUMNS (n BIGINT PATH '$')) AS list) AS wanted",
		"in":   "IN (@)", "mysql": "@", "server": "@",
	},
}

// Statement translates text for d.
func (d Dialect) Statement(text string) *Statement {
	text = word.ReplaceAllStringFunc(text, func(found string) string {
		parts := word.FindStringSubmatch(found)
		return strings.ReplaceAll(words[d.name][parts[1]], "@", parts[2])
	})
	if d.name == Postgres {
		return &Statement{Text: text}
	}
	if d.name == MySQL {
		text = doNothing.ReplaceAllString(text, "ON DUPLICATE KEY UPDATE $1 = VALUES($1)") // not INSERT IGNORE, which also hides all other errors
		text = doUpdate.ReplaceAllString(text, "ON DUPLICATE KEY UPDATE")
		text = excluded.ReplaceAllString(text, "VALUES($1)")
	}
	s := &Statement{order: []int{}}
	s.Text = parameter.ReplaceAllStringFunc(text, func(found string) string {
		n, _ := strconv.Atoi(found[1:]) // cannot fail, because found has only digits
		s.order = append(s.order, n)
		return "?"
	})
	return s
}

// Args returns args in the order of the driver. The first of args is $1.
func (s *Statement) Args(args ...any) []any {
	if s.order == nil {
		return args
	}
	ordered := make([]any, len(s.order))
	for i, n := range s.order {
		if n == 0 {
			ordered[i] = time.Now().UnixMicro()
		} else {
			ordered[i] = args[n-1]
		}
	}
	return ordered
}

// Querier is a database, a connection or a transaction.
type Querier interface {
	Execer
	QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error)
	QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row
}

// Execer runs a statement. *sql.DB, *sql.Conn, *sql.Tx and wrappers of these implement it.
type Execer interface {
	ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error)
}

// Runner runs statements that are written for all databases; see [Statement]. It keeps every text
// in memory, so texts must not contain values.
type Runner struct {
	Dialect
	Prefix string // prefix of the table names; empty means the default
	Pool   *Pool  // each statement runs in its Do

	db    *sql.DB
	known *sync.Map // *Statement by text
}

// NewRunner returns a runner for the tables of db with this prefix. It sets no deadlines.
func NewRunner(db *sql.DB, d Dialect, prefix string) *Runner {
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

func (r *Runner) statement(text string) *Statement {
	if s, ok := r.known.Load(text); ok {
		return s.(*Statement)
	}
	s, _ := r.known.LoadOrStore(text, r.Once(text))
	return s.(*Statement)
}

// Once translates a text without keeping it in memory.
func (r *Runner) Once(text string) *Statement {
	return r.Statement(named(text, cmp.Or(r.Prefix, DefaultPrefix)))
}

// bind returns the text and the arguments for the driver. For an unprepared statement with
// arguments, MySQL's driver needs two round trips. So bind writes numbers, which need no quoting,
// into the text.
func (r *Runner) bind(text string, args []any) (string, []any) {
	s := r.statement(text)
	if args = s.Args(args...); r.name != MySQL {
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
		case List:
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
func (r *Runner) Exec(ctx context.Context, x Execer, text string, args ...any) (changed int64, err error) {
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
func repeat(ctx context.Context, x Execer, run func() error) error {
	if _, alone := x.(*sql.DB); alone {
		return RetryDeadlocks(ctx, run)
	}
	return run()
}

func (r *Runner) exec(ctx context.Context, x Execer, text string, args []any) (int64, error) {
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
	q      Querier
	tx     *sql.Tx // set by RowIn
	text   string
	args   []any
}

// Row returns a query for one row.
func (r *Runner) Row(ctx context.Context, q Querier, text string, args ...any) Row {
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
func (r *Runner) Rows(ctx context.Context, q Querier, scan func(*sql.Rows) error, text string, args ...any) error {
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
		for more := row.runner.name == MySQL; more; {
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
	case s.stmt != nil && row.q == Querier(r.db):
		return s.stmt.QueryContext(ctx, s.Args(row.args...)...)
	}
	text, args := r.bind(row.text, row.args)
	return row.q.QueryContext(ctx, text, args...)
}

// Collect returns the results of scan for all rows of a query.
func Collect[T any](ctx context.Context, r *Runner, q Querier, scan func(*sql.Rows) (T, error), text string, args ...any) (all []T, err error) {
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

// Query builds a text together with its arguments.
type Query struct {
	Args []any
	text strings.Builder
}

// Add appends text. It replaces each question mark by the number of its argument.
func (q *Query) Add(text string, args ...any) {
	for _, arg := range args {
		before, after, _ := strings.Cut(text, "?")
		q.Args = append(q.Args, arg)
		q.text.WriteString(before + "$" + strconv.Itoa(len(q.Args)))
		text = after
	}
	q.text.WriteString(text)
}

// In adds the condition that a column has one of the values. There must be at least one value. The
// number of placeholders is a power of two, so that the database sees few different statements. The
// last value fills the rest.
func (q *Query) In(column string, values []string) {
	size := 1
	for size < len(values) {
		size *= 2
	}
	q.Add(column + ` IN (`)
	for i := range size {
		if i > 0 {
			q.Add(`, `)
		}
		q.Add(`?`, values[min(i, len(values)-1)])
	}
	q.Add(`)`)
}

// String returns the text.
func (q *Query) String() string { return q.text.String() }
