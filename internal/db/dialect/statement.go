package dialect

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"regexp"
	"strconv"
	"strings"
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
//	{time $n}   the time that is $n microseconds after 1970
//	{until c}   microseconds from now to column c
//	{none}      the value of an empty time column
//	{dual}      the table that a SELECT without a table needs before WHERE
//	{all}       ends a statement that changes any number of rows; with sql_safe_updates MySQL may require a LIMIT
//	{index i}   reads the table by index i, if the database accepts hints
//	{in $n}     is one of the numbers of a [List]
//	{list $n}   the table wanted, whose column n has the numbers of a [List]; on MySQL only
//	{sqlite x}  x on SQLite only; also {postgres x}, {mysql x}, and {server x} for both of these
//
// PostgreSQL plans a prepared statement at each call if the arguments promise a cheaper plan, as a
// short array or a high position does. Planning may take five times as long as running. Otherwise a
// session keeps one plan until the next ANALYZE, however much the table grows. So frequent statements
// use these words:
//
//	{hidden $n}         $n as a bigint, whose value the planner does not see
//	{array $n AS type}  $n as an array of the type, whose length the planner does not see; on PostgreSQL only
//	{noscan c}          follows a condition, and makes the planner use an index even for a small table
//
// {noscan c} is true for each row, because c must be an integer column without NULL. It has a subquery
// that never runs, but the planner counts its cost for each row that a plan reads. Use it only for a
// limited number of rows, because a high cost turns on the JIT compiler.
type Statement struct {
	Text  string
	order []int // numbers of the arguments in the driver's order; zero is the process's time; nil means unchanged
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

// Array builds an array of PostgreSQL as text, which each driver takes. It needs at least one element.
type Array []byte

// Add appends an element.
func (a *Array) Add(text string) {
	b := append(*a, ',', '"')
	for i := range len(text) {
		if text[i] == '"' || text[i] == '\\' {
			b = append(b, '\\')
		}
		b = append(b, text[i])
	}
	b = append(b, '"')
	*a = b
}

// AddNull appends NULL.
func (a *Array) AddNull() { *a = append(*a, ",NULL"...) }

// String returns the text.
func (a *Array) String() string { return "{" + string((*a)[1:]) + "}" }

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
		"index": "INDEXED BY @", "in": "IN (SELECT value FROM json_each(@))", "sqlite": "@", "hidden": "@", "time": "@",
	},
	Postgres: {
		"now":    "clock_timestamp()",
		"later":  "clock_timestamp() + CAST(@ AS bigint) * interval '1 microsecond'",
		"ago":    "clock_timestamp() - CAST(@ AS bigint) * interval '1 microsecond'",
		"micros": "CAST(extract(epoch FROM @) * 1000000 AS bigint)",
		"time":   "CAST('epoch' AS timestamptz) + CAST(@ AS bigint) * interval '1 microsecond'",
		"until":  "CAST(extract(epoch FROM @ - clock_timestamp()) * 1000000 AS bigint)",
		"none":   "NULL", "in": "= ANY ((SELECT CAST(translate(@, '[]', '{}') AS bigint[]))::bigint[])", "postgres": "@", "server": "@",
		"hidden": "(SELECT CAST(@ AS bigint))",
		"array":  "(SELECT CAST(@[]))",
		"noscan": "AND coalesce(@, (SELECT count(*) FROM generate_series(0, @))) IS NOT NULL",
	},
	MySQL: {
		"now":    "UTC_TIMESTAMP(6)",
		"later":  "UTC_TIMESTAMP(6) + INTERVAL @ MICROSECOND",
		"ago":    "UTC_TIMESTAMP(6) - INTERVAL @ MICROSECOND",
		"micros": "TIMESTAMPDIFF(MICROSECOND, '1970-01-01', @)",
		"time":   "CAST('1970-01-01' AS DATETIME(6)) + INTERVAL @ MICROSECOND",
		"until":  "TIMESTAMPDIFF(MICROSECOND, UTC_TIMESTAMP(6), @)",
		"none":   "NULL", "dual": "FROM DUAL", "index": "FORCE INDEX (@)", "all": "LIMIT 1000000000",
		// MySQL refuses FOR UPDATE if the query joins JSON_TABLE itself.
		"list": "(SELECT n FROM JSON_TABLE('[@]', '$[*]' COLUMNS (n BIGINT PATH '$')) AS list) AS wanted",
		"in":   "IN (@)", "mysql": "@", "server": "@", "hidden": "@",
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

// Query builds a text together with its arguments.
type Query struct {
	Args []any
	text strings.Builder
}

// Add appends text. It replaces each question mark by the number of its argument.
func (q *Query) Add(text string, args ...any) {
	var number [20]byte // a statement may have thousands of arguments
	for _, arg := range args {
		before, after, _ := strings.Cut(text, "?")
		q.Args = append(q.Args, arg)
		q.text.WriteString(before)
		q.text.Write(strconv.AppendInt(append(number[:0], '$'), int64(len(q.Args)), 10))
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
