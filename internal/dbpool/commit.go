package dbpool

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/seambus/seambus/internal/dialect"
)

// A COMMIT may be slow for good reasons: deferred triggers run, or the server waits for a standby.
// So its deadline moves on while the server reports that it is still committing. If the connection
// is silent, or the caller's context ends, the connection is closed without a cancel request; see
// hangup.go. The result of such a COMMIT is unknown.

// slowCommit is after how long a COMMIT is watched. A faster one costs no goroutine.
const slowCommit = 50 * time.Millisecond

// commitWatch is the state of the COMMIT of a [Tx].
type commitWatch struct {
	running  atomic.Bool
	patience time.Duration
	pgx      pgxConn // nil with other drivers

	mu       sync.Mutex
	returned bool
	stop     context.CancelFunc // ends the watch, if it has begun
}

// commit runs a call that contains COMMIT. The caller has locked mu.
func (t *Tx) commit(call func() error) error {
	if t.Conn == nil {
		return call()
	}
	w := &t.watch
	w.patience = max(t.pool.patience, t.idle)
	if w.pgx != nil {
		t.driver.state.Store(detaching)
	}
	w.running.Store(true)
	t.arm(slowCommit)
	err := call()
	w.finish()
	t.disarm()
	w.running.Store(false)
	err = t.commitResult(err)
	t.pool.clean(t.ctx, err)
	return err
}

// commitResult returns what the caller learns about a COMMIT that has returned err.
func (t *Tx) commitResult(err error) error {
	w := &t.watch
	switch {
	case err == nil && t.discard && w.pgx != nil:
		closeHungUp(w.pgx)
	case err == nil && w.pgx == nil && t.pool.dialect.Name() == dialect.Postgres:
		err = t.own.Err() // the driver may have sent a cancel request, after which success proves nothing
	}
	switch {
	case err == nil, !t.discard:
		return err
	case t.ctx.Err() != nil:
		return unconfirmed(t.ctx)
	}
	return NoAnswer(w.patience, err)
}

// begin returns a context that ends when the COMMIT has returned.
func (w *commitWatch) begin(values context.Context) context.Context {
	w.mu.Lock()
	defer w.mu.Unlock()
	ctx, stop := context.WithCancel(context.WithoutCancel(values))
	w.stop = stop
	if w.returned {
		stop()
	}
	return ctx
}

func (w *commitWatch) finish() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.returned = true
	if w.stop != nil {
		w.stop()
	}
}

// watchCommit waits until the COMMIT returns, or closes its connection. The timer of t calls it.
func (t *Tx) watchCommit() {
	running := t.watch.begin(t.ctx)
	wanted, stop := context.WithCancel(running)
	defer stop()
	if t.watch.pgx != nil { // MySQL's driver commits whatever the context does
		defer context.AfterFunc(t.ctx, stop)()
	}
	t.awaitSilence(wanted)
	switch {
	case running.Err() != nil:
	case t.watch.pgx != nil:
		t.discard = true
		hangUp(t.watch.pgx)
	default:
		t.interrupt()
	}
}

// awaitSilence returns when ctx ends, or when the server has shown no sign of the COMMIT for the
// time of the patience. It asks after half of this time, so the server has the other half to answer.
func (t *Tx) awaitSilence(ctx context.Context) {
	if t.pool.patience == 0 {
		<-ctx.Done()
		return
	}
	began, half := time.Now(), t.watch.patience/2
	for busy := true; busy; {
		select {
		case <-ctx.Done():
			return
		case <-time.After(half):
		}
		asking, stop := context.WithTimeout(ctx, half)
		busy = t.ctx.Err() == nil && t.stillCommits(asking, time.Since(began))
		if !busy {
			<-asking.Done() // the answer to the COMMIT may be on its way
		}
		stop()
	}
}

// committingText finds the sessions whose COMMIT has run for $1 seconds. It needs no rights, because
// each user sees its own sessions. It does not look for one session, because a pooler hides which
// session a connection has. So another slow COMMIT may delay the end of a silent connection.
const committingText = `SELECT count(*) > 0 FROM
{postgres pg_stat_activity WHERE datname = current_database() AND state = 'active' AND query ILIKE 'commit%'
  AND date_part('epoch', clock_timestamp() - query_start) >= $1}
{mysql information_schema.processlist WHERE db = database() AND info = 'COMMIT' AND time >= floor($1)}`

// stillCommits asks the server, on another connection, whether it works on a COMMIT of this age.
func (t *Tx) stillCommits(ctx context.Context, age time.Duration) (busy bool) {
	s := t.pool.dialect.Statement(committingText)
	err := t.pool.db.QueryRowContext(ctx, s.Text, s.Args(age.Seconds()/2)...).Scan(&busy)
	if err != nil && t.pool.conns.Full() { // no connection is free to ask, so the caller's deadline decides
		_, busy = t.ctx.Deadline()
	}
	return busy
}

// driverContext is the context with which a transaction begins. pgx keeps it, and sends a cancel
// request if it ends during the COMMIT. So it stops following its parent when the COMMIT starts.
// [context.WithoutCancel] and [context.AfterFunc] would cost each transaction several allocations.
type driverContext struct {
	context.Context

	patience time.Duration // of the pool
	state    atomic.Int32
}

type patienceKey struct{}

// Value implements [context.Context].
func (c *driverContext) Value(key any) any {
	if key == (patienceKey{}) {
		return c
	}
	return c.Context.Value(key)
}

// BeginPatience tells a driver whether ctx is that of [Pool.Begin], and how long BEGIN may take. Such a
// driver may send BEGIN later, if it keeps this deadline. Zero means none.
func BeginPatience(ctx context.Context) (patience time.Duration, ours bool) {
	c, ours := ctx.Value(patienceKey{}).(*driverContext)
	if !ours {
		return 0, false
	}
	return c.patience, true
}

// The states of a driverContext.
const (
	attached int32 = iota
	detaching
	detached
)

// isDetached decides at its first call after the COMMIT was asked for. If the parent has ended by then,
// no COMMIT is sent. database/sql may be rolling back instead, and this must not wait for the server.
func (c *driverContext) isDetached() bool {
	if c.state.Load() == detaching && c.Context.Err() == nil {
		c.state.Store(detached)
	}
	return c.state.Load() == detached
}

// Done implements [context.Context].
func (c *driverContext) Done() <-chan struct{} {
	if c.isDetached() {
		return nil
	}
	return c.Context.Done()
}

// Err implements [context.Context].
func (c *driverContext) Err() error {
	if c.isDetached() {
		return nil
	}
	return c.Context.Err()
}
