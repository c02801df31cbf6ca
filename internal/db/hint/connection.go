package hint

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seambus/seambus/internal/db/dbpool"
)

var (
	errPooler      = errors.New("a connection pooler does not pass on notifications")
	errDriver      = errors.New("the driver does not pass on notifications")
	errIntercepted = fmt.Errorf("%w: the program has set pgx's OnNotification", errDriver)
)

// limitSession makes the server end the session of a frozen process. Otherwise notifications fill its
// socket, and the session then waits in a write with a snapshot, which stops VACUUM in the whole database.
// The first limit ends a session that misses its pings. It cannot interrupt a write, so the second one
// does. Both replace the server's own limits, which may be shorter than the time between two pings.
const limitSession = `SELECT set_config(name, '30s', false) FROM pg_catalog.pg_settings
WHERE name IN ('idle_session_timeout', 'tcp_user_timeout')`

// useConnection listens on one connection of m's pool. It returns nil after [dbpool.Database.KeepTime].
func (s *session) useConnection(ctx context.Context, m *member) error {
	pool := m.pool(m.source())
	conn, err := pool.Take(ctx)
	if err != nil {
		return err
	}
	isPgx := true
	err = conn.Raw(func(raw any) error {
		var c interface{ Conn() *pgx.Conn }
		if c, isPgx = raw.(interface{ Conn() *pgx.Conn }); !isPgx {
			return fmt.Errorf("%w: the connection is a %T, so the database is not opened with pgx's stdlib driver", errDriver, raw)
		}
		err := pool.Do(ctx, func(ctx context.Context) error {
			if err := m.checkSession(ctx, c.Conn()); err != nil {
				return err
			}
			_, err := c.Conn().Exec(ctx, limitSession)
			return err
		})
		if err != nil {
			return err
		}
		return s.follow(ctx, m, c.Conn())
	})
	if isPgx {
		dbpool.Discard(conn) // it may still listen, so the pool must not use it again
	}
	_ = conn.Close() // fails only if it is closed already
	return err
}

// probeTimeout is how long a committed notification may take to arrive.
const probeTimeout = 2 * time.Second

// checkSession returns errPooler unless conn has a session of its own. Otherwise the LISTEN would stay
// in a session that other clients get, and pgx would keep each notification in their memory.
func (m *member) checkSession(ctx context.Context, conn *pgx.Conn) error {
	var pid uint32
	err := conn.QueryRow(ctx, `SELECT pg_backend_pid()`, pgx.QueryExecModeExec).Scan(&pid)
	if err != nil || pid == conn.PgConn().PID() { // a pooler gives its clients numbers of its own
		return err
	}
	// The pooler may be in session mode. The test uses a channel that gets only one notification.
	probe := &Channel{
		name: "seambus_probe_" + strings.ToLower(rand.Text()), db: m.db, dialect: m.dialect, patience: m.patience, log: m.log, sender: m.sender,
	}
	if _, err := conn.Exec(ctx, `LISTEN `+probe.name); err != nil {
		return err
	}
	probe.SendWithin(probeTimeout, Hint{})
	if err := probe.sender.flush(ctx, probe); err != nil {
		return err
	}
	within, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	for {
		n, missed := conn.WaitForNotification(within)
		if missed == nil && n == nil {
			return errIntercepted
		}
		if missed == nil && n.Channel != probe.name { // another client has left a LISTEN
			continue
		}
		if _, err := conn.Exec(ctx, `UNLISTEN `+probe.name); err != nil || missed == nil {
			return err
		}
		return errPooler
	}
}

// follow listens to the members' channels. It repeats LISTEN as a ping, so that pg_stat_activity shows
// what the connection is for. The ping finds a silent connection. It is also sent while notifications
// arrive, because for the server these do not end a session's idle time.
func (s *session) follow(ctx context.Context, m *member, conn *pgx.Conn) error {
	pool, keepTime := m.pool(m.source()), dbpool.Of(m.source()).KeepTime()
	var channels []string
	for began := time.Now(); keepTime == 0 || time.Since(began) < keepTime; {
		pause := min(m.patience, dbpool.Patience) / 2
		if keepTime > 0 {
			pause = min(pause, keepTime-time.Since(began))
		}
		// Only the wait is interrupted, because pgx closes a connection whose statement is interrupted.
		waiting, interrupt := context.WithTimeout(ctx, pause)
		before := channels
		channels = s.channels(interrupt)
		unused := slices.DeleteFunc(before, func(name string) bool { return slices.Contains(channels, name) })
		err := pool.Do(ctx, func(ctx context.Context) error {
			if err := forEach(ctx, conn, "UNLISTEN", unused); err != nil {
				return err
			}
			return forEach(ctx, conn, "LISTEN", channels)
		})
		if err == nil {
			s.setReady(channels)
			err = passOn(waiting, conn, s)
		}
		interrupt()
		if err != nil || ctx.Err() != nil {
			return errors.Join(err, ctx.Err())
		}
	}
	return nil
}

// forEach sends a command for each channel, all in one round trip.
func forEach(ctx context.Context, conn *pgx.Conn, command string, channels []string) error {
	if len(channels) == 0 {
		return nil
	}
	var statements []string
	for _, channel := range channels {
		statements = append(statements, command+" "+pgx.Identifier{channel}.Sanitize())
	}
	_, err := conn.Exec(ctx, strings.Join(statements, "; "))
	return err
}

// passOn delivers hints. It returns nil when ctx ends.
func passOn(ctx context.Context, conn *pgx.Conn, s *session) error {
	for {
		n, err := conn.WaitForNotification(ctx)
		switch {
		case n == nil && err == nil:
			return errIntercepted
		case n == nil && ctx.Err() != nil && !conn.IsClosed():
			return nil
		case n == nil:
			return err
		}
		s.deliver(n.Channel, decode(n.Payload))
	}
}
