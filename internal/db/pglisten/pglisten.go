// Package pglisten waits for PostgreSQL's notifications, for relays, the transport sql and watchers.
//
// All listeners of one pool share a session, which is one connection and the goroutine that owns it.
//
//   - The first listener starts the session, and the last one ends it and waits for it. The session has
//     its own context, so the end of one listener's context does not disturb the others.
//   - When a listener comes or goes, it interrupts the session's wait. The session then sends LISTEN or
//     UNLISTEN on the same connection, and tells the new listener that it is ready.
//   - When the session replaces its connection, it tells all listeners again that they are ready.
//   - When the connection fails, each listener returns the error. Its owner polls, and tries again.
//   - Each listener has a queue, and calls its functions on its own goroutine. So a slow listener
//     delays no other one.
//   - Statements come first: a listener leaves while its pool is too small.
package pglisten

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/seambus/seambus/internal/db/dbpool"
)

var (
	// ErrPooler is returned behind a pooler that does not keep a client's session, such as PgBouncer in
	// transaction mode. The caller must poll.
	ErrPooler = errors.New("a connection pooler does not pass on notifications")
	// ErrDriver is returned if the driver does not pass on notifications. The caller must poll.
	ErrDriver = errors.New("the driver does not pass on notifications")
	// ErrSmallPool is returned if statements need the connection.
	ErrSmallPool = errors.New("allow more connections")
)

const (
	// leastFree is how many connections of a pool must remain for statements: two for handlers, or for a
	// transaction and a call inside it, and one for the relay.
	leastFree = 3
	// roomEvery is how often a listener looks at its pool. Subscriptions may keep connections later.
	roomEvery = time.Second
	queueSize = 256
)

// Listener listens to one channel, on the connection that all listeners of the pool share.
type Listener struct {
	DB       *sql.DB
	Patience time.Duration // of a [dbpool.Pool]; the session uses the shortest one
	Channel  string
	// Requested is true if the program has asked for this listener. It then leaves only one connection
	// of the pool for statements.
	Requested bool
	Ready     func() // called when it listens; earlier notifications may be lost
	Notified  func(payload string)
}

// Run listens until ctx ends, the connection fails or goes silent, or the pool becomes too small. It
// always returns an error. If the pool is too small at the start, Run waits, unless l is Requested.
//
// Run calls Ready again after each [dbpool.KeepTime], when the session takes another connection, and
// when Notified was too slow for some notifications.
func (l Listener) Run(ctx context.Context) error {
	m := &member{
		Listener: l, conns: dbpool.ConnectionsOf(l.DB),
		ready: make(chan struct{}, 1), payloads: make(chan string, queueSize),
	}
	s, err := m.join(ctx)
	if err != nil {
		return err
	}
	defer m.leave(s)
	tick := time.NewTicker(roomEvery)
	defer tick.Stop()
	for {
		select {
		case <-m.ready:
			l.Ready()
		case payload := <-m.payloads:
			l.Notified(payload)
		case <-tick.C:
			mu.Lock()
			err := m.checkRoom(s)
			mu.Unlock()
			if err != nil {
				return err
			}
		case <-s.ended:
			return s.err
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// member is one call of [Listener.Run].
type member struct {
	Listener

	conns    dbpool.Connections
	ready    chan struct{} // holds a token when Ready is due
	payloads chan string
}

var (
	mu       sync.Mutex               // guards sessions and their members
	sessions = make(map[any]*session) // by Connections.ID, until they have ended
)

// join adds m to the session of its pool, and starts one if there is none. It looks again soon, because
// a pool is often busy for a moment when its program starts.
func (m *member) join(ctx context.Context) (*session, error) {
	for pause := roomEvery / 100; ctx.Err() == nil; pause = min(pause*5/4, roomEvery) {
		s, joined, err := m.tryJoin()
		if joined || err != nil && m.Requested {
			return s, err
		}
		var ended chan struct{}
		if s != nil {
			ended = s.ended
		}
		select {
		case <-ended:
		case <-time.After(pause):
		case <-ctx.Done():
		}
	}
	return nil, ctx.Err()
}

// tryJoin does not join if the pool is too small, or if its session is about to end.
func (m *member) tryJoin() (s *session, joined bool, err error) {
	mu.Lock()
	defer mu.Unlock()
	s = sessions[m.conns.ID()]
	if s != nil && len(s.members) == 0 {
		return s, false, nil
	}
	if err := m.checkRoom(s); err != nil {
		return nil, false, err
	}
	if s == nil {
		s = startSession(m.DB, m.conns)
	}
	s.members[m] = true
	s.interrupt()
	return s, true, nil
}

// checkRoom returns ErrSmallPool if statements need the connection of s, which is nil before its
// start. The caller has locked mu.
func (m *member) checkRoom(s *session) error {
	size, requested := m.conns.Size(), m.Requested
	free := size - m.conns.Kept()
	switch {
	case s == nil && requested:
		free--
	case s == nil: // the program may hold connections too, for example for a lock
		free = min(free, size-m.conns.InUse()) - 1
	default:
		for other := range s.members { // if the connection is kept anyway, m costs nothing
			requested = requested || other.Requested
		}
	}
	switch {
	case size == 0, free >= leastFree, requested && free > 0:
		return nil
	case requested:
		return fmt.Errorf("the pool's size is %d, and listening would keep its last connection: %w", size, ErrSmallPool)
	default:
		return fmt.Errorf("the pool's size is %d, and listening would leave fewer than %d connections: %w", size, leastFree, ErrSmallPool)
	}
}

// leave removes m from s. The last member waits until the pool has its place back.
func (m *member) leave(s *session) {
	mu.Lock()
	delete(s.members, m)
	last := len(s.members) == 0
	s.interrupt()
	mu.Unlock()
	if last {
		s.stop()
		<-s.ended
	}
}

func (m *member) setReady() {
	select {
	case m.ready <- struct{}{}:
	default:
	}
}
