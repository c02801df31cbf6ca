package hint

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/safetext/errtext"
)

const (
	gatherFor    = time.Millisecond // the pause between two statements, so that several commits share one
	sendTimeout  = 5 * time.Second  // from the moment at which the statement has a connection
	flushTimeout = time.Second
	retryPause   = time.Second
	// slowSend is after how long a statement gives its connection up if the pool is full. A distant
	// server must have time to answer.
	slowSend = time.Second
)

// Send sends h in the background. Call it after the commit. It never blocks.
func (c *Channel) Send(h Hint) { c.SendWithin(0, h) }

// SendWithin is [Channel.Send] for a hint that may wait for others.
func (c *Channel) SendWithin(delay time.Duration, h Hint) {
	if c == nil {
		return
	}
	s := c.sender
	s.mu.Lock()
	defer s.mu.Unlock()
	s.add(c, h)
	s.schedule(delay)
}

// Flush is for a caller whose process may end soon. It waits until the hints of c are sent, for at most
// a second. Then it gives them up, so that they keep no pool from closing.
func (c *Channel) Flush(ctx context.Context) {
	if c == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, flushTimeout)
	defer cancel()
	_ = c.sender.flush(ctx, c) // the receivers poll
}

// batch has the parts of each subject, for each channel.
type batch map[*Channel]map[string]Parts

// sender sends the hints of one pool. It has a goroutine only while a statement is under way.
type sender struct {
	mu         sync.Mutex
	waiting    batch
	due        time.Time  // when to send them; zero if none waits
	current    *statement // nil if none is under way
	pauseUntil time.Time  // no statement begins before
	failures   series
}

// statement is a batch that is under way.
type statement struct {
	batch  batch
	cancel context.CancelFunc
	done   chan struct{} // closed when err is set
	err    error

	givenUp bool // guarded by the lock of the sender
}

// add needs the lock.
func (s *sender) add(c *Channel, h Hint) {
	if s.waiting == nil {
		s.waiting = make(batch)
	}
	if s.waiting[c] == nil {
		s.waiting[c] = make(map[string]Parts)
	}
	s.waiting[c][h.Subject] |= h.Parts
}

// addAll needs the lock.
func (s *sender) addAll(hints batch) {
	for c, subjects := range hints {
		for subject, parts := range subjects {
			s.add(c, Hint{subject, parts})
		}
	}
}

// schedule sends the waiting hints after delay, unless they are due earlier. It needs the lock.
func (s *sender) schedule(delay time.Duration) {
	due := time.Now().Add(delay)
	if due.Before(s.pauseUntil) {
		due = s.pauseUntil
	}
	if !s.due.IsZero() && !due.Before(s.due) {
		return
	}
	s.due = due
	if !due.After(time.Now()) { // a timer would wake the process once more
		s.start()
		return
	}
	time.AfterFunc(time.Until(due), func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if !time.Now().Before(s.due) {
			s.start()
		}
	})
}

// start sends the waiting hints, unless a statement is under way. It needs the lock.
func (s *sender) start() {
	if s.current != nil {
		return
	}
	hints := s.waiting
	s.waiting, s.due = nil, time.Time{}
	if len(hints) == 0 {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	st := &statement{batch: hints, cancel: cancel, done: make(chan struct{})}
	s.current = st
	go func() {
		defer close(st.done)
		defer cancel()
		c := slices.Collect(maps.Keys(hints))[0] // all have the same pool
		st.err = notify(ctx, c.pool(c.db), hints)
		if s.finish(st) {
			c.log().Warn("notifications cannot be sent, other processes poll", "error", errtext.Clean(st.err), "see", "docs/reference/databases.md#notifications-listennotify")
		}
	}()
}

// finish decides what follows a statement, and reports whether to warn.
func (s *sender) finish(st *statement) (warn bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	pause := gatherFor
	switch {
	case st.err == nil:
		s.failures.worked = true
	case !st.givenUp:
		pause = retryPause
		if errors.Is(st.err, errPoolNeeded) {
			pause = longestAbsence
		}
		// One broken connection loses no hint. Further tries might never end, because the pool may be closed.
		if s.failures.worked || s.failures.latest.IsZero() {
			s.addAll(st.batch)
		}
		warn = s.failures.fail()
	}
	delay := max(time.Until(s.due), 0)
	s.current, s.due, s.pauseUntil = nil, time.Time{}, time.Now().Add(pause)
	if len(s.waiting) > 0 {
		s.schedule(delay)
	}
	return warn
}

// flush returns nil if the hints that c had at the call are sent.
func (s *sender) flush(ctx context.Context, c *Channel) error {
	for {
		s.mu.Lock()
		if s.waiting[c] != nil {
			s.start()
		}
		st, more := s.current, s.waiting[c] != nil
		s.mu.Unlock()
		if st == nil || !more && st.batch[c] == nil {
			return nil
		}
		var err error
		select {
		case <-st.done:
			err = st.err
		case <-ctx.Done():
			err = ctx.Err()
		}
		if err != nil {
			s.giveUp(c)
		}
		if err != nil || !more {
			return err
		}
	}
}

func (s *sender) giveUp(c *Channel) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if st := s.current; st != nil && st.batch[c] != nil && !st.givenUp {
		st.givenUp = true
		st.cancel()
		s.addAll(st.batch) // the other channels have not given up
	}
	delete(s.waiting, c)
}

// notifyText takes pairs of a channel and a payload. They are JSON, because not each driver takes arrays.
const notifyText = `SELECT pg_notify(n ->> 0, n ->> 1) FROM json_array_elements(CAST(CAST($1 AS text) AS json)) AS n`

// notify sends a batch with one statement.
func notify(ctx context.Context, pool *dbpool.Pool, hints batch) error {
	var pairs [][2]string
	for c, subjects := range hints {
		m := message{schema: c.schema, sender: c.id}
		for subject, parts := range subjects {
			m.hints = append(m.hints, Hint{subject, parts})
		}
		pairs = append(pairs, [2]string{c.name, m.encode()})
	}
	text, err := json.Marshal(pairs)
	if err != nil {
		return err
	}
	return pool.Conn(ctx, func(ctx context.Context, conn *sql.Conn) error {
		ctx, cancel := context.WithTimeout(ctx, sendTimeout)
		defer cancel()
		return whileSpare(ctx, pool.Connections(), slowSend, nil, func(ctx context.Context) error {
			_, err := conn.ExecContext(ctx, notifyText, string(text))
			return err
		})
	})
}
