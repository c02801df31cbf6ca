package pglisten

import (
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
)

var (
	errIntercepted = fmt.Errorf("%w: the program has set pgx's OnNotification", ErrDriver)
	errChanged     = errors.New("the listeners have changed")
)

// session keeps one connection of a pool, and passes its notifications on to the members.
type session struct {
	db    *sql.DB
	stop  context.CancelFunc
	ended chan struct{} // closed when the connection is closed, and err is set
	err   error

	// mu guards these.
	members   map[*member]bool
	interrupt context.CancelFunc // makes the session look at its members again
}

// startSession registers and starts a session. The caller has locked mu, and adds the first member.
func startSession(db *sql.DB, conns dbpool.Connections) *session {
	ctx, stop := context.WithCancel(context.Background())
	s := &session{db: db, stop: stop, ended: make(chan struct{}), members: make(map[*member]bool), interrupt: func() {}}
	sessions[conns.ID()] = s
	release := conns.Keep()
	go func() {
		d, err := dialect.For(db)
		for err == nil {
			err = s.useConnection(ctx, d)
		}
		mu.Lock()
		defer mu.Unlock()
		delete(sessions, conns.ID())
		release()
		s.err = err
		close(s.ended)
	}()
	return s
}

// plan is what the members want from a session.
type plan struct {
	members map[*member]bool
	pool    *dbpool.Pool    // with the shortest patience
	current context.Context //nolint:containedctx // ends when the members change
}

func (s *session) plan(d dialect.Dialect) plan {
	mu.Lock()
	defer mu.Unlock()
	p := plan{members: maps.Clone(s.members)}
	p.current, s.interrupt = context.WithCancel(context.Background())
	var patience time.Duration
	for m := range p.members {
		if patience == 0 || m.Patience < patience {
			patience = m.Patience
		}
	}
	p.pool = dbpool.NewPool(s.db, d, patience)
	return p
}

// useConnection listens on one connection. It returns nil when it has kept it long enough.
func (s *session) useConnection(ctx context.Context, d dialect.Dialect) error {
	p := s.plan(d)
	conn, err := p.pool.Take(ctx)
	if err != nil {
		return err
	}
	isPgx := true
	err = conn.Raw(func(raw any) error {
		var c interface{ Conn() *pgx.Conn }
		if c, isPgx = raw.(interface{ Conn() *pgx.Conn }); !isPgx {
			return fmt.Errorf("%w: the connection is a %T, so the database is not opened with pgx's stdlib driver", ErrDriver, raw)
		}
		if err := p.pool.Do(ctx, func(ctx context.Context) error { return s.checkSession(ctx, c.Conn()) }); err != nil {
			return err
		}
		return s.receive(ctx, d, c.Conn())
	})
	if isPgx {
		dbpool.Discard(conn) // it may still listen, so the pool must not use it again
	}
	_ = conn.Close() // fails only if it is closed already
	return err
}

// probeTimeout is how long a committed notification may take to arrive.
const probeTimeout = 2 * time.Second

// checkSession returns ErrPooler unless conn has a session of its own. Otherwise the LISTEN would stay
// in a session that other clients get, and pgx would keep each notification in their memory.
func (s *session) checkSession(ctx context.Context, conn *pgx.Conn) error {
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
	if _, err := s.db.ExecContext(ctx, `SELECT pg_notify(lower($1), '')`, probe); err != nil {
		return err
	}
	within, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	for {
		n, missed := conn.WaitForNotification(within)
		if missed == nil && n == nil {
			return errIntercepted
		}
		if missed == nil && !strings.EqualFold(n.Channel, probe) { // another client has left a LISTEN
			continue
		}
		if _, err := conn.Exec(ctx, `UNLISTEN `+probe); err != nil || missed == nil {
			return err
		}
		return ErrPooler
	}
}

// receive follows the members' plans on conn. It returns nil after [dbpool.KeepTime].
func (s *session) receive(ctx context.Context, d dialect.Dialect, conn *pgx.Conn) error {
	keeping := ctx
	if keepTime := dbpool.KeepTime(s.db); keepTime > 0 {
		var cancel context.CancelFunc
		keeping, cancel = context.WithTimeout(ctx, keepTime)
		defer cancel()
	}
	for before := (plan{}); ; {
		p := s.plan(d)
		if len(p.members) == 0 { // the last one stops the session
			<-ctx.Done()
			return ctx.Err()
		}
		if err := p.pool.Do(ctx, func(ctx context.Context) error { return p.replace(ctx, conn, before) }); err != nil {
			return err
		}
		err := p.pool.Listen(keeping,
			func(ctx context.Context) error { return p.next(ctx, conn) },
			// LISTEN is also the ping, so that pg_stat_activity shows what the connection is for.
			func(ctx context.Context) error { return forEach(ctx, conn, "LISTEN", p.channels()) })
		if keeping.Err() != nil {
			return ctx.Err()
		}
		if !errors.Is(err, errChanged) {
			return err
		}
		before = p
	}
}

// replace makes conn listen to the channels of p instead of those of before, and tells the new members.
func (p plan) replace(ctx context.Context, conn *pgx.Conn, before plan) error {
	channels := p.channels()
	unused := slices.DeleteFunc(before.channels(), func(c string) bool { return slices.Contains(channels, c) })
	if err := forEach(ctx, conn, "UNLISTEN", unused); err != nil {
		return err
	}
	if err := forEach(ctx, conn, "LISTEN", channels); err != nil {
		return err
	}
	for m := range p.members {
		if !before.members[m] {
			m.setReady()
		}
	}
	return nil
}

func (p plan) channels() (names []string) {
	for m := range p.members {
		names = append(names, m.Channel)
	}
	slices.Sort(names)
	return slices.Compact(names)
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

// next waits for one notification, and passes it on. A change of the members interrupts only this
// wait, because pgx closes a connection whose statement is interrupted.
func (p plan) next(ctx context.Context, conn *pgx.Conn) error {
	if p.current.Err() != nil {
		return errChanged
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(p.current, cancel)()
	n, err := conn.WaitForNotification(ctx)
	switch {
	case n == nil && err == nil:
		return errIntercepted
	case n == nil && p.current.Err() != nil && !conn.IsClosed():
		return errChanged
	case n == nil:
		return err
	}
	for m := range p.members {
		if m.Channel != n.Channel {
			continue
		}
		select {
		case m.payloads <- n.Payload:
		default:
			m.setReady() // its owner then looks for everything
		}
	}
	return nil
}
