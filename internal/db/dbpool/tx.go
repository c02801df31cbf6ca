package dbpool

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seambus/seambus/internal/db/dialect"
)

// Tx is a transaction for code that needs a [sql.Tx], such as a handler. BEGIN and ROLLBACK have the
// deadline of the [Pool]; for COMMIT see commit.go. The caller must call [Tx.End].
//
// A connection of pgx is not safe for concurrent use, and a handler may use it directly. So only the
// handler's goroutine ends its transaction. Other goroutines close the socket, and nothing else.
type Tx struct {
	SQL  *sql.Tx
	Conn *sql.Conn // nil on SQLite

	pool   *Pool
	ctx    context.Context    // the caller's
	own    context.Context    // ends when a call is interrupted
	cancel context.CancelFunc // ends own
	stop   func() bool        // after it, the end of ctx no longer starts abandon or closeSocketSoon
	raw    any                // on MySQL: the driver's connection

	forHandler bool
	adopted    bool // by package mysqlpipe
	pgx        pgxConn
	closable   atomic.Bool      // on pgx: the end of ctx may close the socket
	handlers   pgx.BatchResults // on pgx: has the result of [Tx.Pgx]

	waits atomic.Bool    // on MySQL: the end of ctx must interrupt the running call
	timed timedContext   // own, for calls under timer
	armed sync.WaitGroup // done when timer is stopped, or has interrupted the call

	driver driverContext
	watch  commitWatch

	mu      sync.Mutex
	timer   *time.Timer   // of within; all its calls share it
	idle    time.Duration // the limit that the server has
	done    bool          // SQL is committed or rolled back
	discard bool          // Conn must not be used again
	ended   bool
}

// adopter is implemented by the connections of package mysqlpipe.
type adopter interface {
	AdoptNextTx()
	NoteCommit()
}

// beginsMost is on how many closed connections Begin tries, as [sql.DB.BeginTx] does.
const beginsMost = 3

// Begin starts a transaction that cannot commit after ctx has ended, and then gives up its locks.
// While all connections of the pool are in use, it waits without a deadline.
func (p *Pool) Begin(ctx context.Context, level sql.IsolationLevel) (*Tx, error) {
	return p.beginTx(ctx, level, false)
}

// BeginForHandler is [Pool.Begin] for a transaction whose connection a handler gets. The caller runs the
// first statement itself, with a deadline. If the driver can, it sends BEGIN together with that statement.
func (p *Pool) BeginForHandler(ctx context.Context, level sql.IsolationLevel) (*Tx, error) {
	return p.beginTx(ctx, level, true)
}

func (p *Pool) beginTx(ctx context.Context, level sql.IsolationLevel, forHandler bool) (t *Tx, err error) {
	options := &sql.TxOptions{Isolation: level}
	if !p.dialect.Shared() {
		t = &Tx{pool: p, ctx: ctx}
		t.SQL, err = p.db.BeginTx(ctx, options)
		return t, err
	}
	for tries := 1; ; tries++ {
		t = &Tx{pool: p, ctx: ctx, forHandler: forHandler}
		if err = t.begin(options); err == nil {
			return t, nil
		}
		t.End(err)
		switch taken, silent := t.Conn != nil, errors.Is(err, dialect.ErrNoAnswer); {
		case !taken && silent && p.conns.Full():
		case !taken, silent, tries >= beginsMost, !errors.Is(err, driver.ErrBadConn):
			return nil, err
		}
	}
}

// begin takes a connection and starts the transaction on it.
func (t *Tx) begin(options *sql.TxOptions) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	mysql := t.pool.dialect.Name() == dialect.MySQL
	if mysql {
		// When ctx ends, database/sql would roll back without a deadline, and not restore the session.
		t.own, t.cancel = context.WithCancel(context.WithValue(context.WithoutCancel(t.ctx), commitWatchKey{}, &t.watch))
		t.waits.Store(true)
		defer t.waits.Store(false)
		t.stop = context.AfterFunc(t.ctx, t.abandon)
	} else {
		t.own, t.cancel = context.WithCancel(t.ctx)
	}
	t.timed.Context = t.own
	err := t.take()
	if err == nil {
		_ = t.Conn.Raw(func(raw any) error { t.prepare(raw); return nil })
		ctx := t.own
		if t.pgx.Conn != nil {
			ctx = t.detach()
		}
		err = t.within(t.pool.patience, func() (err error) {
			t.SQL, err = t.Conn.BeginTx(ctx, options)
			return err
		})
	}
	if err != nil && t.ctx.Err() != nil {
		err = t.ctx.Err()
	} else if err == nil && t.discard { // the answer came just too late
		err = NoAnswer(t.pool.patience, context.DeadlineExceeded)
	}
	if t.done = t.SQL == nil; !t.done {
		t.pool.conns.shared.transactions.Add(1)
	}
	if t.done && t.pgx.Conn != nil && !t.closable.Swap(false) {
		t.discard = true
	}
	return err
}

// prepare notes the driver's connection, and tells the drivers of this module how to begin.
func (t *Tx) prepare(raw any) {
	if t.pool.dialect.Name() == dialect.MySQL {
		t.raw = raw
	} else {
		t.pgx = pgxConnOf(raw)
	}
	if c, ok := raw.(lateBeginner); ok && t.forHandler {
		c.BeginWithNextStatement()
	}
	if c, ok := raw.(adopter); ok {
		c.AdoptNextTx()
		t.adopted = true
	}
}

// take is [Pool.Take] with the timer and the context that the transaction has anyway.
func (t *Tx) take() error {
	if err := t.ctx.Err(); err != nil {
		return err
	}
	err := t.within(t.pool.patience, func() (err error) {
		t.Conn, err = t.pool.db.Conn(t.own)
		return err
	})
	if !t.discard {
		return err
	}
	if t.Conn != nil { // it came just too late
		_ = t.Conn.Close()
		t.Conn = nil
	}
	return NoAnswer(t.pool.patience, context.DeadlineExceeded)
}

// detach returns the context for a transaction on pgx, and lets the end of ctx close the socket instead.
func (t *Tx) detach() context.Context {
	t.driver.Context = context.WithoutCancel(t.ctx) //nolint:fatcontext // set once for each transaction
	t.closable.Store(true)
	t.stop = context.AfterFunc(t.ctx, t.closeSocketSoon)
	return &t.driver
}

// grace is how long a transaction on pgx may take to end after its context has ended. A handler that
// returns in this time gets the error of its context, and its connection stays usable.
const grace = 100 * time.Millisecond

// closeSocketSoon makes the server roll back, even if the handler ignores its context.
func (t *Tx) closeSocketSoon() {
	time.AfterFunc(grace, func() {
		if t.closable.Swap(false) {
			t.pgx.closeSocket()
			t.leave()
		}
	})
}

// leave gives up the connection after its socket was closed, unless a handler may still use it.
//
// A handler may wait inside database/sql, which closes a bad sql.Conn only after the transaction has
// ended. That handler does not use the connection, and only a rollback lets it go on.
func (t *Tx) leave() {
	if !t.forHandler {
		t.End(nil)
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case t.done:
	case errors.Is(t.Conn.Raw(func(any) error { return nil }), sql.ErrConnDone):
		_ = t.rollback()
	default:
		time.AfterFunc(grace, t.leave)
	}
}

// Pgx returns the transaction as one of pgx's own, or nil with other drivers. The caller must not
// commit it or roll it back. After [Tx.End] it is closed.
func (t *Tx) Pgx() pgx.Tx {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case t.handlers != nil:
	case t.pgx.Conn == nil, t.ended:
		return nil
	default:
		// database/sql has sent BEGIN already, so the batch stays empty, and sends nothing.
		var batch pgx.Batch
		batch.BeginTx(pgx.TxOptions{})
		batch.QueuedQueries = nil
		t.handlers = t.pgx.SendBatch(t.ctx, &batch)
	}
	return t.handlers.Tx()
}

// closePgx closes the result of [Tx.Pgx] before others get its connection. It sends nothing.
func (t *Tx) closePgx() {
	if t.handlers != nil {
		_ = t.handlers.Close()              // closes the transaction if the server has ended it
		_ = t.handlers.Tx().Rollback(ended) // closes it if the connection is lost
	}
}

// RunsOn reports whether conn is the transaction's connection of pgx.
func (t *Tx) RunsOn(conn any) bool { return conn == t.pgx.Conn }

// Ended reports whether [Tx.End] was called.
func (t *Tx) Ended() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.ended
}

// abandon ends a transaction on MySQL whose context has ended.
func (t *Tx) abandon() {
	if t.waits.Load() {
		t.cancel()
	}
	t.End(nil)
}

// within is [Pool.Do] for calls that have no context of their own. The caller has locked mu.
func (t *Tx) within(patience time.Duration, call func() error) error {
	if !t.pool.dialect.Shared() || t.pool.patience == 0 {
		return call()
	}
	t.arm(patience)
	err := call()
	if late := t.disarm(); late && err != nil {
		err = NoAnswer(patience, err)
	}
	t.pool.clean(t.ctx, err)
	return err
}

func (t *Tx) arm(d time.Duration) {
	t.armed.Add(1)
	if t.timer == nil {
		t.timer = time.AfterFunc(d, t.expire)
	} else {
		t.timer.Reset(d)
	}
}

// disarm stops the timer. If it is too late for that, disarm waits for expire.
func (t *Tx) disarm() (late bool) {
	if t.timer.Stop() {
		t.armed.Done()
		return false
	}
	t.armed.Wait()
	return true
}

// expire runs between arm and disarm, while their caller has locked mu.
func (t *Tx) expire() {
	defer t.armed.Done()
	if t.watch.running.Load() {
		t.watchCommit()
	} else {
		t.interrupt()
	}
}

func (t *Tx) interrupt() {
	t.discard = true
	t.cancel()
	if t.pgx.Conn != nil {
		t.pgx.closeSocket()
	} else if socket := socketOf(t.raw); socket != nil {
		_ = socket.Close()
	}
}

// timedContext is the context of a call that the timer of a [Tx] interrupts. So [Pool.Do] needs no
// deadline of its own.
type timedContext struct{ context.Context }

// Do is [Pool.Do] for statements in the transaction, with fewer allocations. All statements of fn
// share the deadline. After it the transaction cannot be used. fn must not call methods of t.
func (t *Tx) Do(fn func(ctx context.Context) error) error {
	if t.Conn == nil {
		return fn(t.ctx)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.waits.Store(true)
	defer t.waits.Store(false)
	if err := t.ctx.Err(); err != nil {
		return err
	}
	err := t.within(t.pool.patience, func() error { return fn(&t.timed) })
	switch { // the driver reports both as a cancellation of own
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
	if t.pgx.Conn != nil { // only a statement with arguments can travel with BEGIN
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

// limited reports whether the server has a limit for the idle time.
func (t *Tx) limited() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.idle > 0
}

// Commit commits, unless the context of Begin has ended. It waits while the server works on the
// COMMIT. After an error the transaction may still be committed.
func (t *Tx) Commit() error { return t.CommitBy(nil) }

// CommitBy is [Tx.Commit] for a caller that saves a round trip on MariaDB: block runs its last
// statement together with COMMIT and [RestoreOnMySQL].
func (t *Tx) CommitBy(block func(ctx context.Context) error) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ctx.Err() != nil {
		return context.Cause(t.ctx)
	}
	if t.done {
		return sql.ErrTxDone
	}
	if t.pgx.Conn != nil {
		if !t.closable.Swap(false) { // ctx has just ended; closing the socket would cancel the COMMIT
			return context.Cause(t.ctx)
		}
		t.done = true
		return t.commit(t.commitOnPgx)
	}
	if block == nil {
		t.done = true
		return t.commit(t.SQL.Commit)
	}
	if err := t.commit(func() error { return block(&t.timed) }); err != nil {
		return err
	}
	t.idle = 0
	if t.adopted {
		_ = t.Conn.Raw(func(raw any) error { raw.(adopter).NoteCommit(); return nil })
	}
	_ = t.finish(t.pool.patience, t.SQL.Commit) // only tells database/sql
	return nil
}

// ErrEndedByFunction is the error of an InTx whose function has ended the transaction.
var ErrEndedByFunction = errors.New("the function of InTx has called Commit or Rollback: remove that call, and return nil to commit, or an error to roll back")

// EndedByCaller reports whether a commit has failed with err because code that was given [Tx.SQL] has
// committed or rolled back itself. database/sql returns the same error after the context has ended.
func (t *Tx) EndedByCaller(err error) bool {
	return t.ctx.Err() == nil && errors.Is(err, sql.ErrTxDone)
}

// Rollback rolls back. It returns [sql.ErrTxDone] if the transaction or its context has ended before.
func (t *Tx) Rollback() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.rollback()
}

func (t *Tx) rollback() error {
	if t.done {
		return sql.ErrTxDone
	}
	err := t.finish(t.pool.patience, t.SQL.Rollback)
	if t.pgx.Conn == nil {
		return err
	}
	if !t.closable.Swap(false) {
		t.discard = true
	}
	if t.ctx.Err() != nil { // as with other drivers
		return sql.ErrTxDone
	}
	return err
}

func (t *Tx) finish(patience time.Duration, call func() error) error {
	if t.done {
		return sql.ErrTxDone
	}
	t.done = true
	return t.within(patience, call)
}

// End rolls the transaction back if it is still open, and gives up the connection. cause is why the
// transaction has failed, or nil. Later calls have no effect.
func (t *Tx) End(cause error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	_ = t.rollback()                // if the connection is lost, the server rolls back
	if t.ended || t.cancel == nil { // nil on SQLite
		return
	}
	t.ended = true
	defer t.cancel()
	if t.SQL != nil {
		t.pool.conns.shared.transactions.Add(-1)
	}
	if t.stop != nil {
		t.stop()
	}
	if t.Conn == nil {
		return
	}
	t.closePgx()
	if dialect.TroubleOf(cause) == dialect.ReadOnly {
		t.discard = true
		defer t.pool.clean(t.ctx, cause)
	}
	limited := t.pool.dialect.Name() == dialect.MySQL && t.idle > 0
	if limited && !t.discard {
		t.discard = t.pool.Do(t.own, t.restore) != nil
	}
	// If own has ended, database/sql may be closing the connection of another driver than pgx right now.
	if t.discard && (limited || t.pgx.Conn != nil || t.own.Err() == nil) {
		Discard(t.Conn)
	}
	_ = t.Conn.Close() // fails only if it is closed already
}

func (t *Tx) restore(ctx context.Context) error {
	_, err := t.Conn.ExecContext(ctx, RestoreOnMySQL)
	return err
}
