package dbpool

import (
	"context"
	"database/sql/driver"
	"fmt"
	"reflect"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
)

// A COMMIT must not be cancelled. If PostgreSQL waits for a synchronous standby, a cancel request only
// ends the wait: the commit succeeds and becomes visible, although a failover would lose it. If the
// connection is just closed, the server keeps waiting, and keeps the transaction's locks.
//
// pgx sends a cancel request whenever one of its statements is interrupted, and has no option against
// it. It sends none if ReceiveMessage times out. So this file sends COMMIT as a message of the protocol.

// pgxConn is a connection of pgx. The zero value stands for that of another driver.
type pgxConn struct {
	*pgx.Conn

	wrapped bool // by a driver of the user
}

// hasPgx is implemented by the connections of pgx's driver for database/sql.
type hasPgx interface{ Conn() *pgx.Conn }

// pgxConnOf returns the connection of pgx behind a driver's connection.
func pgxConnOf(raw any) pgxConn {
	inner, ok := find[hasPgx, driver.Conn](raw, wrappersMost)
	if !ok {
		return pgxConn{}
	}
	return pgxConn{Conn: inner.Conn(), wrapped: reflect.TypeOf(raw).String() != "*stdlib.Conn"}
}

// canCommit reports whether the connection is in a transaction that has not failed, and has no
// unread results.
func (c pgxConn) canCommit() bool {
	return c.Conn != nil && !c.IsClosed() && !c.PgConn().IsBusy() && c.PgConn().TxStatus() == 'T'
}

// isOver reports whether the server has no transaction that the driver must end.
func (c pgxConn) isOver() bool { return c.IsClosed() || c.PgConn().TxStatus() == 'I' }

// commit sends COMMIT, and waits for the answer or for [pgxConn.stopWaiting].
//
// Afterwards the caller must call the driver's own Commit, so that the driver's transaction ends too.
// That call normally gets [ended], and so fails without a round trip. But a tracer or a wrapping
// driver would report this failure. For these, commit leaves an empty transaction open.
func (c pgxConn) commit(ctx context.Context) error {
	tracer, text := c.tracer(), "COMMIT"
	if tracer != nil || c.wrapped {
		text = "COMMIT; BEGIN"
	}
	if tracer == nil {
		return c.sendCommit(text)
	}
	ctx = tracer.TraceQueryStart(ctx, c.Conn, pgx.TraceQueryStartData{SQL: text})
	err := c.sendCommit(text)
	tracer.TraceQueryEnd(ctx, c.Conn, pgx.TraceQueryEndData{Err: err})
	return err
}

// sendCommit returns the result of the first statement of text.
func (c pgxConn) sendCommit(text string) error {
	pg := c.PgConn()
	pg.Frontend().SendQuery(&pgproto3.Query{String: text})
	err := pg.Frontend().Flush()
	var result error
	committed := false
	for err == nil {
		var msg pgproto3.BackendMessage
		msg, err = pg.ReceiveMessage(context.Background())
		switch msg := msg.(type) {
		case *pgproto3.CommandComplete:
			committed = true
		case *pgproto3.ErrorResponse:
			if !committed {
				result = pgconn.ErrorResponseToPgError(msg)
			}
		case *pgproto3.ReadyForQuery:
			return result
		}
	}
	if c.close(); committed {
		return nil
	}
	return fmt.Errorf("no answer to COMMIT: %w", unansweredError{err})
}

// unansweredError corrects the error of ReceiveMessage, which says that the call may be repeated.
type unansweredError struct{ error }

func (unansweredError) SafeToRetry() bool { return false }
func (e unansweredError) Unwrap() error   { return e.error }

// tracer returns the connection's tracer, or nil. The connection keeps the answer, because Config makes
// a deep copy.
func (c pgxConn) tracer() pgx.QueryTracer {
	const key = "seambus: tracer"
	data := c.PgConn().CustomData()
	kept, known := data[key]
	if !known {
		kept = c.Config().Tracer
		data[key] = kept
	}
	tracer, _ := kept.(pgx.QueryTracer)
	return tracer
}

// stopWaiting makes a running commit fail. Another goroutine may call it. The connection must be
// closed afterwards.
func (c pgxConn) stopWaiting() { _ = c.PgConn().Conn().SetDeadline(time.Now()) }

// closeSocket makes the running call and all later ones fail. Another goroutine may call it.
func (c pgxConn) closeSocket() { _ = c.PgConn().Conn().Close() }

// close closes the connection without waiting for the server, and without a cancel request.
func (c pgxConn) close() {
	if !c.IsClosed() { // otherwise pgx may be sending a cancel request for a statement
		c.stopWaiting()
		_ = c.Close(context.Background()) // it is closed also after an error
	}
}

// ended is a context that has ended.
var ended = func() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}()

// unconfirmed returns the error of a COMMIT whose context has ended before the answer.
func unconfirmed(ctx context.Context) error {
	return fmt.Errorf("the database has not confirmed the commit, which may still succeed: %w", ctx.Err())
}

// CommitPgx commits tx, the outermost transaction of conn. If ctx ends meanwhile, it closes conn and
// sends no cancel request.
//
// If conn is nil, pgx may send such a request. Then a success after the end of ctx is an error too.
func CommitPgx(ctx context.Context, conn *pgx.Conn, tx pgx.Tx) error {
	return pgxConn{Conn: conn}.commitWithin(ctx, tx.Commit)
}

// commitWithin commits until ctx ends. ofDriver is the driver's own Commit.
func (c pgxConn) commitWithin(ctx context.Context, ofDriver func(context.Context) error) error {
	if ctx.Err() != nil || ctx.Done() == nil || !c.canCommit() {
		err := ofDriver(ctx)
		if err == nil && ctx.Err() != nil {
			return unconfirmed(ctx)
		}
		return err
	}
	interrupted := make(chan struct{})
	stop := context.AfterFunc(ctx, func() {
		defer close(interrupted)
		c.stopWaiting()
	})
	err := c.commit(ctx)
	if !stop() {
		<-interrupted
		if c.close(); err != nil {
			err = unconfirmed(ctx)
		}
	}
	if c.isOver() {
		ctx = ended
	}
	if ofDriver(ctx) != nil && !c.isOver() { // the empty transaction is still open
		c.close()
	}
	return err
}
