package hint

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/safetext/errtext"
)

// Source says where a channel listens. By default it uses its own pool, if that has room.
type Source struct {
	// DB is a pool that the program has chosen. The listener leaves only one of its connections.
	DB *sql.DB
	// Func is the program's own listener. It tells no payloads, so each of its hints has all parts.
	Func func(ctx context.Context, channel string, wake func()) error
}

// Requested reports whether the program has asked for a listener.
func (s Source) Requested() bool { return s.DB != nil || s.Func != nil }

// Listen calls receive with each hint, until ctx ends. All channels of a pool share one connection and one
// goroutine, so receive must not block. When the listening begins or ends, receive gets a hint for
// anything. Listen logs errors, and tries again.
func (c *Channel) Listen(ctx context.Context, from Source, receive func(Hint)) {
	if c == nil || virtualTime() && !from.Requested() {
		return
	}
	m := &member{Channel: c, from: from, receive: receive}
	l := &hubOf(m.source()).listener
	if from.Func != nil {
		l = new(listener)
	}
	leave := l.join(m)
	<-ctx.Done()
	leave()
}

// ListenAlong is [Channel.Listen] for a receiver that does not justify a connection of its own. It starts
// when another channel listens on the same pool.
func (c *Channel) ListenAlong(ctx context.Context, receive func(Hint)) {
	if c == nil || virtualTime() {
		return
	}
	for l := &hubOf(c.db).listener; !l.active(); {
		if !sleep(ctx, time.Second) {
			return
		}
	}
	c.Listen(ctx, Source{}, receive)
}

// virtualTime reports whether the caller runs in a bubble of testing/synctest, whose clock has no
// monotonic reading. That clock would stand still while a goroutine waits for the network, and programs
// have tests in such bubbles from before relays listened.
func virtualTime() bool {
	now := time.Now()
	return now == now.Round(0) //nolint:staticcheck // Equal ignores the monotonic reading
}

// Listening reports whether hints arrive. The caller may then poll less often.
func (c *Channel) Listening() bool { return c != nil && c.listening.Load() }

// Missed says that a poll has found rows without a hint. Listening is then false until the next hint.
func (c *Channel) Missed() {
	if c != nil {
		c.listening.Store(false)
	}
}

// member is one call of [Channel.Listen].
type member struct {
	*Channel

	from    Source
	receive func(Hint)
	ready   bool // the session listens to its channel
}

func (m *member) source() *sql.DB { return cmp.Or(m.from.DB, m.db) }

// listener has the session of a pool. The first member starts it, and the last one ends it.
type listener struct {
	mu      sync.Mutex // also guards the fields of the session and its members
	session *session
}

// session listens for its members, on one connection after the other.
type session struct {
	mu        *sync.Mutex
	members   []*member
	interrupt context.CancelFunc // makes the connection follow a change of the members
	stop      func()             // waits until the pool has its connection back
}

func (l *listener) active() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.session != nil
}

func (l *listener) join(m *member) (leave func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.session == nil {
		l.session = startSession(&l.mu)
	}
	s := l.session
	s.members = append(s.members, m)
	s.interrupt()
	return func() {
		l.mu.Lock()
		last := len(s.members) == 1
		if last { // it stays in the list, so the session always has a member
			l.session = nil
		} else {
			s.members = slices.DeleteFunc(s.members, func(other *member) bool { return other == m })
			s.interrupt()
		}
		l.mu.Unlock()
		if last {
			s.stop()
		}
		m.listening.Store(false)
	}
}

// startSession gives the session its own context, so that the end of one member disturbs no other.
func startSession(mu *sync.Mutex) *session {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	s := &session{mu: mu, interrupt: func() {}, stop: func() {
		cancel()
		running.Wait()
	}}
	running.Go(func() { s.run(ctx) })
	return s
}

// longestPause limits the pause, which doubles while the server refuses to let the session listen.
const longestPause = 30 * time.Second

// run listens until ctx ends, or until it is clear that no hint can arrive.
func (s *session) run(ctx context.Context) {
	var failures, yields series
	room := &reservation{conns: dbpool.Of(s.leader().source()).Connections()}
	defer room.end()
	for pause, absence := retryPause, firstAbsence; ctx.Err() == nil; {
		err := s.attempt(ctx, room)
		if err != nil && !errors.Is(err, errPoolNeeded) {
			room.end()
		}
		m := s.leader()
		if s.setUnready() {
			pause, failures.worked, yields.worked = retryPause, true, true
		}
		report := func(level slog.Level) {
			m.log().Log(ctx, level, "notifications unavailable, polling", "reason", errtext.Clean(err))
		}
		switch {
		case ctx.Err() != nil, err == nil:
		case errors.Is(err, errDriver) && m.from.Requested():
			report(slog.LevelWarn)
			return
		case errors.Is(err, errDriver), errors.Is(err, errPooler):
			report(slog.LevelInfo)
			return
		case errors.Is(err, errPoolNeeded), errors.Is(err, errSmallPool) && !m.from.Requested():
			absence = min(2*absence, longestAbsence)
			if yields.fail() {
				absence = firstAbsence
				report(slog.LevelInfo)
			}
			sleep(ctx, absence)
		case dbpool.NewProbe(m.db, m.dialect, m.log, dbpool.Work{}).WaitOut(ctx, err, nil): // it logs an outage
		default:
			if ctx.Err() == nil && failures.fail() {
				report(slog.LevelWarn)
			}
			sleep(ctx, pause)
			pause = min(2*pause, longestPause)
		}
	}
}

// leader returns the member whose pool, patience and logger the session uses.
func (s *session) leader() *member {
	s.mu.Lock()
	defer s.mu.Unlock()
	requested := slices.IndexFunc(s.members, func(m *member) bool { return m.from.Requested() })
	return s.members[max(requested, 0)]
}

var errReturned = errors.New("the program's listener has returned")

// attempt listens on one connection. It returns nil if it is time to take another one.
func (s *session) attempt(ctx context.Context, room *reservation) error {
	if m := s.leader(); m.from.Func != nil {
		m.receive(everything) // the function does not tell when it listens
		return cmp.Or(m.from.Func(ctx, m.name, func() { s.deliver(m.name, message{hints: []Hint{{Parts: AllParts}}}) }), errReturned)
	}
	if err := s.awaitRoom(ctx, room); err != nil {
		return err
	}
	room.begin()
	check := func(ctx context.Context) error { // subscriptions may keep connections later
		return cmp.Or(room.check(s.leader().from.Requested()), room.conns.CheckOpen(ctx, lookEvery))
	}
	return whileSpare(ctx, room.conns, 0, check, func(ctx context.Context) error { return s.useConnection(ctx, s.leader()) })
}

// awaitRoom looks again soon, because a pool is often busy for a moment when its program starts. It does
// not wait for a listener that the program has requested, so that the log says what is wrong.
func (s *session) awaitRoom(ctx context.Context, room *reservation) error {
	for pause := lookEvery / 10; ctx.Err() == nil; pause = min(pause*5/4, time.Second) {
		requested := s.leader().from.Requested()
		err := room.check(requested)
		if requested || err == nil && !room.busy() {
			return err
		}
		if err != nil {
			room.end()
		}
		sleep(ctx, pause)
	}
	return ctx.Err()
}

// channels returns the names to listen to. When the members change, the session calls interrupt.
func (s *session) channels(interrupt context.CancelFunc) (names []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.interrupt = interrupt
	for _, m := range s.members {
		names = append(names, m.name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// setReady tells the new members of these channels that hints arrive from now on.
func (s *session) setReady(channels []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, m := range s.members {
		if !m.ready && slices.Contains(channels, m.name) {
			m.ready = true
			m.listening.Store(true)
			m.receive(everything)
		}
	}
}

// setUnready makes the members poll, and reports whether hints have arrived until now.
func (s *session) setUnready() (worked bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, m := range s.members {
		if m.listening.Swap(false) || m.ready {
			m.ready, worked = false, true
			m.receive(everything)
		}
	}
	return worked
}

// deliver passes a message to the members that it concerns.
func (s *session) deliver(channel string, msg message) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, m := range s.members {
		otherSchema := m.schema != msg.schema && m.schema != "" && msg.schema != ""
		if m.name != channel || otherSchema {
			continue
		}
		m.listening.Store(true)
		if msg.sender == m.id {
			continue
		}
		for _, h := range msg.hints {
			m.receive(h)
		}
	}
}
