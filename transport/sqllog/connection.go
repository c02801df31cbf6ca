package sqllog

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/db/failover"
	"github.com/seambus/seambus/internal/flow/clock"
	"github.com/seambus/seambus/internal/safetext/errtext"
)

// Members take their connections from the pool, so a member that waits for a lock delays no other. The
// transport keeps one connection for all of them, which has two jobs:
//
//   - It is the reserve. If the pool has no connection for them, the members take turns on it. So they
//     renew their leases while handlers use all others. The server ends lock waits on it early.
//   - It is the witness of a crash, which breaks it. The server may then have lost the effects of messages
//     that a member has noted as handled. A pool replaces broken connections without a word. So members
//     use a connection only after the kept one has answered once more, and from the same server.
//
// When the kept connection is lost, an epoch ends, and each member reads again from the stored positions.
// While it is silent, members may have to wait for it, but their leases do not; see [keeper.useAny].

// keeper has the kept connection. It is safe for concurrent use.
type keeper struct {
	store      *store
	pingPause  time.Duration
	patience   time.Duration                    // how long a member waits for the pool or for its turn, before it tries the other
	lost       func(error)                      // called when an epoch has ended
	unchanged  func(error)                      // called if the pool has no successor for the kept connection
	background func(func(context.Context)) bool // runs a function until the transport is closed
	release    func()                           // tells the inbox that the pool has one connection more for handlers

	avoidUntil atomic.Int64            // since began; the pool has failed to give a connection
	turn       chan struct{}           // full while the kept connection is in use
	current    atomic.Pointer[keptUse] // nil while the kept connection is not in use
	closed     bool                    // guarded by turn

	// A change of conn, server or epoch needs turn and then mu. So either is enough to read them.
	mu     sync.Mutex
	conn   *sql.Conn // nil until the first use, and after it was lost
	server int64     // of conn
	epoch  int64
	known  map[any]bool // by dbpool.SessionOf: whether a connection leads to server
}

// keptUse is a call that has the kept connection.
type keptUse struct {
	since     time.Time
	interrupt func()
}

// knownMost limits the memory for connections that the pool may have closed long ago.
const knownMost = 256

var errEpoch = errors.New("the reserved connection was lost, so the server may have lost its latest commits")

// keepConnection starts the keeper if the pool is large enough. Otherwise members wait for the pool, as
// handlers do. The caller holds the lock.
func (t *Transport) keepConnection() {
	switch size := t.store.Pool.Connections().Size(); {
	case !t.store.Shared(): // SQLite has one writer at a time, and no server that could lose commits
	case size == 0 || size >= dbpool.SizeForLog:
		t.keeper = newKeeper(t)
		t.running.Go(func() { t.keeper.run(t.ctx) })
	default:
		t.cfg.logger.Warn("the pool is too small to reserve a connection for subscriptions; slow handlers may make them lose their partitions",
			"max_open", size, "needed", dbpool.SizeForLog)
	}
}

func newKeeper(t *Transport) *keeper {
	k := &keeper{
		store: t.store, release: t.store.Pool.Connections().Keep(),
		pingPause: min(t.cfg.Lease/3, dbpool.IdleConnTime), patience: min(t.cfg.Lease/6, t.cfg.poolWait),
		turn: make(chan struct{}, 1), known: make(map[any]bool),
		lost:       t.startAgain,
		background: func(fn func(context.Context)) bool { return t.start(func() { fn(t.ctx) }) },
		unchanged: func(err error) {
			if !t.probe.Away() {
				t.warn("cannot replace the subscriptions' reserved connection, keeping the old one", err)
			}
		},
	}
	k.avoidUntil.Store(math.MinInt64)
	return k
}

// startAgain makes all members read again, at once, because their goroutines may be waiting for the database.
// It logs only if one was still reading: a read-only server ends an epoch with each statement.
func (t *Transport) startAgain(cause error) {
	reading := false
	for _, m := range t.membersOf("") {
		reading = reading || slices.ContainsFunc(m.ownerships(), func(o *ownership) bool { return !o.gone.Load() })
		m.startAgain()
		signal(m.awake)
	}
	if reading {
		t.cfg.logger.Info("reserved connection lost, subscriptions resume from their stored positions", "error", errtext.Clean(cause))
	}
}

// joinEpoch makes the member read again if its epoch has ended. The keeper has told it already, but
// it may have taken a partition since then.
func (m *member) joinEpoch() {
	if k := m.log.keeper; k != nil {
		if now := k.now(); now != m.log.epoch {
			m.log.epoch = now
			m.startAgain()
		}
	}
}

// now returns the current epoch.
func (k *keeper) now() int64 {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.epoch
}

// use runs fn on a connection of this epoch. It returns [errEpoch] if the epoch has ended before. Routine
// work tries the kept connection first, so that an idle process opens no others for it.
func (k *keeper) use(ctx context.Context, epoch int64, routine bool, fn func(ctx context.Context, c *sql.Conn) error) error {
	for avoid := routine || time.Since(began) < time.Duration(k.avoidUntil.Load()); ctx.Err() == nil; avoid = false {
		if !avoid {
			if c := k.borrow(ctx, epoch); c != nil {
				return useBorrowed(ctx, c, fn)
			}
		}
		if k.awaitTurn(ctx) {
			defer k.endTurn()
			return k.useKept(ctx, epoch, fn)
		}
	}
	return ctx.Err()
}

// useAny runs fn on the kept connection or, if that is busy for long, on the first connection that becomes
// free. That one may lead to another server, or follow a crash.
func (k *keeper) useAny(ctx context.Context, fn func(ctx context.Context, c *sql.Conn) error) error {
	waiting, found := context.WithCancel(ctx)
	defer found()
	for borrowed := k.request(waiting, k.patience); ; borrowed = nil {
		select {
		case k.turn <- struct{}{}:
			defer k.endTurn()
			found()
			return k.useKept(ctx, k.epoch, fn)
		case c := <-borrowed:
			if c != nil {
				return useBorrowed(ctx, c, fn)
			}
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// request asks the pool for a connection after a delay. The channel delivers nil if the pool has failed.
// When wanted ends, a login goes on, and the pool gets its connection. Otherwise a distant server, whose
// logins take longer than a member waits, would never get a second connection.
func (k *keeper) request(wanted context.Context, delay time.Duration) <-chan *sql.Conn {
	result := make(chan *sql.Conn)
	started := k.background(func(ctx context.Context) {
		defer close(result)
		if clock.Sleep(wanted, delay); wanted.Err() != nil {
			return
		}
		c, err := k.store.Pool.Take(ctx)
		if err != nil {
			return
		}
		select {
		case result <- c:
		case <-wanted.Done():
			_ = c.Close() // fails only if c is closed already
		}
	})
	if !started {
		close(result)
	}
	return result
}

func useBorrowed(ctx context.Context, c *sql.Conn, fn func(ctx context.Context, c *sql.Conn) error) error {
	defer func() { _ = c.Close() }() // fails only if c is closed already
	err := fn(ctx, c)
	if dialect.TroubleOf(err) == dialect.ReadOnly {
		dbpool.Discard(c)
	}
	return err
}

// borrow returns a connection of the pool that leads to the server of this epoch, or nil.
func (k *keeper) borrow(ctx context.Context, epoch int64) *sql.Conn {
	k.mu.Lock()
	witnessed := k.epoch == epoch && k.conn != nil
	k.mu.Unlock()
	if !witnessed || k.store.Pool.Connections().Full() {
		return nil
	}
	within, cancel := context.WithTimeout(ctx, k.patience)
	defer cancel()
	var c *sql.Conn
	select {
	case c = <-k.request(within, 0):
	case <-within.Done():
	}
	if c == nil {
		k.avoidPool()
		return nil
	}
	if !k.vouch(ctx, epoch, c) {
		_ = c.Close() // fails only if c is closed already
		return nil
	}
	return c
}

// avoidPool is called if the pool was too slow. Each further statement could wait as long.
func (k *keeper) avoidPool() { k.avoidUntil.Store(int64(time.Since(began) + 3*k.patience)) }

// vouch reports whether c leads to the server of this epoch. It remembers the answer for a while.
func (k *keeper) vouch(ctx context.Context, epoch int64, c *sql.Conn) bool {
	session := dbpool.SessionOf(c)
	k.mu.Lock()
	same, known := k.known[session]
	current := k.epoch == epoch
	k.mu.Unlock()
	if known || !current {
		return same && current
	}
	within, cancel := context.WithTimeout(ctx, k.patience) // it may have gone silent while it was idle
	defer cancel()
	server, err := k.store.primary(within, c)
	if err != nil {
		dbpool.Discard(c)
		k.avoidPool()
		return false
	}
	if !k.awaitTurn(ctx) {
		return false
	}
	defer k.endTurn()
	check := ping
	if server != k.server {
		check = k.checkServer
	}
	if k.useKept(ctx, epoch, check) != nil {
		return false
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.known) >= knownMost {
		clear(k.known)
	}
	if session != nil {
		k.known[session] = server == k.server
	}
	return server == k.server
}

// checkServer fails if the kept connection is broken, or a pooler has another server behind it.
func (k *keeper) checkServer(ctx context.Context, kept *sql.Conn) error {
	server, err := k.store.primary(ctx, kept)
	if err == nil && server != k.server {
		return errEpoch
	}
	return err
}

func (k *keeper) awaitTurn(ctx context.Context) bool {
	select {
	case k.turn <- struct{}{}:
		return true
	case <-time.After(k.patience):
	case <-ctx.Done():
	}
	return false
}

func (k *keeper) endTurn() { <-k.turn }

// useKept runs fn on the kept connection. The caller has the turn. A driver closes the connection of an
// interrupted statement, even if it still succeeds, and then all members would read again. So fn may
// take a little longer than ctx.
func (k *keeper) useKept(ctx context.Context, epoch int64, fn func(ctx context.Context, c *sql.Conn) error) error {
	ctx, interrupt := context.WithCancel(ctx)
	defer interrupt()
	k.current.Store(&keptUse{time.Now(), interrupt})
	defer k.current.Store(nil)
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case k.closed || k.epoch != epoch:
		return errEpoch
	case k.conn == nil:
		if err := k.connect(ctx); err != nil {
			return err
		}
	}
	longer, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(k.patience, cancel) })()
	err := fn(longer, k.conn)
	if err != nil && longer.Err() != nil {
		err = errors.Join(ctx.Err(), err)
	}
	if longer.Err() != nil || err != nil && (errors.Is(err, errEpoch) || failover.MayHaveStopped(err) || ping(longer, k.conn) != nil) {
		dbpool.Discard(k.conn)
		k.endEpoch()
		k.lost(cmp.Or(err, ctx.Err()))
	}
	return err
}

// interruptAfter interrupts the call that has the kept connection, if it has run for d.
func (k *keeper) interruptAfter(d time.Duration) {
	if use := k.current.Load(); use != nil && time.Since(use.since) >= d {
		use.interrupt()
	}
}

// keeps reports whether c is the kept connection. k may be nil.
func (k *keeper) keeps(c *sql.Conn) bool {
	if k == nil {
		return false
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	return c == k.conn
}

// setLockLimit makes PostgreSQL end the lock waits of one transaction early. A setting of the session would
// reach other clients of a pooler.
const setLockLimit = `set_config('lock_timeout', '1s', true)`

// withLockLimit makes a statement set the limit itself. PostgreSQL checks the condition before it locks a row.
func withLockLimit(text string) string {
	return strings.Replace(text, "{lock limit}", `{postgres AND `+setLockLimit+` <> ''}`, 1)
}

// prepare makes c ready to be kept, and returns its server. On MySQL the limit for lock waits belongs to
// the session, so the pool must not get c back.
func (k *keeper) prepare(ctx context.Context, c *sql.Conn) (server int64, err error) {
	if k.store.Name() == dialect.MySQL {
		if _, err := c.ExecContext(ctx, `SET SESSION innodb_lock_wait_timeout = 1`); err != nil {
			return 0, err
		}
	}
	return k.store.primary(ctx, c)
}

func (k *keeper) connect(ctx context.Context) error {
	c, err := k.store.db.Conn(ctx)
	if err != nil {
		return err
	}
	server, err := k.prepare(ctx, c)
	if err != nil {
		dbpool.Discard(c)
		return err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.conn, k.server = c, server
	return nil
}

func (k *keeper) endEpoch() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.epoch++
	k.conn = nil
	clear(k.known)
}
