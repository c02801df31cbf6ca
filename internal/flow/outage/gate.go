// Package outage notices when a system that a subscription's handlers need is down, and decides which
// events may be tried meanwhile.
//
// A [Gate] is open at first. When events of several keys have failed and none has succeeded, it stops,
// and lets only single events pass (stop.go). After a success it speeds up gradually (pace.go). The
// package never waits, and its caller tells it the time.
//
// A stopped gate lets at most 480 events an hour pass. Each success lets all waiting events be
// tried once. After a stop of five seconds or more, failures cost no attempts for another minute.
// If calls still fail at one a second, the gate blames the events, and opens fully.
//
// Waiting events must not hide the newer event that would end a stop. So they return to the broker, and
// move into the inbox if they fill a partition.
//
// The gate cannot tell bad events from a system that is down, which has two costs. If more than
// one event in nine is bad, the subscription may slow down for some tens of seconds every ten
// minutes. And a good event between two long runs of bad ones may wait until a newer event
// succeeds.
//
// An event that fails again after five others have succeeded does not count towards a stop.
package outage

import (
	"cmp"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/seambus/seambus/internal/recent"
)

const (
	// Keys is how many keys must fail without a success between them.
	Keys = 5
	// DefaultLimit is how long an outage costs no attempts.
	DefaultLimit = 4 * time.Hour

	maxMarks = 100_000

	// A success does not prove that an outage is over: the system may crash again, or the event may have
	// needed no call. So after a stop of at least longStop, failures are not blamed on events for doubtFor.
	longStop = 5 * time.Second
	doubtFor = time.Minute
)

// Event is an event at the gate.
type Event struct {
	Source, ID string
	Key        string // empty if it has none
	Time       time.Time
	// Batched is true if the event has a batch handler.
	Batched bool
	// Place is nil unless the event is on the broker, and an inbox can take it.
	Place *Place
	// Movable is true if the queue of its key can fill a partition, and an inbox can take it.
	Movable bool
	// Blocks is true if newer events may not arrive while it is on the broker, and an inbox can take it.
	Blocks bool
}

// Place is what an event occupies in the transport.
type Place struct {
	Partition int32
	Full      bool // the transport reads no newer events of the partition
	Bytes     int
}

type eventID struct{ source, id string }

// mark is what the gate remembers about an event that has failed or waited.
type mark struct {
	since     time.Time
	successes uint64 // of the subscription, when the event last failed or began to wait
	failed    bool
	moved     bool // it has had a ticket with Move
	polls     int  // how often in a row it has asked for a delay of its own
	bad       bool // it failed again after many other events had succeeded
}

// Gate belongs to one subscription in one process. It is safe for concurrent use.
type Gate struct {
	limit         time.Duration
	anyErrorStops bool        // any error can stop the gate, not only one that says Unavailable
	used          atomic.Bool // an event has failed; before that, no event takes the lock
	moves         *rate.Limiter

	mu        sync.Mutex
	marks     *recent.Map[eventID, mark]
	successes uint64
	failing   map[string]bool // keys that have failed since the last success; at most Keys
	stop      *stop           // nil unless the gate is stopped
	pace      pace
	doubtEnds time.Time
}

// NewGate returns an open gate. If limit is zero, only failures that are Unavailable stop it, for at most
// [DefaultLimit].
func NewGate(limit time.Duration) *Gate {
	return &Gate{
		limit: cmp.Or(limit, DefaultLimit), anyErrorStops: limit > 0, marks: recent.New[eventID, mark](0, maxMarks), failing: make(map[string]bool),
		moves: rate.NewLimiter(movesASecond, movesAtOnce),
	}
}

// Answer says what an event does next. If both durations are zero, it is tried now.
type Answer struct {
	// Wait is how long the event stays in this process before it asks again.
	Wait time.Duration
	// Return is for how long it returns to the broker, so that newer events can arrive.
	Return time.Duration
	// Move is true if it spends that time in the inbox instead.
	Move   bool
	Ticket Ticket
}

// Ticket is the permission for one attempt. Give it back with the result.
type Ticket struct {
	// Alone is true if the event must not join a batch, because each call is measured.
	Alone bool
	// Move is true if the event must move into the inbox when it fails.
	Move bool

	gap  time.Duration // of the pace
	stop *stop         // set for a probe
	kind int
}

// Ask says whether e may be tried.
func (g *Gate) Ask(now time.Time, e Event) Answer {
	if !g.used.Load() {
		return Answer{}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.forgetIdleStop(now); g.stop == nil {
		answer := g.pace.ask(now, e.Batched)
		answer.Ticket.Move = g.blocksTooLong(now, e)
		return answer
	}
	g.stop.active = now
	m := g.mark(now, e)
	// If other events have succeeded while e waited, the failures may be those of bad events, and e may
	// be good. So it is tried, unless too many calls may be the cause of the failures.
	if g.waitedOut(now, m) || m.successes != g.successes && g.pace.useless(now) {
		return Answer{Ticket: Ticket{Alone: true}}
	}
	// An event that blocks newer ones moves only after a failure, so the probes limit what the inbox gets.
	blocks := e.Blocks && now.Sub(g.stop.since) >= fewKeysAfter
	hidesOthers := g.stop.hasFewKeys(now, e) && e.Movable || blocks && m.failed
	if hidesOthers && !m.moved { // behind a moved event, no handler is called
		m.moved = true
		return Answer{Ticket: Ticket{Alone: true, Move: true}}
	}
	if m.polls > 0 && m.polls <= pollsMost && now.Sub(g.stop.since) < pollsFor {
		return Answer{Ticket: Ticket{Alone: true}}
	}
	answer := g.stop.ask(now, e, m.failed)
	answer.Ticket.Move = blocks
	return answer
}

// maxBlock limits how long an event blocks newer ones while many keys fail and the gate is not stopped.
// It is long because attempts count: if the cause is an outage, each event that follows may be given up.
const maxBlock = 5 * time.Minute

func (g *Gate) blocksTooLong(now time.Time, e Event) bool {
	if !e.Blocks {
		return false
	}
	m := g.marks.Get(eventID{e.Source, e.ID})
	return m != nil && now.Sub(m.since) >= maxBlock
}

// Used reports whether an event has ever failed. Before that, only [Gate.Failed] needs to be called.
func (g *Gate) Used() bool { return g.used.Load() }

func (g *Gate) mark(now time.Time, e Event) *mark {
	id := eventID{e.Source, e.ID}
	if m := g.marks.Get(id); m != nil {
		return m
	}
	return g.marks.Put(id, mark{since: now, successes: g.successes})
}

func (g *Gate) waitedOut(now time.Time, m *mark) bool {
	return now.Sub(m.since) >= g.limit || g.stop != nil && now.Sub(g.stop.since) >= g.limit
}

// forgetIdleStop ends a stop for which no event waits. Other processes may have handled its events.
func (g *Gate) forgetIdleStop(now time.Time) {
	if g.stop != nil && now.Sub(g.stop.active) > idleMost {
		g.stop = nil
		clear(g.failing)
	}
}

// Succeeded notes that a handler has succeeded.
func (g *Gate) Succeeded(now time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.successes++
	clear(g.failing)
	if g.stop != nil {
		stopped := now.Sub(g.stop.since)
		if stopped >= longStop && stopped < g.limit {
			g.doubtEnds = now.Add(doubtFor)
		}
		g.pace.resume(now, stopped)
		g.stop = nil
	}
	g.pace.faster()
}

// Failure is a failed attempt that an outage may have caused.
type Failure struct {
	Reason string
	// Unavailable is true if the handler has said that the event is not the cause.
	Unavailable bool
	// Polls is true if the handler may only wait for something that belongs to its event.
	Polls bool
}

// Finding is what the gate makes of a failure.
type Finding struct {
	// Excused is true if the failure costs no attempt.
	Excused bool
	// Widespread is true if many keys fail and none succeeds.
	Widespread bool
	// Move is true if the event must wait in the inbox nevertheless.
	Move bool
}

// Failed notes a failure.
func (g *Gate) Failed(now time.Time, t Ticket, e Event, f Failure) Finding {
	g.used.Store(true)
	g.mu.Lock()
	defer g.mu.Unlock()
	m := g.mark(now, e)
	meanwhile, justRecovered := g.successes-m.successes, now.Before(g.doubtEnds)
	m.bad = m.bad || m.failed && meanwhile >= Keys && !justRecovered
	m.failed, m.successes = true, g.successes
	if m.polls++; !f.Polls {
		m.polls = 0
	}
	mayExcuse := (g.anyErrorStops || f.Unavailable) && !g.waitedOut(now, m)

	suggestsOutage := meanwhile == 0 && !m.bad
	if suggestsOutage && len(g.failing) < Keys {
		g.failing[cmp.Or(e.Key, e.ID)] = true
	}
	widespread := len(g.failing) == Keys
	if g.stop == nil && mayExcuse && suggestsOutage && widespread {
		g.stop = newStop(now, g.moves)
	}
	if g.stop != nil {
		g.stop.failed(now, t, e, f.Reason)
	}
	g.pace.slower(now, t.gap)
	return Finding{Excused: mayExcuse && (g.stop != nil || justRecovered || f.Unavailable), Widespread: widespread, Move: t.Move}
}

// Unused gives back the ticket of an attempt that says nothing about an outage, for example that of a
// duplicate. The next event need not wait for it.
func (g *Gate) Unused(now time.Time, t Ticket) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if t.stop != nil {
		t.stop.due[t.kind] = now
	} else if t.gap > 0 {
		g.pace.due = now
	}
}

// Forget drops what the gate knows about an event that is done.
func (g *Gate) Forget(e Event) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.marks.Delete(eventID{e.Source, e.ID})
}

// Phase is the state of a gate as an operator sees it.
type Phase int

// The phases.
const (
	Flowing Phase = iota
	Slowed        // it speeds up after a stop
	Stopped       // it tries single events
	Expired       // the outage has lasted for longer than the limit, so attempts count again
)

// Status describes a gate. Since and Reason are those of the stop.
type Status struct {
	Phase  Phase
	Since  time.Time
	Reason string
}

// Status returns the state of the gate.
func (g *Gate) Status(now time.Time) Status {
	g.mu.Lock()
	defer g.mu.Unlock()
	switch g.forgetIdleStop(now); {
	case g.stop != nil && now.Sub(g.stop.since) >= g.limit:
		return Status{Expired, g.stop.since, g.stop.reason}
	case g.stop != nil:
		return Status{Stopped, g.stop.since, g.stop.reason}
	case g.pace.applies(now):
		return Status{Phase: Slowed}
	default:
		return Status{}
	}
}
