package dbpool

import (
	"context"
	"database/sql"
	"errors"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/db/pgxpipe"
)

// pgxTx is the txDriver for pgx.
//
// A pgx connection is not safe for concurrent use, and a handler may use it directly. So only the
// handler's goroutine ends its transaction. Other goroutines close the socket, and nothing else.
type pgxTx struct {
	t          *Tx
	conn       pgxConn
	pipe       *pgxpipe.Pipe // nil if BEGIN was not deferred
	forHandler bool

	ctx      driverContext
	closable atomic.Bool      // canceling the caller's context may close the socket
	stop     func() bool      // stops watching the caller's context
	native   pgx.BatchResults // contains the result of [Tx.Pgx]
}

// selectPgx switches to pgxTx if the connection is one of pgx.
func (t *Tx) selectPgx(forHandler bool) {
	_ = t.Conn.Raw(func(raw any) error { // if the connection is closed, BEGIN fails too
		conn := pgxConnOf(raw)
		if conn.Conn == nil {
			return nil
		}
		timeout := t.pool.patience
		if forHandler { // the first statement has a deadline of its own
			timeout = 0
		}
		t.driver = &pgxTx{t: t, conn: conn, forHandler: forHandler, pipe: pgxpipe.DeferBegin(conn.Conn, timeout)}
		return nil
	})
}

func (d *pgxTx) begin(options *sql.TxOptions) (*sql.Tx, error) {
	d.ctx.Context = context.WithoutCancel(d.t.ctx) //nolint:fatcontext // set once for each transaction
	d.closable.Store(true)
	d.stop = context.AfterFunc(d.t.ctx, d.closeSocketSoon)
	tx, err := d.t.Conn.BeginTx(&d.ctx, options)
	if err == nil && d.defers() {
		d.t.pool.deferring.Store(tx, d)
	}
	return tx, err
}

func (*pgxTx) setInterruptible(bool) {}
func (d *pgxTx) closeSocket()        { d.conn.closeSocket() }

// grace is how long a transaction on pgx may take to end after its context is canceled. A handler that
// returns in this time receives the error of its context, and its connection stays usable.
const grace = 100 * time.Millisecond

// closeSocketSoon makes the server roll back, even if the handler ignores its context.
func (d *pgxTx) closeSocketSoon() {
	time.AfterFunc(grace, func() {
		if d.closable.Swap(false) {
			d.closeSocket()
			d.abandon()
		}
	})
}

// abandon releases the connection after its socket was closed, unless a handler may still use it.
//
// A handler may wait inside database/sql, which closes a bad sql.Conn only after the transaction has
// ended. That handler does not use the connection, and only a rollback lets it continue.
func (d *pgxTx) abandon() {
	t := d.t
	if !d.forHandler {
		t.End(nil)
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case t.state != txOpen:
	case errors.Is(t.Conn.Raw(func(any) error { return nil }), sql.ErrConnDone):
		_ = t.rollback()
	default:
		time.AfterFunc(grace, d.abandon)
	}
}

func (d *pgxTx) commit(func(context.Context) error) error {
	t := d.t
	if !d.closable.Swap(false) { // the context was just canceled, and the socket is being closed
		return context.Cause(t.ctx)
	}
	t.state = txNone
	return t.watchedCommit(d.sendCommit)
}

func (d *pgxTx) sendCommit() (err error) {
	t, sent := d.t, false
	_ = t.Conn.Raw(func(any) error { // database/sql closes rows on its own goroutine, but not during Raw
		if sent = !d.conn.wrapped && d.conn.canCommit(); sent {
			err = d.conn.commit(t.ctx)
			d.ctx.over = d.conn.isOver()
		}
		return nil
	})
	// A user's driver must see the COMMIT, and only database/sql can close rows that are still open.
	if !sent {
		t.watch.beyondCaller.Store(true)
		return t.SQL.Commit()
	}
	_ = t.SQL.Commit() // tells database/sql and pgx, and rolls back if a deferred statement has failed
	return err
}

func (d *pgxTx) rollback() error {
	t := d.t
	err := t.within(t.SQL.Rollback)
	if !d.closable.Swap(false) {
		t.discard = true
	}
	if t.ctx.Err() != nil { // as with other drivers
		return sql.ErrTxDone
	}
	return err
}

func (d *pgxTx) release() {
	t := d.t
	if d.stop(); d.defers() {
		t.pool.deferring.Delete(t.SQL)
	}
	if d.native != nil { // others must not reach the connection through it; this sends nothing
		_ = d.native.Close()              // closes the transaction if the server has ended it
		_ = d.native.Tx().Rollback(ended) // closes it if the connection is lost
	}
	// After a failed BEGIN, the socket may be closing, or the pipe may still expect that BEGIN.
	unusable := t.SQL == nil && (!d.closable.Swap(false) || d.pipe != nil)
	if t.discard || unusable || d.pipe.TimedOut() {
		Discard(t.Conn)
	}
	if d.pipe.TimedOut() {
		t.pool.clean(t.ctx, dialect.ErrNoAnswer)
	}
}

// defers reports whether [Pool.Defer] accepts statements. A handler may bypass the pipe with a batch,
// and a user's driver must see each statement.
func (d *pgxTx) defers() bool { return d.pipe != nil && !d.forHandler && !d.conn.wrapped }

// Defer runs a statement with the next statement of tx or with its COMMIT, which then returns its error.
// That requires a [pgxpipe.Pipe] and a transaction from [Pool.Begin] of this pool. Otherwise Defer
// returns false without calling statement, and the caller must run the statement itself.
func (p *Pool) Defer(ctx context.Context, tx *sql.Tx, statement func() pgxpipe.Statement) (deferred bool, err error) {
	found, ok := p.deferring.Load(tx)
	if !ok {
		return false, nil
	}
	d := found.(*pgxTx)
	_ = d.t.Conn.Raw(func(any) error { // if the connection is closed, the caller's own attempt reports it
		deferred, err = pgxpipe.Defer(ctx, d.conn.Conn, statement())
		return nil
	})
	return deferred, err
}

// Pgx returns the transaction as a native pgx transaction, or nil with other drivers. A statement must
// have run before. The caller must not commit or roll back. After [Tx.End] the result is closed.
func (t *Tx) Pgx() pgx.Tx {
	t.mu.Lock()
	defer t.mu.Unlock()
	d, onPgx := t.driver.(*pgxTx)
	if !onPgx || d.native == nil && t.state == txReleased {
		return nil
	}
	if d.native == nil { // database/sql has sent BEGIN already, so the batch stays empty, and sends nothing
		var batch pgx.Batch
		batch.BeginTx(pgx.TxOptions{})
		batch.QueuedQueries = nil
		d.native = d.conn.SendBatch(t.ctx, &batch)
	}
	return d.native.Tx()
}

// RunsOn reports whether conn is the transaction's pgx connection.
func (t *Tx) RunsOn(conn any) bool {
	d, onPgx := t.driver.(*pgxTx)
	return onPgx && conn == d.conn.Conn
}

// driverContext is the context with which a transaction begins on pgx. It has the caller's values, and
// does not end with the caller's context: database/sql would then roll back on its own goroutine, while
// a handler may be using the connection. pgx's driver keeps the context for its Commit.
type driverContext struct {
	context.Context

	over bool // COMMIT was sent, so the driver must not send it; see [pgxConn.commit]
}

// Deadline implements [context.Context].
func (*driverContext) Deadline() (time.Time, bool) { return time.Time{}, false }

// Done implements [context.Context].
func (c *driverContext) Done() <-chan struct{} {
	if c.over {
		return ended.Done()
	}
	return nil
}

// Err implements [context.Context].
func (c *driverContext) Err() error {
	if c.over {
		return ended.Err()
	}
	return nil
}
