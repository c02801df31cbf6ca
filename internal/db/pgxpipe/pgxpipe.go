// Package pgxpipe saves round trips on pgx connections. It defers statements whose result is not
// needed yet, such as BEGIN and the INSERT of an event, and sends them with the next request.
//
// A [Pipe] sits between pgx and its socket, so database/sql still uses pgx's own driver, and the
// server receives all statements unchanged and in their original order. Only errors move: if a
// deferred statement fails, the server skips the next request, which returns that error instead.
//
// pgxpipe.go defers statements, and wire.go sends them and consumes their responses.
package pgxpipe

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
)

// maxBytes limits the deferred arguments of a connection, and the request that they are sent with.
const maxBytes = 64 << 10

// Pipe is the buffer of one connection. Like the connection, it is not safe for concurrent use.
type Pipe struct {
	socket   net.Conn
	w        io.Writer
	r        *bufio.Reader
	prepares bool // the connection uses named prepared statements

	deferBegin bool         // the next BEGIN from pgx is deferred
	queued     []statement  // not sent yet
	size       int          // of the queued arguments
	sent       []statement  // their responses have not been read yet
	replies    bytes.Buffer // messages that pgx reads before those from the server
	out        []byte       // reused for requests
	err        error        // fails all later requests

	timeout  time.Duration // for the response to BEGIN; zero means none
	timer    *time.Timer
	timedOut atomic.Bool
}

// statement is a deferred statement in its wire format.
type statement struct {
	text     string // empty if bind refers to a prepared statement
	bind     pgproto3.Bind
	begins   bool
	atCommit bool
	done     func(rows int64, err error)
}

const dataKey = "seambus: pipe"

// Enable gives the connection that is opened with config a [Pipe]. It has the signature of pgx's
// BeforeConnect hooks, and never fails. It does nothing if there is a tracer, which would miss
// deferred statements, or if the connection must use the simple protocol.
func Enable(_ context.Context, config *pgx.ConnConfig) error {
	if config.Tracer != nil || config.DefaultQueryExecMode == pgx.QueryExecModeSimpleProtocol {
		return nil
	}
	build, next := config.BuildFrontend, config.AfterConnect
	prepares := config.DefaultQueryExecMode == pgx.QueryExecModeCacheStatement && config.StatementCacheCapacity > 0
	var pipes sync.Map // by frontend, because pgx may try several hosts
	config.BuildFrontend = func(r io.Reader, w io.Writer) *pgproto3.Frontend {
		p := &Pipe{w: w, r: bufio.NewReader(r), prepares: prepares}
		frontend := build(wire{p}, wire{p})
		pipes.Store(frontend, p)
		return frontend
	}
	config.AfterConnect = func(ctx context.Context, conn *pgconn.PgConn) error {
		if p, ok := pipes.LoadAndDelete(conn.Frontend()); ok {
			p.(*Pipe).socket = conn.Conn()
			conn.CustomData()[dataKey] = p
		}
		if next == nil {
			return nil
		}
		return next(ctx, conn)
	}
	return nil
}

// of returns the pipe of conn, or nil.
func of(conn *pgx.Conn) *Pipe {
	p, _ := conn.PgConn().CustomData()[dataKey].(*Pipe)
	return p
}

// Enabled reports whether conn has a [Pipe].
func Enabled(conn *pgx.Conn) bool { return of(conn) != nil }

// ready returns the pipe of conn if the connection is between two requests and has this transaction
// status. Unread bytes could be a part of a message, which the pipe must not split.
func ready(conn *pgx.Conn, status byte) *Pipe {
	pg := conn.PgConn()
	if pg.IsClosed() || pg.IsBusy() || pg.TxStatus() != status || pg.Frontend().ReadBufferLen() > 0 {
		return nil
	}
	return of(conn)
}

// DeferBegin defers the BEGIN that pgx is about to send on conn. It returns nil if it cannot.
//
// The server confirms BEGIN before it runs the next statement. If that takes longer than timeout,
// the pipe closes the connection, and the statement fails with dialect.ErrNoAnswer. The statement
// itself may take any time. A timeout of zero disables this check.
//
// The transaction's first statement must not be a pgx batch, which may bypass the pipe.
func DeferBegin(conn *pgx.Conn, timeout time.Duration) *Pipe {
	p := ready(conn, idle)
	if p != nil {
		p.deferBegin, p.timeout = true, timeout
	}
	return p
}

// TimedOut reports whether the server has failed to confirm a BEGIN in time. p may be nil. Any
// goroutine may call it.
func (p *Pipe) TimedOut() bool { return p != nil && p.timedOut.Load() }

// Statement is a statement that can be deferred. Its rows are discarded.
type Statement struct {
	Text string
	Args []any

	// AtCommit means that the last argument is a flag, which is set to true if nothing but COMMIT
	// follows the statement. The transaction has then acquired all its locks, including those of its
	// deferred triggers; see [RunTriggers].
	AtCommit bool

	// Done receives the number of affected rows or the error. It may be nil, and it must not use the
	// connection. It is not called if the statement never runs.
	Done func(rows int64, err error)
}

// Exec defers s until the next request in the transaction of conn. It runs s immediately if conn has
// no [Pipe], has no usable transaction, or has too many deferred bytes.
func Exec(ctx context.Context, conn *pgx.Conn, s Statement) error {
	if deferred, err := Defer(ctx, conn, s); deferred || err != nil {
		return err
	}
	tag, err := conn.Exec(ctx, s.Text, s.Args...)
	if s.Done != nil {
		s.Done(tag.RowsAffected(), err)
	}
	return err
}

// Defer is like [Exec], but returns false instead of running s. It copies the arguments.
func Defer(ctx context.Context, conn *pgx.Conn, s Statement) (deferred bool, err error) {
	p := ready(conn, inTransaction)
	if p == nil || ctx.Err() != nil {
		return false, nil //nolint:nilerr // running the statement returns the usual error
	}
	next := statement{text: s.Text, atCommit: s.AtCommit, done: s.Done}
	var prepared *pgconn.StatementDescription
	if p.prepares {
		if prepared, err = conn.Prepare(ctx, s.Text, s.Text); err != nil { // one round trip per connection
			return false, err
		}
		next.text, next.bind.PreparedStatement = "", prepared.Name
	}
	var args pgx.ExtendedQueryBuilder
	if err := args.Build(conn.TypeMap(), prepared, s.Args); err != nil {
		return false, err
	}
	size := p.size + len(next.text)
	for _, value := range args.ParamValues {
		size += len(value) + 1
	}
	if size > maxBytes || ready(conn, inTransaction) == nil {
		return false, nil
	}
	next.bind.Parameters, next.bind.ParameterFormatCodes = args.ParamValues, args.ParamFormats
	p.queued, p.size = append(p.queued, next), size
	return true, nil
}
