package dbpool

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"sync"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
)

// Tx is a transaction for code that needs a [sql.Tx], such as a handler. BEGIN and ROLLBACK have the
// deadline of the [Pool]; for COMMIT see commit.go. The caller must call [Tx.End].
type Tx struct {
	SQL  *sql.Tx
	Conn *sql.Conn // nil on SQLite

	pool   *Pool
	driver txDriver
	ctx    context.Context    // the caller's
	calls  timedContext       // for the calls that deadline.go limits
	cancel context.CancelFunc // cancels calls; nil on SQLite
	watch  commitWatch

	mu      sync.Mutex
	state   txState
	timer   callTimer
	idle    time.Duration // the server's timeout for the idle transaction
	discard bool          // Conn must not be reused
}

type txState int

const (
	txNone     txState = iota // not begun yet, committed or rolled back
	txOpen                    // must be committed or rolled back
	txReleased                // End has released the connection
)

// txDriver is the part of a [Tx] that depends on the database driver. It is implemented by [plainTx],
// [mysqlTx] and [pgxTx]. Tx.mu is locked during all calls.
type txDriver interface {
	// begin starts the transaction on Tx.Conn.
	begin(options *sql.TxOptions) (*sql.Tx, error)
	// setInterruptible specifies whether canceling the caller's context must interrupt the running call.
	setInterruptible(on bool)
	// commit commits an open transaction; see [Tx.CommitBy].
	commit(block func(ctx context.Context) error) error
	// rollback rolls an open transaction back.
	rollback() error
	// closeSocket makes the running call fail, if the driver's socket is known.
	closeSocket()
	// release restores the session, and closes Tx.Conn if it must not be reused. Tx.Conn may be nil.
	release()
}

// maxBeginAttempts is the number of closed connections that Begin tries, as [sql.DB.BeginTx] does.
const maxBeginAttempts = 3

// Begin starts a transaction that rolls back and releases its locks when ctx is canceled. While all
// connections of the pool are in use, it waits without a deadline.
//
// If the driver supports it, BEGIN is sent with the first statement. That statement then returns
// [dialect.ErrNoAnswer] if the server does not confirm BEGIN within the pool's deadline.
func (p *Pool) Begin(ctx context.Context, level sql.IsolationLevel) (*Tx, error) {
	return p.beginTx(ctx, level, false)
}

// BeginForHandler is [Pool.Begin] for a transaction whose connection is passed to a handler. The
// caller must run the first statement itself, with a deadline.
func (p *Pool) BeginForHandler(ctx context.Context, level sql.IsolationLevel) (*Tx, error) {
	return p.beginTx(ctx, level, true)
}

func (p *Pool) beginTx(ctx context.Context, level sql.IsolationLevel, forHandler bool) (t *Tx, err error) {
	options := &sql.TxOptions{Isolation: level}
	for attempt := 1; ; attempt++ {
		t = &Tx{pool: p, ctx: ctx}
		t.driver = plainTx{t}
		if err = t.begin(options, forHandler); err == nil {
			return t, nil
		}
		t.End(err)
		switch acquired, silent := t.Conn != nil, errors.Is(err, dialect.ErrNoAnswer); {
		case !acquired && silent && p.conns.Full():
		case !acquired, silent, attempt >= maxBeginAttempts, !errors.Is(err, driver.ErrBadConn):
			return nil, err
		}
	}
}

func (t *Tx) begin(options *sql.TxOptions, forHandler bool) (err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.pool.dialect.Shared() {
		err = t.beginOnServer(options, forHandler)
	} else {
		t.SQL, err = t.pool.db.BeginTx(t.ctx, options)
	}
	if t.SQL != nil {
		t.state = txOpen
	}
	return err
}

// beginOnServer acquires a connection, selects its txDriver, and starts the transaction.
func (t *Tx) beginOnServer(options *sql.TxOptions, forHandler bool) error {
	parent := t.ctx
	mysql := t.pool.dialect.Name() == dialect.MySQL
	if mysql { // database/sql would roll back without a deadline, and not restore the session
		parent = context.WithValue(context.WithoutCancel(t.ctx), commitWatchKey{}, &t.watch)
	}
	if t.calls.Context, t.cancel = context.WithCancel(parent); mysql {
		t.driver = newMySQLTx(t)
		defer t.driver.setInterruptible(false)
	}
	err := t.acquire()
	if err == nil {
		if !mysql {
			t.selectPgx(forHandler)
		}
		err = t.within(func() (err error) {
			t.SQL, err = t.driver.begin(options)
			return err
		})
	}
	if t.SQL != nil {
		t.pool.conns.shared.transactions.Add(1)
	}
	switch {
	case err != nil && t.ctx.Err() != nil:
		return t.ctx.Err()
	case err == nil && t.discard: // the response arrived just after the deadline
		return NoAnswer(t.pool.patience, context.DeadlineExceeded)
	}
	return err
}

// acquire is [Pool.Take] with the timer and the context that the transaction needs anyway.
func (t *Tx) acquire() error {
	if err := t.ctx.Err(); err != nil {
		return err
	}
	err := t.within(func() (err error) {
		t.Conn, err = t.pool.db.Conn(t.calls.Context)
		return err
	})
	if !t.discard {
		return err
	}
	if t.Conn != nil { // it arrived just after the deadline
		_ = t.Conn.Close()
		t.Conn = nil
	}
	return NoAnswer(t.pool.patience, context.DeadlineExceeded)
}

// Do is [Pool.Do] for statements in the transaction, with fewer allocations. All statements of fn
// share the deadline. After a timeout the transaction is unusable. fn must not call methods of t.
func (t *Tx) Do(fn func(ctx context.Context) error) error {
	if t.Conn == nil {
		return fn(t.ctx)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.driver.setInterruptible(true)
	defer t.driver.setInterruptible(false)
	if err := t.ctx.Err(); err != nil {
		return err
	}
	err := t.within(func() error { return fn(&t.calls) })
	switch { // the driver reports both as a cancellation of t.calls
	case err != nil && t.ctx.Err() != nil:
		return t.ctx.Err()
	case t.discard:
		return NoAnswer(t.pool.patience, context.DeadlineExceeded)
	}
	return err
}

// LimitIdle makes the server end the transaction if it is idle for so long. Zero means no limit. It
// costs one round trip on PostgreSQL, and two on MySQL and MariaDB.
func (t *Tx) LimitIdle(limit time.Duration) error {
	if t.Conn == nil || IdleSeconds(limit) == 0 {
		return nil
	}
	t.ExpectIdle(limit)
	text, args := t.pool.idleText(limit), []any(nil)
	if _, onPgx := t.driver.(*pgxTx); onPgx { // only a statement with arguments can be sent with BEGIN
		text, args = `SELECT `+IdleOnPostgres(`$1`), []any{IdleSeconds(limit)}
	}
	return t.pool.Do(t.ctx, func(ctx context.Context) error {
		_, err := t.SQL.ExecContext(ctx, text, args...)
		return err
	})
}

// ExpectIdle is [Tx.LimitIdle] for a caller that saves the round trip: its next statement contains
// [IdleOnPostgres] or [IdleOnMySQL].
func (t *Tx) ExpectIdle(limit time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.idle = limit
}

// Commit commits, unless the context of Begin is canceled. It waits while the server works on the
// COMMIT. After an error the transaction may still be committed.
func (t *Tx) Commit() error { return t.CommitBy(nil) }

// CommitBy is [Tx.Commit] for a caller that saves a round trip on MariaDB: block runs its last
// statement together with COMMIT and [RestoreOnMySQL].
func (t *Tx) CommitBy(block func(ctx context.Context) error) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case t.ctx.Err() != nil:
		return context.Cause(t.ctx)
	case t.state != txOpen:
		return sql.ErrTxDone
	}
	return t.driver.commit(block)
}

// ErrEndedByFunction is the error of an InTx whose function has ended the transaction.
var ErrEndedByFunction = errors.New("the function of InTx has called Commit or Rollback: remove that call, and return nil to commit, or an error to roll back")

// EndedByCaller reports whether a commit has failed with err because code that received [Tx.SQL] has
// committed or rolled back itself. database/sql returns the same error for a canceled context.
func (t *Tx) EndedByCaller(err error) bool {
	return t.ctx.Err() == nil && errors.Is(err, sql.ErrTxDone)
}

// Rollback rolls back. It returns [sql.ErrTxDone] if the transaction or its context has already ended.
func (t *Tx) Rollback() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.rollback()
}

func (t *Tx) rollback() error {
	if t.state != txOpen {
		return sql.ErrTxDone
	}
	t.state = txNone
	return t.driver.rollback()
}

// End rolls the transaction back if it is still open, and releases the connection. cause is why the
// transaction has failed, or nil. Later calls have no effect.
func (t *Tx) End(cause error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	_ = t.rollback()                              // if the connection is lost, the server rolls back
	if t.state == txReleased || t.cancel == nil { // nil on SQLite
		return
	}
	t.state = txReleased
	defer t.cancel()
	if t.SQL != nil {
		t.pool.conns.shared.transactions.Add(-1)
	}
	if t.Conn != nil && dialect.TroubleOf(cause) == dialect.ReadOnly {
		t.discard = true
		defer t.pool.clean(t.ctx, cause)
	}
	if t.driver.release(); t.Conn != nil {
		_ = t.Conn.Close() // fails only if it is closed already
	}
}

// Ended reports whether [Tx.End] was called.
func (t *Tx) Ended() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.state == txReleased
}

// plainTx is the txDriver for SQLite and for PostgreSQL drivers other than pgx. It relies on
// database/sql to roll back when the context is canceled.
type plainTx struct{ t *Tx }

func (d plainTx) begin(options *sql.TxOptions) (*sql.Tx, error) {
	return d.t.Conn.BeginTx(d.t.calls.Context, options)
}

func (plainTx) setInterruptible(bool) {}
func (plainTx) closeSocket()          {}

func (d plainTx) commit(func(context.Context) error) error {
	t := d.t
	if t.state = txNone; t.Conn == nil {
		return t.SQL.Commit()
	}
	return t.watchedCommit(func() error {
		if err := t.SQL.Commit(); err != nil {
			return err
		}
		return t.calls.Err() // the driver may have sent a cancel request, after which success proves nothing
	})
}

func (d plainTx) rollback() error { return d.t.within(d.t.SQL.Rollback) }

func (d plainTx) release() {
	// After a cancellation, database/sql may be closing the connection right now.
	if t := d.t; t.Conn != nil && t.discard && t.calls.Err() == nil {
		Discard(t.Conn)
	}
}
