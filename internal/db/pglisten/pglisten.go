// Package pglisten waits for PostgreSQL's notifications, for relays and for the transport sql.
package pglisten

import (
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	_ "github.com/jackc/pgx/v5/stdlib" // programs may rely on this package to register the driver

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
)

// ErrPooler is returned behind a pooler that does not keep a client's session, such as PgBouncer in
// transaction mode. The caller must poll.
var ErrPooler = errors.New("a connection pooler does not pass on notifications")

var errNotPgx = errors.New("the database is not opened with pgx's stdlib driver")

// Listener listens on a connection of its own.
type Listener struct {
	DB       *sql.DB
	Patience time.Duration // of a [dbpool.Pool]
	Channel  string
	Ready    func() // called when it listens; earlier notifications are lost
	Notified func(payload string)
}

// Run listens until ctx ends or the connection fails or goes silent. It always returns an error.
// After each [dbpool.KeepTime] it takes another connection, and calls Ready again.
func (l Listener) Run(ctx context.Context) error {
	d, err := dialect.For(l.DB)
	if err != nil {
		return err
	}
	pool := dbpool.NewPool(l.DB, d, l.Patience)
	conns := pool.Connections()
	defer conns.Keep()()
	if size := conns.Size(); size > 0 && conns.Kept() >= size {
		return fmt.Errorf("the pool's size is %d, and listening would keep its last connection: allow more connections", size)
	}
	for {
		if err := l.useConnection(ctx, pool); err != nil {
			return err
		}
	}
}

// useConnection listens on one connection. It returns nil when it has kept it long enough.
func (l Listener) useConnection(ctx context.Context, pool *dbpool.Pool) error {
	conn, err := pool.Take(ctx)
	if err != nil {
		return err
	}
	defer dbpool.Discard(conn) // it still listens, so the pool must not use it again
	return conn.Raw(func(raw any) error {
		c, ok := raw.(interface{ Conn() *pgx.Conn })
		if !ok {
			return fmt.Errorf("driver connection is %T: %w", raw, errNotPgx)
		}
		if err := pool.Do(ctx, func(ctx context.Context) error { return l.checkSession(ctx, c.Conn()) }); err != nil {
			return err
		}
		return l.receive(ctx, pool, c.Conn())
	})
}

// probeTimeout is how long a committed notification may take to arrive.
const probeTimeout = 2 * time.Second

// checkSession returns ErrPooler unless conn has a session of its own. Otherwise the LISTEN would stay
// in a session that other clients get, and pgx would keep each notification in their memory.
func (l Listener) checkSession(ctx context.Context, conn *pgx.Conn) error {
	var pid uint32
	err := conn.QueryRow(ctx, `SELECT pg_backend_pid()`, pgx.QueryExecModeExec).Scan(&pid)
	if err != nil || pid == conn.PgConn().PID() { // a pooler gives its clients numbers of its own
		return err
	}
	// The pooler may be in session mode. The test uses a channel that gets only one notification.
	probe := "seambus_probe_" + rand.Text()
	if _, err := conn.Exec(ctx, `LISTEN `+probe); err != nil {
		return err
	}
	if _, err := l.DB.ExecContext(ctx, `SELECT pg_notify(lower($1), '')`, probe); err != nil {
		return err
	}
	within, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	for {
		n, missed := conn.WaitForNotification(within)
		if missed == nil && !strings.EqualFold(n.Channel, probe) { // another client has left a LISTEN
			continue
		}
		if _, err := conn.Exec(ctx, `UNLISTEN `+probe); err != nil || missed == nil {
			return err
		}
		return ErrPooler
	}
}

func (l Listener) receive(ctx context.Context, pool *dbpool.Pool, conn *pgx.Conn) error {
	listen := func(ctx context.Context) error {
		_, err := conn.Exec(ctx, `LISTEN `+pgx.Identifier{l.Channel}.Sanitize())
		return err
	}
	if err := pool.Do(ctx, listen); err != nil {
		return err
	}
	l.Ready()
	keeping := ctx
	if d := dbpool.KeepTime(l.DB); d > 0 {
		var cancel context.CancelFunc
		keeping, cancel = context.WithTimeout(ctx, d)
		defer cancel()
	}
	err := pool.Listen(keeping, func(ctx context.Context) error {
		n, err := conn.WaitForNotification(ctx)
		if err == nil {
			l.Notified(n.Payload)
		}
		return err
	}, listen) // as the ping, so that pg_stat_activity shows what the connection is for
	if keeping.Err() != nil {
		return ctx.Err()
	}
	return err
}
