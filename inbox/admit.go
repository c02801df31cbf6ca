package inbox

import (
	"context"
	"database/sql"
	"slices"
	"sync"
	"time"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
)

// A handler waits for its turn before its transaction begins: on SQLite in a queue, and on a server
// for a slot.

// queuePatience limits how long a transaction waits in the queue. After that it waits for the
// database's lock instead.
const queuePatience = time.Second

// queue lets the transactions of handlers begin one after the other on SQLite, which has one writer
// at a time. Without the queue a waiting transaction sleeps and tries again at growing intervals,
// while the database may be idle. The queue only saves time: a transaction that has waited for
// queuePatience continues and waits for SQLite's lock. A nil queue does not wait.
type queue chan struct{}

// enter waits for a turn, and returns the function that ends it. The turn also ends with ctx,
// because the transaction is then rolled back even if its handler continues.
func (q queue) enter(ctx context.Context) (leave func()) {
	if q == nil {
		return func() {}
	}
	select {
	case q <- struct{}{}:
	default:
		select {
		case q <- struct{}{}:
		case <-time.After(queuePatience):
			return func() {}
		case <-ctx.Done():
			return func() {}
		}
	}
	once := sync.OnceFunc(func() { <-q })
	stop := context.AfterFunc(ctx, once)
	return func() { stop(); once() }
}

// await is like enter for work that can wait as long as a handler takes. It returns false if ctx ends first.
func (q queue) await(ctx context.Context) (leave func(), ok bool) {
	if q == nil {
		return func() {}, true
	}
	select {
	case q <- struct{}{}:
		return func() { <-q }, true
	case <-ctx.Done():
		return nil, false
	}
}

// slots limits how many handlers use a pool of connections at once, so that slow handlers do not
// stop an outbox or a transport that shares the pool; see [dbpool.HandlerConns].
//
// Subscriptions take turns: a free slot goes to the one with the fewest running handlers. This alone
// would not help while all handlers hang, because a slot cannot be taken away. So a few slots are
// reserved for the subscriptions that have no running handler. Nil slots have no limit.
type slots struct {
	conns dbpool.Connections
	// untilReturn is set on PostgreSQL. There a cancelled handler keeps its connection until it returns.
	untilReturn bool

	mu       sync.Mutex
	size     int // of the pool
	groups   []*slotGroup
	admitted uint64 // handlers so far
}

// slotGroup is a group's subscriptions. It has none while its topics are unknown.
type slotGroup struct {
	name  string
	lines []*line
}

// line is the handlers of one subscription.
type line struct {
	topic    string
	running  int
	waiting  []chan struct{} // in the order of arrival; closed when the handler gets its slot
	lastTurn uint64          // slots.admitted when its latest handler started
}

// reserveDivisor says which part of the slots is reserved at most: a fifth, and at least one. The
// reserve is unused most of the time, and costs a busy subscription as much of its rate. So if it has
// several slots, one of them is a spare connection of the pool.
const reserveDivisor = 5

// slotsOf returns the slots of db, which several inboxes may share. A pool with one connection or without
// a limit needs none.
func slotsOf(db *sql.DB, product dialect.Name) *slots {
	conns := dbpool.Of(db).Connections()
	size := conns.Size()
	if size <= 1 {
		return nil
	}
	s := dbpool.SharedWhileUsed(conns, func() *slots {
		return &slots{conns: conns, untilReturn: product == dialect.Postgres}
	})
	s.mu.Lock()
	defer s.mu.Unlock()
	s.size = size
	return s
}

// expect reserves a slot for a subscription before its first event.
func (s *slots) expect(group, topic string) {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.line(group, topic)
}

// expectGroup is expect for a plain router, which names no topics. No event has an empty group, so
// its slot stays reserved for the handlers whose names are not known yet.
func (s *slots) expectGroup(group string) {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.group(group)
}

func (s *slots) group(name string) *slotGroup {
	for _, g := range s.groups {
		if g.name == name {
			return g
		}
	}
	g := &slotGroup{name: name}
	s.groups = append(s.groups, g)
	return g
}

func (s *slots) line(group, topic string) *line {
	g := s.group(group)
	for _, l := range g.lines {
		if l.topic == topic {
			return l
		}
	}
	l := &line{topic: topic}
	g.lines = append(g.lines, l)
	return l
}

// enter waits for a slot, and returns the function that gives it back. On MySQL the slot is also
// given back when ctx ends, because the connection is then free even if its handler continues.
func (s *slots) enter(ctx context.Context, group, topic string) (leave func()) {
	if s == nil {
		return func() {}
	}
	turn := make(chan struct{})
	s.mu.Lock()
	l := s.line(group, topic)
	l.waiting = append(l.waiting, turn)
	s.admit()
	s.mu.Unlock()
	select {
	case <-turn:
	case <-ctx.Done():
	}
	if s.untilReturn {
		return func() { s.leave(l, turn) }
	}
	stop := context.AfterFunc(ctx, func() { s.leave(l, turn) })
	return func() {
		if stop() {
			s.leave(l, turn)
		}
	}
}

// leave gives back the slot of a handler, or ends its waiting.
func (s *slots) leave(l *line, turn chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if i := slices.Index(l.waiting, turn); i >= 0 {
		l.waiting = slices.Delete(l.waiting, i, i+1)
	} else {
		l.running--
	}
	s.admit()
}

// admit gives free slots to waiting handlers.
func (s *slots) admit() {
	for l := s.next(); l != nil; l = s.next() {
		close(l.waiting[0])
		l.waiting = slices.Delete(l.waiting, 0, 1)
		l.running++
		s.admitted++
		l.lastTurn = s.admitted
	}
}

// next returns the subscription whose turn it is, or nil if no handler may start.
func (s *slots) next() (next *line) {
	o := s.occupancy()
	for _, g := range s.groups {
		groupBusy := g.busy()
		for _, l := range g.lines {
			if len(l.waiting) > 0 && o.admits(l.running > 0, groupBusy) && (next == nil || l.before(next)) {
				next = l
			}
		}
	}
	return next
}

func (g *slotGroup) busy() bool {
	return slices.ContainsFunc(g.lines, func(l *line) bool { return l.running > 0 })
}

func (l *line) before(other *line) bool {
	if l.running != other.running {
		return l.running < other.running
	}
	return l.lastTurn < other.lastTurn
}

// occupancy counts the slots and their users. A subscription or group is busy while it has a running
// handler, and otherwise idle.
type occupancy struct {
	free, reserve int // slots
	lent          int // of the reserve, from the pool's spare connections
	busy, idle    int // subscriptions
	idleGroup     bool
}

func (s *slots) occupancy() occupancy {
	most := dbpool.HandlerConns(s.size, s.conns.Kept())
	o := occupancy{free: most, reserve: max(1, most/reserveDivisor)}
	o.lent = min(o.reserve-1, 1)
	for _, g := range s.groups {
		o.idleGroup = o.idleGroup || !g.busy()
		if len(g.lines) == 0 {
			o.idle++
		}
		for _, l := range g.lines {
			o.free -= l.running
			if l.running > 0 {
				o.busy++
			} else {
				o.idle++
			}
		}
	}
	return o
}

// admits reports whether a subscription may start a handler.
func (o occupancy) admits(busy, groupBusy bool) bool {
	if busy {
		return o.free > min(o.reserve-o.lent, o.idle)
	}
	// The last slot is for another group, because all topics of a group may hang for one reason.
	leave := 0
	if groupBusy && o.idleGroup {
		leave = 1
	}
	// The reserve also holds if handlers have started before this subscription, or before a listener
	// took its connection. Then no slot is free, and the handler uses a spare connection.
	return o.free+o.lent > leave || o.busy+leave <= o.reserve
}
