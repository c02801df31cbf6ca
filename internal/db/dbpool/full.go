package dbpool

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seambus/seambus/internal/db/dialect"
)

// A health check that times out has not seen the database. The service may be so busy that the check gets
// no connection or no CPU time, or the database may hang. This file tells the two apart: it pings the
// database in the background with a longer timeout, if possible on a connection outside the pool.

// ErrFull is wrapped by the error of a check that has only waited for a connection.
var ErrFull = errors.New("the pool is full")

var errLate = errors.New("the process or its database is slow")

// Overloaded reports whether err is that of a check that has timed out, although its database is not
// known to have failed; see [Health.Begin].
func Overloaded(err error) bool { return errors.Is(err, ErrFull) || errors.Is(err, errLate) }

// loginPatience is how long a new connection and its ping may take.
const loginPatience = 5 * time.Second

// Health follows the health checks of one database. It is safe for concurrent use.
type Health struct {
	conns Connections
	stop  <-chan struct{}

	mu      sync.Mutex
	failure error // of the latest check or ping that has reached for the database
	pinging bool
}

// NewHealth returns the Health of db. Its ping ends when stop is closed.
func NewHealth(db *sql.DB, stop <-chan struct{}) *Health {
	return &Health{conns: Of(db).Connections(), stop: stop}
}

// Begin is called before a check. Pass the check's error to explain. If the check has timed out, explain
// returns an error for which [Overloaded] is true, unless the database is known not to answer. In a full
// pool, that error wraps [ErrFull]. explain returns other errors unchanged, and does not block.
//
// Checks that run together share one explain, so that they agree even if the ping ends between them.
func (h *Health) Begin() (explain func(err error, timedOut bool) error) {
	full, waits := h.conns.Full(), h.conns.waits()
	known := sync.OnceValue(func() error { return h.failure }) // called with the lock
	return func(err error, timedOut bool) error {
		// Under load a connection is free for a moment whenever it passes to the next caller.
		queued := full || h.conns.Full() || h.conns.allOpen() && h.conns.waits() > waits
		h.mu.Lock()
		defer h.mu.Unlock()
		if !timedOut {
			h.failure = err
			return err
		}
		if !h.pinging {
			h.pinging = true
			go h.ping()
		}
		switch failure := known(); {
		case failure != nil && queued:
			return fmt.Errorf("the pool is full, and the database has failed: %w", failure)
		case failure != nil:
			return fmt.Errorf("the database has failed (%w), and the check is late: %w", failure, err)
		case queued:
			return fmt.Errorf("%w: all %d connections are in use, so the check got none in time", ErrFull, h.conns.Size())
		default:
			return fmt.Errorf("%w: %w", errLate, err)
		}
	}
}

// waits returns a number that grows whenever a caller waits for a connection.
func (c Connections) waits() int64 {
	n := c.db.Stats().WaitCount
	if c.pgx != nil {
		s := c.pgx.Stat()
		n += s.EmptyAcquireCount() + s.CanceledAcquireCount()
	}
	return n
}

// allOpen reports whether the pool may open no further connection.
func (c Connections) allOpen() bool { return c.Size() > 0 && c.open() >= c.Size() }

// ping asks the database once, and stores the result.
func (h *Health) ping() {
	ask, patience := h.way()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	go func() {
		select {
		case <-h.stop:
			cancel()
		case <-ctx.Done():
		}
	}()
	err := ask(ctx)
	switch {
	case err != nil && ctx.Err() != nil:
		err = fmt.Errorf("%w within %v: %w", dialect.ErrNoAnswer, patience, err)
	case refusesLogin(err): // the server answers, and the pool has its connections
		err = nil
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.failure, h.pinging = err, false
}

// way returns how to ping the database. If no connection can be opened outside the pool, the ping
// waits in the pool's queue.
func (h *Health) way() (ask func(context.Context) error, patience time.Duration) {
	if ping := h.conns.outsidePing(); ping != nil {
		return ping, loginPatience
	}
	return h.conns.db.PingContext, Patience
}

// Outside returns a handle with one connection outside the pool of d if that pool is full, and otherwise
// nil. It also returns nil if it gets no such connection. The caller closes the handle.
func (d Database) Outside(ctx context.Context) *sql.DB {
	c := d.Settings().Connector
	if c == nil || !d.Connections().Full() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, loginPatience)
	defer cancel()
	outside := sql.OpenDB(c)
	if outside.PingContext(ctx) != nil {
		_ = outside.Close() // it has no connection
		return nil
	}
	return outside
}

// outsidePing returns a ping on a connection outside the pool of d, or nil if it cannot open one.
func (d Database) outsidePing() func(context.Context) error {
	if conns := d.Connections(); conns.pgx != nil {
		return conns.pingWithPgx
	}
	c := d.Settings().Connector
	if c == nil {
		return nil
	}
	return func(ctx context.Context) error {
		outside := sql.OpenDB(c)
		defer func() { _ = outside.Close() }() // nothing was written
		return outside.PingContext(ctx)
	}
}

func (c Connections) pingWithPgx(ctx context.Context) error {
	settings := c.pgx.Config() // a copy
	if settings.BeforeConnect != nil {
		if err := settings.BeforeConnect(ctx, settings.ConnConfig); err != nil {
			return err
		}
	}
	conn, err := pgx.ConnectConfig(ctx, settings.ConnConfig)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close(ctx) }() // nothing was written
	return conn.Ping(ctx)
}
