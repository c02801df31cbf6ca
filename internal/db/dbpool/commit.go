package dbpool

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/db/pgxpipe"
	"github.com/seambus/seambus/internal/flow/clock"
)

// A COMMIT may be slow for good reasons: deferred triggers run, or the server waits for a standby.
// So its deadline moves on while the server reports that it is still committing. If the connection
// is silent, or the caller's context ends, the connection is closed without a cancel request; see
// pgx.go. The result of such a COMMIT is unknown.

// slowCommit is after how long a COMMIT is watched. A faster one costs no goroutine.
const slowCommit = 50 * time.Millisecond

// commitWatch is the state of the COMMIT of a [Tx].
type commitWatch struct {
	running  atomic.Bool
	patience time.Duration
	// beyondCaller is set if ending the COMMIT would cancel it. It then goes on after the caller's context.
	beyondCaller atomic.Bool
	progress     atomic.Bool // see NoteCommitProgress

	mu       sync.Mutex
	returned bool
	stop     context.CancelFunc // ends the watch, if it has begun
}

type commitWatchKey struct{}

// NoteCommitProgress extends the deadline of the running commit. A MySQL connection calls it for each buffered
// INSERT, with the context of BeginTx or of the committing statement.
func NoteCommitProgress(ctx context.Context) {
	if w, ok := ctx.Value(commitWatchKey{}).(*commitWatch); ok {
		w.progress.Store(true)
	}
}

// watchedCommit runs a call that contains COMMIT. The caller has locked mu.
func (t *Tx) watchedCommit(call func() error) error {
	w := &t.watch
	w.patience = max(t.pool.patience, t.idle)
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
	switch {
	case err == nil, !t.discard:
		return err
	case t.ctx.Err() != nil:
		return unconfirmed(t.ctx)
	}
	return NoAnswer(t.watch.patience, err)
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
	d, onPgx := t.driver.(*pgxTx)
	if onPgx && !t.watch.beyondCaller.Load() { // MySQL's driver commits whatever the context does
		defer context.AfterFunc(t.ctx, stop)()
	}
	t.awaitSilence(wanted)
	switch {
	case running.Err() != nil:
	case onPgx:
		t.discard = true
		d.conn.stopWaiting()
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
		if !clock.Sleep(ctx, half) {
			return
		}
		asking, stop := context.WithTimeout(ctx, half)
		busy = (t.ctx.Err() == nil || t.watch.beyondCaller.Load()) && (t.watch.progress.Swap(false) || t.stillCommits(asking, time.Since(began)))
		if !busy {
			<-asking.Done() // the answer to the COMMIT may be on its way
		}
		stop()
	}
}

// committingText finds the sessions whose COMMIT has run for $1 seconds. It needs no rights, because
// each user sees its own sessions. It does not look for one session, because a pooler hides which
// session a connection has. So another slow COMMIT may delay the end of a silent connection. The
// statements that package pgxpipe sends with COMMIT count as a part of it.
const committingText = `SELECT count(*) > 0 FROM
{postgres pg_stat_activity WHERE datname = current_database() AND state = 'active'
  AND (query ILIKE 'commit%' OR query = '` + pgxpipe.RunTriggers + `' OR query LIKE 'INSERT INTO %at_commit%')
  AND date_part('epoch', clock_timestamp() - query_start) >= $1}
{mysql information_schema.processlist WHERE db = database() AND info = 'COMMIT' AND time >= floor($1)}`

// stillCommits asks the server, on another connection, whether it works on a COMMIT of this age.
func (t *Tx) stillCommits(ctx context.Context, age time.Duration) (busy bool) {
	s := t.pool.dialect.Statement(committingText)
	err := t.pool.db.QueryRowContext(ctx, s.Text, s.Args(age.Seconds()/2)...).Scan(&busy)
	switch {
	case err == nil:
	case t.watch.beyondCaller.Load(): // a server that cannot be asked may be full of waiting commits
		busy = t.pool.conns.Full() || dialect.TroubleOf(err) == dialect.Crowded
	case t.pool.conns.Full(): // no connection is free to ask, so the caller's deadline decides
		_, busy = t.ctx.Deadline()
	}
	return busy
}
