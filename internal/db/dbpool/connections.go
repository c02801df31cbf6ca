package dbpool

import (
	"context"
	"database/sql/driver"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
)

// This file knows how large a pool is, and how its connections are divided. Some are kept all the
// time, by listeners and subscriptions. Some are spare, for publishers, relays and the program's own
// transactions. The others are for the handlers of an inbox.

// IdleConnTime is how long a pool of the configuration keeps a connection that it does not use.
// Otherwise each process would keep all the connections of its busiest moment, and a few processes
// would fill the server.
const IdleConnTime = 30 * time.Second

// Connections describes the pool behind a [sql.DB]. Use it instead of [sql.DB.Stats]: the result of
// pgx's stdlib.OpenDBFromPool reports no limit and no idle connections, because a pgxpool has them.
type Connections struct {
	Database

	pgx     *pgxpool.Pool // nil if database/sql has the connections
	pgxSize int           // does not change
	shared  *entry        // by all handles of the pool
}

// Connections returns the connections of d. It sends no request.
func (d Database) Connections() Connections {
	c := Connections{Database: d, pgx: d.Settings().Pgx, shared: d.handle}
	if c.pgx == nil { // stdlib.OpenDBFromPool has no public way to its pool
		c.pgx, _ = find[*pgxpool.Pool, driver.Connector](d.db, wrappersMost)
	}
	if c.pgx != nil {
		c.pgxSize, c.shared = int(c.pgx.Stat().MaxConns()), entryOf(c.pgx)
	}
	return c
}

// ID returns a comparable value that is equal for all handles of one pool.
func (c Connections) ID() any {
	if c.pgx != nil {
		return c.pgx
	}
	return c.db
}

// Size returns the maximum number of connections. Zero means no limit.
func (c Connections) Size() int {
	size := c.db.Stats().MaxOpenConnections
	if size == 0 || c.pgxSize > 0 && c.pgxSize < size {
		return c.pgxSize
	}
	return size
}

// Full reports whether all connections are in use.
func (c Connections) Full() bool {
	s := c.db.Stats()
	if s.MaxOpenConnections > 0 && s.InUse >= s.MaxOpenConnections {
		return true
	}
	return c.pgx != nil && s.Idle == 0 && int(c.pgx.Stat().AcquiredConns()) >= c.pgxSize
}

// WatchWaits returns a function that reports whether callers may be waiting: the pool is full, and a caller
// has begun to wait since the function last found room. A pgxpool does not tell the second.
func (c Connections) WatchWaits() (waiting func() bool) {
	served := int64(-1)
	return func() bool {
		waits := c.db.Stats().WaitCount
		if !c.Full() {
			served = waits
			return false
		}
		return c.pgx != nil || waits > served
	}
}

// InUse returns how many connections are in use.
func (c Connections) InUse() int {
	s := c.db.Stats()
	if c.pgx != nil {
		return int(c.pgx.Stat().AcquiredConns()) - s.Idle
	}
	return s.InUse
}

// CheckOpen returns an error if a pgxpool lends no more connections. Its Close waits for those that are
// kept, and nothing tells their users of it. CheckOpen asks for a connection only if the pool has no others.
func (c Connections) CheckOpen(ctx context.Context, timeout time.Duration) error {
	if c.pgx == nil || int(c.pgx.Stat().TotalConns()) > c.Kept() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	conn, err := c.pgx.Acquire(ctx)
	switch {
	case err == nil:
		conn.Release()
	case ctx.Err() == nil: // otherwise the login goes on
		return err
	}
	return nil
}

// idle returns how many connections are open and not in use.
func (c Connections) idle() int {
	idle := c.db.Stats().Idle
	if c.pgx != nil {
		idle += int(c.pgx.Stat().IdleConns())
	}
	return idle
}

// open returns how many connections are open, or are being opened.
func (c Connections) open() int {
	if c.pgx != nil {
		return int(c.pgx.Stat().TotalConns())
	}
	return c.db.Stats().OpenConnections
}

// watchUse returns a function that reports whether the pool has certainly lent a connection since this call.
// database/sql does not count that. But it would have closed its connections, if it has an idle time.
func (c Connections) watchUse() (used func() bool) {
	if c.pgx != nil {
		before := c.pgx.Stat().AcquireCount()
		return func() bool { return c.pgx.Stat().AcquireCount() > before }
	}
	const cleaning = 2 * time.Second // database/sql closes connections once a second
	began, idleTime := time.Now(), c.Settings().IdleTime
	return func() bool { return idleTime > 0 && time.Since(began) > idleTime+cleaning && c.open() > c.Kept() }
}

// Keep counts one connection as occupied all the time, for example by a listener, until release is called.
// Later calls of release have no effect. The inbox lets fewer handlers run at once because of such
// connections. Otherwise slow handlers could occupy all others, and publishers and relays would wait.
func (c Connections) Keep() (release func()) {
	c.shared.kept.Add(1)
	return sync.OnceFunc(func() { c.shared.kept.Add(-1) })
}

// Kept returns how many connections are occupied all the time.
func (c Connections) Kept() int { return int(c.shared.kept.Load()) }

// handlersLeast is how many handlers may run even if the pool is too small.
const handlersLeast = 2

// spareConns returns how many connections of a pool handlers leave free.
func spareConns(size int) int { return min(size/4, 5) }

// HandlerConns returns how many handlers may use a pool at once, if so many of its connections are kept.
func HandlerConns(size, kept int) int { return max(handlersLeast, size-spareConns(size)-kept) }

// SizeForLog is the smallest pool in which the transport sql keeps a connection for its subscriptions.
// With a listener, four remain for all other work.
const SizeForLog = 6

// Demand is what the parts of a program need from one pool.
type Demand struct {
	Listeners     int  // each keeps a connection
	Subscriptions int  // of Watermill's transport in this database; each keeps a connection
	Logs          int  // transports sql with subscriptions; each keeps a connection
	Handlers      bool // an inbox shares the pool with an outbox or a transport
}

// Kept returns how many connections are occupied all the time.
func (d Demand) Kept() int { return d.Listeners + d.Subscriptions + d.Logs }

// Size returns the smallest pool in which slow handlers stop nothing else.
func (d Demand) Size() int {
	size := d.Kept() + 1
	if d.Logs > 0 {
		size = max(size, SizeForLog)
	}
	for d.Handlers && (spareConns(size) == 0 || size < d.Kept()+spareConns(size)+handlersLeast) {
		size++
	}
	return size
}
