package sqllog

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/safetext/errtext"
)

// store runs the transport's statements. They are written once for all databases;
// [dialect.Statement] describes the notation. Four more placeholders are replaced here:
//
//	{end}         the position after the newest message of partition p
//	{by key}      finds the rows to change by the primary key, so that MySQL locks no others
//	{instance}    a number that another server does not have, see [dialect.ServerID]
//	{lock limit}  ends a WHERE clause; it is empty unless [withLockLimit] replaces it
type store struct {
	*dbpool.Runner

	db    *sql.DB
	words *strings.Replacer

	keeper  *keeper // chooses the connections; if it is nil, each call takes any connection from the pool
	epoch   int64   // of keeper, in which the statements must run
	routine bool    // the statements only keep leases; see [keeper.use]
	id      string  // see Transport.BrokerID; set by open
}

// newestEnd looks at the messages, because the rows of seambus_log_partitions do not change on
// PostgreSQL. If an operator has deleted all messages, the next position follows those that the groups
// have handled, because the groups would skip a lower one.
const newestEnd = `coalesce((SELECT l.position + 1 FROM seambus_log l WHERE l.topic = p.topic AND l.part = p.part ORDER BY l.position DESC LIMIT 1),
  (SELECT max(h.position) FROM seambus_log_positions h WHERE h.topic = p.topic AND h.part = p.part), 0)`

func newStore(db *sql.DB, prefix string, patience time.Duration) (*store, error) {
	d, err := dialect.For(db)
	if err != nil {
		return nil, err
	}
	s := &store{Runner: dbpool.NewRunner(db, d, prefix).Within(patience), db: db}
	switch d.Name() {
	case dialect.Postgres:
		s.words = strings.NewReplacer("{end}", newestEnd, "{by key}", "", "{instance}", dialect.ServerID)
	case dialect.MySQL:
		s.words = strings.NewReplacer("{end}", "p.next", "{by key}", "FORCE INDEX (PRIMARY)", "{instance}", dialect.ServerID)
	case dialect.SQLite:
		s.words = strings.NewReplacer("{end}", "p.next", "{by key}", "", "{instance}", dialect.ServerID)
	}
	return s, nil
}

// open checks the tables, or creates them.
func (s *store) open(ctx context.Context, migrate bool) error {
	if migrate || s.CreatesTables() {
		if err := dbschema.Of(s.Dialect).MigrateAs(ctx, s.db, dialect.SetLog, s.Prefix); err != nil {
			return err
		}
	}
	if err := dbschema.Of(s.Dialect).Check(ctx, s.db, dialect.SetLog, s.Prefix); errors.Is(err, dbschema.ErrSchema) {
		return errtext.Reworded(dbschema.WithFlags(err.Error(), "--set", dialect.SetLog), err)
	} else if err != nil {
		return err
	}
	created, err := dbschema.Of(s.Dialect).CreatedAt(ctx, s.db, dialect.SetLog, s.Prefix)
	if err != nil {
		return fmt.Errorf("identify the log: %w", err)
	}
	s.id = strconv.FormatInt(created, 10)
	return s.checkDriver(ctx)
}

var errDriver = errors.New("the database driver does not support arrays: open the database with github.com/jackc/pgx/v5/stdlib")

func (s *store) checkDriver(ctx context.Context) error {
	if s.Name() != dialect.Postgres {
		return nil
	}
	var n int
	err := s.db.QueryRowContext(ctx, `SELECT cardinality(CAST($1 AS text[]))`, []string{"a", "b"}).Scan(&n)
	if err != nil && strings.HasPrefix(err.Error(), "sql: converting argument") { // database/sql has no type for this error
		return fmt.Errorf("%w: %w", errDriver, err)
	}
	return dialect.Explain(err)
}

// conn runs fn on one connection.
func (s *store) conn(ctx context.Context, fn func(ctx context.Context, c *sql.Conn) error) error {
	if s.keeper == nil {
		return s.Pool.Conn(ctx, fn)
	}
	return s.Pool.Do(ctx, func(ctx context.Context) error { return s.keeper.use(ctx, s.epoch, s.routine, fn) })
}

// tx runs fn in a transaction; see [dbpool.Pool.Short].
func (s *store) tx(ctx context.Context, fn func(ctx context.Context, tx dialect.Querier) error) error {
	return s.txWith(ctx, nil, fn)
}

// txWith runs steps and then fn in a transaction; see [dbpool.Runner.ShortWith].
func (s *store) txWith(ctx context.Context, steps []dbpool.Step, fn func(ctx context.Context, tx dialect.Querier) error) error {
	return s.conn(ctx, func(ctx context.Context, c *sql.Conn) error {
		if s.Name() == dialect.Postgres && s.keeper.keeps(c) {
			return s.ShortWith(ctx, c, append([]dbpool.Step{{Text: `SELECT ` + setLockLimit}}, steps...), fn)
		}
		return s.ShortWith(ctx, c, steps, fn)
	})
}

// write runs fn, which sends text: one statement that may wait for a lock. It commits by itself, so the
// server holds its locks during no round trip, and a silent connection holds none.
func (s *store) write(ctx context.Context, text string, fn func(ctx context.Context, c *sql.Conn, text string) error) error {
	text = s.words.Replace(text)
	return s.conn(ctx, func(ctx context.Context, c *sql.Conn) error {
		if s.keeper.keeps(c) {
			return fn(ctx, c, withLockLimit(text))
		}
		return fn(ctx, c, text)
	})
}

// exec runs one statement by itself and returns how many rows it changed.
func (s *store) exec(ctx context.Context, text string, args ...any) (changed int64, err error) {
	err = s.write(ctx, text, func(ctx context.Context, c *sql.Conn, text string) error {
		changed, err = s.Exec(ctx, c, text, args...)
		return err
	})
	return changed, err
}

// rows runs one query by itself.
func (s *store) rows(ctx context.Context, scan func(*sql.Rows) error, text string, args ...any) error {
	text = s.words.Replace(text)
	if s.keeper == nil {
		return s.Rows(ctx, s.db, scan, text, args...) // the pool replaces a broken connection and runs the query again
	}
	return s.conn(ctx, func(ctx context.Context, c *sql.Conn) error { return s.Rows(ctx, c, scan, text, args...) })
}

// primary returns the [dialect.ServerID] of the server that c writes to. It asks in a transaction,
// because a proxy may send other queries to a replica.
func (s *store) primary(ctx context.Context, c *sql.Conn) (server int64, err error) {
	err = s.ShortWith(ctx, c, nil, func(ctx context.Context, tx dialect.Querier) error {
		return s.Row(ctx, tx, `SELECT `+dialect.ServerID).Scan(&server)
	})
	return server, err
}

// witnessed returns a copy of s whose statements run in the current epoch of k, which may be nil.
func (s *store) witnessed(k *keeper) *store {
	own := *s
	if k != nil {
		own.keeper, own.epoch = k, k.now()
	}
	return &own
}

// list returns a list of n parameters that begins with $from.
func list(from, n int) string {
	return numbered(from, strings.TrimSuffix(strings.Repeat("$?, ", n), ", "))
}

// anyOf returns n copies of a condition, joined by OR. It numbers each $? in them, beginning with $from.
func anyOf(from, n int, condition string) string {
	return numbered(from, strings.Repeat("("+condition+") OR ", n-1)+"("+condition+")")
}

// cases returns n branches of a CASE, with two parameters each. They begin with $from.
func cases(from, n int) string {
	return numbered(from, strings.Repeat("WHEN $? THEN {postgres CAST(}$?{postgres  AS bigint)} ", n))
}

// numbered numbers each $? in text, beginning with $from.
func numbered(from int, text string) string {
	var b strings.Builder
	for i, piece := range strings.Split(text, "$?") {
		if i > 0 {
			fmt.Fprintf(&b, "$%d", from+i-1)
		}
		b.WriteString(piece)
	}
	return b.String()
}
