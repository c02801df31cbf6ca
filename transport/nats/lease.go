package nats

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/seambus/seambus/transport/delivery"
)

const (
	defaultMaxWaiting = 2000
	// maxWaitingBytes limits a partition even if max_waiting or the process's budget allows more.
	maxWaitingBytes = 8 << 20
)

// lease is a member's time as the owner of one partition. Once it has stopped, no handler begins
// under it again: a later message could otherwise pass one that was dropped.
type lease struct {
	m         *member
	partition int
	subject   string
	token     uint64
	start     position
	checked   uint64                   // no message before it was removed unread; only rounds use it
	reported  uint64                   // read, in the previous round; only rounds use it
	known     atomic.Uint64            // a message that the partition has
	unchecked atomic.Pointer[sighting] // the last message of a consumer that has failed
	full      atomic.Bool              // the cursor waits for room
	active    context.Context
	cancel    context.CancelFunc
	room      chan struct{}
	expiry    *time.Timer
	memory    *delivery.ReadAhead // nil if max_waiting does not have its default value

	mu         sync.Mutex
	until      time.Time
	read       uint64 // all messages before it were read
	acked      uint64 // highest finished message
	unfinished map[uint64]struct{}
	bytes      int // of unfinished
	handlers   int
	failing    bool // the latest result was a nack
}

func (m *member) startLease(s *stream, p int, at slot, until time.Time) *lease {
	l := &lease{
		m: m, partition: p, subject: s.subjects[p], token: at.Token, start: at.position, checked: at.first(), read: at.first(),
		reported: at.first(), until: until, room: make(chan struct{}, 1), unfinished: make(map[uint64]struct{}),
	}
	if m.t.settings.MaxWaiting == defaultMaxWaiting {
		l.memory = m.sub.ReadAhead(m.t.opened, defaultMaxWaiting)
	}
	l.active, l.cancel = context.WithCancel(m.life)
	l.expiry = time.AfterFunc(time.Until(until), l.revoke)
	c := s.cursor(s.subjects[p:p+1], at.first(), pullMessages, m.interval)
	m.running.Go(func() { l.fill(c) })
	return l
}

// fill reads the partition into the member's lanes.
func (l *lease) fill(c *cursor) {
	defer c.close()
	if l.memory != nil {
		defer l.memory.Close()
	}
	m := l.m
	// Each lease has its own lanes, so that it does not wait for the delays of an earlier one.
	lanes, what := fmt.Sprintf("%d/%d/", l.partition, l.token), fmt.Sprint("read partition ", l.partition)
	var newest sighting
	for failed := false; l.awaitRoom(c); {
		msg, err := c.next(l.active, l.known.Load())
		var r *record
		if msg != nil {
			r = decode(&msg.RawStreamMsg)
			newest = sighting{LastSeq: msg.Sequence, LastTime: msg.Time}
		} else if err != nil && newest.LastSeq > 0 {
			l.unchecked.CompareAndSwap(nil, new(newest))
			newest = sighting{}
		}
		// A new consumer alone does not end a stall: it may be stuck like the one before.
		if err != nil || failed && c.stuck == 0 {
			m.t.engine.Try(m.sub.Topic, m.sub.Group, what)(m.t.explain(err))
			failed = err != nil
		}
		if err != nil {
			pause(l.active, m.interval)
		} else if l.advance(c.seq, r) {
			key := r.key
			if key != "" {
				key = lanes + key
			}
			_ = m.lanes.TryAdd(key, &item{record: r, lease: l}) // the lanes have no limit and stay open
		}
	}
}

// awaitRoom sets the size of the cursor's next pull. It returns false when the lease has stopped.
func (l *lease) awaitRoom(c *cursor) bool {
	for l.active.Err() == nil {
		l.mu.Lock()
		c.batch = l.pullSize()
		l.mu.Unlock()
		l.full.Store(c.batch == 0)
		if c.batch > 0 {
			return true
		}
		select {
		case <-l.room:
		case <-time.After(l.m.interval): // other partitions may have given memory back
		case <-l.active.Done():
		}
	}
	return false
}

// pullSize returns how many messages to fetch at a time, or zero if the partition is full.
func (l *lease) pullSize() int {
	switch {
	case len(l.unfinished) >= l.m.t.settings.MaxWaiting, l.bytes >= maxWaitingBytes:
		return 0
	case l.memory != nil:
		return min(l.memory.Room(), pullMessages)
	}
	return pullMessages
}

// advance reports whether r must be handled. r may be nil.
func (l *lease) advance(read uint64, r *record) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.read = max(l.read, read) // skip may be ahead of the cursor
	if r == nil || l.start.finished(r.seq) {
		return false
	}
	l.unfinished[r.seq] = struct{}{}
	l.bytes += r.bytes
	if l.memory != nil {
		l.memory.Add(r.bytes)
	}
	return true
}

// begin reports whether a handler may begin. Then the caller must call settle.
func (l *lease) begin() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if time.Until(l.until) <= 0 { // after a freeze, a worker may wake before the timer
		l.cancel()
	}
	if l.active.Err() != nil {
		return false
	}
	l.handlers++
	return true
}

func (l *lease) settle(r *record, finished bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.handlers--
	if l.failing = !finished; finished {
		delete(l.unfinished, r.seq)
		l.bytes -= r.bytes
		if l.memory != nil {
			l.memory.Done(r.bytes)
		}
		l.acked = max(l.acked, r.seq)
		signal(l.room)
	}
	if l.ended() {
		signal(l.m.wake)
	}
}

func (l *lease) ended() bool { return l.handlers == 0 && l.active.Err() != nil }

// progress is the state of a lease at one moment.
type progress struct {
	position
	read                 uint64
	ended, full, blocked bool
	unchecked            *sighting
}

func (l *lease) progress() progress {
	l.mu.Lock()
	full := l.pullSize() == 0
	p := progress{read: l.read, ended: l.ended(), full: full, blocked: l.failing && full, unchecked: l.unchecked.Load()}
	open, untouched := slices.Collect(maps.Keys(l.unfinished)), max(l.acked+1, l.start.Next)
	l.mu.Unlock()
	slices.Sort(open)
	p.Next, p.Open = max(p.read, l.start.Next), slices.Concat(open, l.start.openFrom(p.read))
	// Messages after the last finished one need no list. A cut at maxOpen may cause duplicates.
	if n := min(len(p.Open)-len(p.openFrom(untouched)), maxOpen); n < len(p.Open) {
		p.Next, p.Open = p.Open[n], p.Open[:n]
	}
	return p
}

func (l *lease) renew(until time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.until = until
	l.expiry.Reset(time.Until(until))
}

// stop begins the move of the partition. The round after the end of its last handler frees it.
func (l *lease) stop() {
	defer l.m.sub.Move(l.m.usableLease(), l.has)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.cancel(); l.ended() {
		signal(l.m.wake)
	}
}

// revoke stops the lease and interrupts its handlers.
func (l *lease) revoke() {
	l.mu.Lock()
	l.cancel()
	handlers := l.handlers
	l.mu.Unlock()
	if handlers > 0 {
		l.m.t.log.Warn("lease lost, handlers interrupted", "topic", l.m.sub.Topic, "group", l.m.sub.Group, "partition", l.partition, "handlers", handlers)
	}
	l.m.sub.Revoke(l.has)
}

func (l *lease) has(c delivery.Claim) bool { return c.(claim).Item.lease == l }

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
