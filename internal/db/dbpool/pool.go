// Package dbpool runs statements and transactions on a pool of connections. It gives each call a
// deadline, closes bad connections, and commits without a cancel request.
//
// In reading order: pool.go has the deadlines, and runner.go runs statements. tx.go runs a
// transaction for user code, with deadline.go and commit.go for its timeouts, and tx_pgx.go and
// tx_mysql.go for the drivers. shorttx.go and steps.go run transactions without user code.
//
// database.go has [Database], through which all parts of a process share what they know about a pool.
// Each pool has one judge: outage.go keeps its verdict, work.go and server.go have its two questions,
// full.go tells a busy process from a server that hangs, and lost.go says when an outage or a silence has lasted.
//
// connections.go divides a pool's connections, and idle.go ends transactions of frozen processes.
package dbpool

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
)

const (
	// Patience is how long a server may take to answer. After a failover, or behind a firewall that
	// has lost its state, a connection may stay open and never answer again.
	Patience = 15 * time.Second
	// LongPatience is for statements that may read a whole table, and for which no event waits.
	LongPatience = 10 * time.Minute

	pingPatience = 2 * time.Second // for idle connections, after another one did not answer
	pingPause    = 5 * time.Second // between two such tests, if only callers' deadlines have passed
)

// Pool gives the calls to a database server a deadline, and closes connections that are silent or
// read-only. The outbox, the inbox and the transport sql reach their databases through it. On
// SQLite it sets no deadline and closes nothing. It is safe for concurrent use.
type Pool struct {
	db       *sql.DB
	conns    Connections
	dialect  dialect.Dialect
	patience time.Duration // zero means no deadline
	idle     time.Duration // see Idle

	cleaning sync.Mutex
	pinged   time.Time            // guarded by cleaning
	blocks   atomic.Pointer[bool] // see hasBlocks

	deferring sync.Map // *pgxTx by *sql.Tx; see Defer
}

// NewPool returns a Pool for db. With a patience of zero, calls have only the caller's deadline.
// If db is nil, the caller brings its own connection to [Pool.Do], and no connections are closed.
func NewPool(db *sql.DB, d dialect.Dialect, patience time.Duration) *Pool {
	return &Pool{db: db, conns: Of(db).Connections(), dialect: d, patience: patience, idle: idleMost}
}

// Connections returns the connections of the database.
func (p *Pool) Connections() Connections { return p.conns }

// Do calls fn with a deadline. If fn misses it or finds the database read-only, the idle
// connections probably have the same problem. Do then closes the bad ones, so that later calls do
// not fail on each of them in turn.
func (p *Pool) Do(ctx context.Context, fn func(ctx context.Context) error) error {
	if _, timed := ctx.(*timedContext); timed || !p.dialect.Shared() || ctx.Err() != nil {
		return fn(ctx)
	}
	within := ctx
	if p.patience > 0 {
		var cancel context.CancelFunc
		within, cancel = context.WithTimeoutCause(ctx, p.patience, errPatience)
		defer cancel()
	}
	err := fn(within)
	if err != nil && within.Err() != nil && ctx.Err() == nil {
		err = NoAnswer(p.patience, err)
	}
	p.clean(ctx, err)
	return err
}

var errPatience = fmt.Errorf("%w", context.DeadlineExceeded) // differs from a caller's deadline

// NoAnswer returns the error of a call that has taken longer than patience.
func NoAnswer(patience time.Duration, err error) error {
	return fmt.Errorf("%w within %v (a silent connection, a full pool, a lock or a slow statement): %w", dialect.ErrNoAnswer, patience, err)
}

// Began estimates when the call began that has just returned err.
func Began(err error) time.Time {
	if errors.Is(err, dialect.ErrNoAnswer) {
		return time.Now().Add(-Patience)
	}
	return time.Now()
}

// Conn is like [Pool.Do], and gives fn one connection.
func (p *Pool) Conn(ctx context.Context, fn func(ctx context.Context, c *sql.Conn) error) error {
	return p.Do(ctx, func(ctx context.Context) error {
		c, err := p.db.Conn(ctx)
		if err != nil {
			return err
		}
		defer func() { _ = c.Close() }() // fails only if c is closed already
		if err = fn(ctx, c); p.dialect.Shared() && dialect.TroubleOf(err) == dialect.ReadOnly {
			Discard(c)
		}
		return err
	})
}

// Take returns a connection that the caller keeps, and must close.
func (p *Pool) Take(ctx context.Context) (c *sql.Conn, err error) {
	err = p.Do(ctx, func(ctx context.Context) error {
		c, err = p.db.Conn(ctx)
		return err
	})
	return c, err
}

// clean closes the idle connections that have the same problem as the one that returned err.
func (p *Pool) clean(ctx context.Context, err error) {
	switch {
	case err == nil, p.db == nil:
	case errors.Is(context.Cause(ctx), errPatience): // an outer call of Do cleans
	case dialect.TroubleOf(err) == dialect.ReadOnly: // a former primary; new connections may reach the new one
		if p.cleaning.TryLock() {
			defer p.cleaning.Unlock()
			p.closeIdle(ctx, true)
			if p.conns.pgx != nil {
				p.conns.pgx.Reset() // it also closes the busy ones when they return
			}
		}
	case errors.Is(err, dialect.ErrNoAnswer):
		if p.cleaning.TryLock() {
			defer p.cleaning.Unlock()
			p.closeIdle(ctx, false)
		}
	case errors.Is(ctx.Err(), context.DeadlineExceeded) && p.cleaning.TryLock():
		go func() { // the caller has no time left
			defer p.cleaning.Unlock()
			if time.Since(p.pinged) > pingPause {
				p.pinged = time.Now()
				p.closeIdle(context.WithoutCancel(ctx), false)
			}
		}()
	}
}

// closeIdle takes all idle connections at the same time. It closes all of them, or only those that
// do not answer. SetMaxIdleConns(0) would close them too, but its former value cannot be read.
func (p *Pool) closeIdle(ctx context.Context, all bool) {
	var taken, done sync.WaitGroup
	idle := p.conns.idle()
	taken.Add(idle)
	for range idle {
		done.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, pingPatience)
			defer cancel()
			c, err := p.db.Conn(ctx)
			taken.Done()
			if err != nil {
				return
			}
			if all || c.PingContext(ctx) != nil {
				Discard(c)
			}
			taken.Wait() // otherwise another goroutine gets the same connection
			_ = c.Close()
		})
	}
	done.Wait()
}

// Unknowns returns what the pool could not find out about its driver, and what follows from that. A
// start logs each text as a warning.
func (p *Pool) Unknowns(ctx context.Context) (texts []string) {
	if !p.dialect.Shared() {
		return nil
	}
	hasPgx := false
	_ = p.Conn(ctx, func(_ context.Context, c *sql.Conn) error { // other calls report an outage
		return c.Raw(func(raw any) error {
			hasPgx = pgxConnOf(raw).Conn != nil
			if mysql := p.dialect.Name() == dialect.MySQL; mysql && socketOf(raw) == nil {
				texts = append(texts, "the driver's socket was not found, so a COMMIT on a silent connection may wait forever: set readTimeout")
			} else if !mysql && !hasPgx {
				texts = append(texts, "no connection of pgx was found, so a cancelled COMMIT may stop waiting for a standby: use pgx's driver")
			}
			return nil
		})
	})
	// A handle that keeps no idle connection probably takes them from a pool.
	if s := p.db.Stats(); hasPgx && p.conns.Size() == 0 && s.Idle == 0 && s.MaxIdleClosed > 0 {
		texts = append(texts, "the size of the pool was not found, so slow handlers may take all connections: "+
			"call db.SetMaxOpenConns, or use pgxdb.WithPools")
	}
	return texts
}
