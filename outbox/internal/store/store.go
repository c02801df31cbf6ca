// Package store contains the SQL of package outbox. Each statement is written once for all
// databases; [dialect.Statement] describes the notation.
package store

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"math"
	"strings"
	"sync/atomic"
	"time"

	"github.com/seambus/seambus/internal/dialect"
)

// Store runs the outbox's statements. It is safe for concurrent use. Times come from the server's
// clock, which all processes share. On SQLite they come from this process's clock.
type Store struct {
	*dialect.Runner

	db       *sql.DB
	prefix   string
	patience time.Duration
	visible  atomic.Bool // a relay may read and mark all rows
	denied   denied      // set by Prepare
}

// Patience is the default timeout of one statement on a server. A firewall may drop a connection
// without an error. Without a timeout a statement would then wait for a quarter of an hour, until
// the kernel closes the connection.
const Patience = time.Minute

// Open returns a Store for the tables of db whose names begin with prefix. The tables must exist.
// On a server, patience is the timeout of each statement, and of each short transaction, of a relay
// or an operator. The callers' own transactions have no timeout.
func Open(ctx context.Context, db *sql.DB, prefix string, patience time.Duration) (*Store, error) {
	d, err := dialect.For(db)
	if err != nil {
		return nil, err
	}
	if err := d.Check(ctx, db, dialect.SetOutbox, prefix); err != nil {
		return nil, err
	}
	return &Store{Runner: dialect.NewRunner(db, d, prefix), db: db, prefix: prefix, patience: patience}, nil
}

// Prepare prepares the statements that run for each event and each poll. It ignores errors, because
// some users may not run all of them: relays and operators need no right to insert. It also reads
// the user's rights, so call it before the store is shared.
func (s *Store) Prepare(ctx context.Context) {
	s.denied = s.probeRights(ctx)
	texts := []string{insertText(1, false), insertText(1, true), headsText, stragglersText}
	if s.Name() == dialect.SQLite {
		texts = append(texts, markText)
	}
	for _, text := range texts {
		_ = s.Runner.Prepare(ctx, text) // the statement then runs unprepared, and returns its error
	}
}

// bounded adds the timeout of one statement on a server.
func (s *Store) bounded(ctx context.Context) (context.Context, context.CancelFunc) {
	if !s.Shared() {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, s.patience)
}

// row runs a query for one row.
func (s *Store) row(ctx context.Context, text string, args []any, into ...any) error {
	ctx, cancel := s.bounded(ctx)
	defer cancel()
	return s.Row(ctx, s.db, text, args...).Scan(into...)
}

// collect returns the result of scan for each row of a query.
func collect[T any](ctx context.Context, s *Store, scan func(*sql.Rows) (T, error), text string, args ...any) ([]T, error) {
	ctx, cancel := s.bounded(ctx)
	defer cancel()
	return dialect.Collect(ctx, s.Runner, s.db, scan, text, args...)
}

// begin has the statements that start a transaction. Its isolation level is always read committed,
// because the database may have another default. On SQLite the transaction takes the write lock at
// once: if it read first and another process wrote meanwhile, SQLite would refuse the lock.
var begin = map[dialect.Name][]string{
	dialect.SQLite:   {`BEGIN IMMEDIATE`},
	dialect.Postgres: {`BEGIN ISOLATION LEVEL READ COMMITTED`},
	dialect.MySQL:    {`SET TRANSACTION ISOLATION LEVEL READ COMMITTED`, `START TRANSACTION`},
}

// tx runs fn in a transaction. It does not use sql.Tx, whose Commit and Rollback have no context:
// on a dropped connection they would wait until the kernel closes it. Here each statement has a
// timeout, BEGIN and COMMIT too. tx closes a server's connection if BEGIN, COMMIT or ROLLBACK
// failed on it, or if it is read-only. A read-only connection may lead to a former primary, or it
// may keep a session default that new sessions no longer have.
func (s *Store) tx(ctx context.Context, fn func(ctx context.Context, tx dialect.Querier) error) error {
	within, cancel := s.bounded(ctx)
	defer cancel()
	conn, err := s.db.Conn(within)
	if err != nil {
		return err
	}
	for _, text := range begin[s.Name()] {
		if err == nil {
			_, err = conn.ExecContext(within, text)
		}
	}
	doubt := err != nil
	if err == nil {
		err = fn(within, conn)
	}
	if err == nil {
		_, err = conn.ExecContext(within, `COMMIT`)
		doubt = err != nil
	}
	if err != nil && !s.Shared() {
		within = context.WithoutCancel(ctx) // SQLite's file always answers, so ROLLBACK needs no timeout
	}
	if err != nil {
		_, failed := conn.ExecContext(within, `ROLLBACK`)
		doubt = doubt || failed != nil || dialect.TroubleOf(err) == dialect.ReadOnly
	}
	if doubt && s.Shared() {
		_ = conn.Raw(func(any) error { return driver.ErrBadConn }) // closes it
	}
	if closeErr := conn.Close(); err == nil && !errors.Is(closeErr, sql.ErrConnDone) {
		err = closeErr
	}
	return err
}

// in converts microseconds from now, by the database's clock, to a time by this process's clock. It
// limits them to the range of [time.Duration]: another program may have written the year 9999 for
// "never".
func in(micros int64) time.Time {
	const most = math.MaxInt64 / int64(time.Microsecond)
	return time.Now().Add(time.Duration(min(max(micros, -most), most)) * time.Microsecond)
}

// inIf is like in, but returns zero for NULL.
func inIf(micros sql.NullInt64) time.Time {
	if !micros.Valid {
		return time.Time{}
	}
	return in(micros.Int64)
}

// until returns the microseconds from now to t. It returns zero if t has passed.
func until(t time.Time) int64 { return max(time.Until(t), 0).Microseconds() }

// Channel returns the PostgreSQL channel to which [Store.Notify] sends. It is empty on other
// databases.
func (s *Store) Channel() string {
	if s.Name() != dialect.Postgres {
		return ""
	}
	return s.prefix + "outbox"
}

// Notify wakes the listeners. It uses a separate connection, because PostgreSQL commits
// transactions with a NOTIFY one at a time: in the business transactions it would cost most of the
// commit rate.
func (s *Store) Notify(ctx context.Context) error {
	if s.Channel() == "" {
		return nil
	}
	_, err := s.db.ExecContext(ctx, `SELECT pg_notify($1, '')`, s.Channel())
	return err
}

// ListenQuery returns the LISTEN statement for a channel that [Store.Channel] returned.
func ListenQuery(channel string) (string, error) {
	return `LISTEN ` + channel, dialect.CheckPrefix(strings.TrimSuffix(channel, "outbox"))
}
