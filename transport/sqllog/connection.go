package sqllog

import (
	"cmp"
	"context"
	"database/sql"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
)

// connection is a connection that a member keeps for its own statements. So the member can renew
// its lease while handlers use all other connections of the pool.
//
// It also shows that the server may have lost its latest commits, because a crash or a failover
// breaks the connection. The lost commits may include the effects of messages that the member has
// noted as handled, so the member must then read again from the stored positions.
type connection struct {
	db      *sql.DB
	conn    *sql.Conn // nil until the first use, and after the connection has broken
	broken  func()    // called when the connection has broken
	release func()    // tells the inbox that the pool has one connection more for handlers
}

func keepConnection(db *sql.DB, broken func()) *connection {
	return &connection{db: db, broken: broken, release: dbpool.ConnectionsOf(db).Keep()}
}

// use runs fn on the connection. After an error it keeps the connection only if a lock was the cause.
// It also drops the connection if ctx has ended meanwhile: that closes it, even if fn still succeeds.
func (c *connection) use(ctx context.Context, fn func(ctx context.Context, c *sql.Conn) error) (err error) {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if c.conn == nil {
		if c.conn, err = c.db.Conn(ctx); err != nil {
			return err
		}
	}
	err = fn(ctx, c.conn)
	trouble := dialect.TroubleOf(err)
	failed := err != nil && trouble != dialect.Deadlock && trouble != dialect.Locked
	if failed || ctx.Err() != nil {
		dbpool.Discard(c.conn)
		c.conn = nil
		c.broken()
	}
	return err
}

// end gives the connection back to the pool. A nil connection has nothing to give back.
func (c *connection) end() {
	if c == nil {
		return
	}
	if c.conn != nil {
		_ = c.conn.Close() // it is not used any more
		c.conn = nil
	}
	c.release()
}

// successor is a connection that may replace the one that a member keeps.
type successor struct {
	conn   *sql.Conn
	server int64
}

// offerSuccessors takes a connection for the member after each [dbpool.KeepTime], until the member
// stops. It has its own goroutine, because the member must not wait for a full pool or a login.
func (m *member) offerSuccessors(offers chan<- successor) {
	s := m.transport.store
	keepTime := dbpool.KeepTime(s.db)
	if m.log.kept == nil || keepTime == 0 {
		return
	}
	for wait(m.ctx, keepTime); !m.stopping(); wait(m.ctx, keepTime) {
		var next successor
		err := s.Pool.Do(m.ctx, func(ctx context.Context) (err error) {
			if next.conn, err = s.db.Conn(ctx); err != nil {
				return err
			}
			if next.server, err = s.server(ctx, next.conn); err != nil || ctx.Err() != nil {
				dbpool.Discard(next.conn)
			}
			return cmp.Or(err, ctx.Err())
		})
		if err != nil {
			if !m.stopping() && !m.transport.probe.Away() {
				m.warn("group member gets no new connection, keeping its old one", err)
			}
			continue
		}
		select {
		case offers <- next:
		case <-m.ctx.Done():
			_ = next.conn.Close() // it was not used
		}
	}
}

// changeConnection keeps next, and gives the old connection back to the pool, which closes it if it
// is too old. Handlers go on if the old connection still reaches the server of next: no crash or
// failover then lies between the two.
func (m *member) changeConnection(next successor) {
	if old := m.log.kept.conn; old != nil {
		ctx, cancel := context.WithTimeout(m.running, max(m.transport.cfg.Lease, leaveTimeout))
		defer cancel()
		if server, err := m.log.server(ctx, old); err != nil || server != next.server {
			dbpool.Discard(old)
			m.startAgain()
		}
		_ = old.Close() // fails only if it is closed already
	}
	m.log.kept.conn = next.conn
}
