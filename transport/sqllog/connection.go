package sqllog

import (
	"context"
	"database/sql"

	"github.com/seambus/seambus/internal/dbpool"
	"github.com/seambus/seambus/internal/dialect"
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
