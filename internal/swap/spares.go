package swap

import (
	"context"
	"fmt"
	"hash/maphash"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/flow/clock"
)

// The copy of an event that is not on its source is a spare.
//
// A spare stays on its broker until the inbox knows the event, and is then passed on as a duplicate. It is
// also passed on if the source no longer has the event. So no timeout causes a second call, and the
// event is handled if the source has lost it, or if the group stops reading the source.

const (
	// lookEvery is how often the inbox is asked for the events of spares, if no new spare arrives.
	lookEvery = 250 * time.Millisecond
	// askAfter is how long a spare waits before its source is asked, which is expensive.
	askAfter = 10 * time.Second
)

// isSpare reports whether the other copy of a message is on the event's source. For aged copies,
// leftover.go has the rule.
func (f *follower) isSpare(p *Progress, on string, m mark) bool {
	return f.moving(p) && !m.aged && m.other() == p.source(m) && m.other() != on
}

// spare is a message that waits.
type spare struct {
	records  []record // each of them shows that the group has the event
	uuid     string
	source   string
	sent     time.Time // by the relay's clock
	since    time.Time
	released chan struct{}
}

// spares are those of one member. Its transports limit their number.
type spares struct {
	arrived chan struct{}

	mu      sync.Mutex
	waiting map[*spare]struct{}
	stocks  map[string]stock // by source; only after a loss there
}

// stock is all that a source had for the group at one time. A broker shows a member one spare of a key at a
// time, so without a stock each lost event would wait for its own answer. Only a stock compares the clocks
// of relay and member, so a wrong clock repeats no call unless an event was lost.
type stock struct {
	barrier
	complete time.Time // each event that was sent before it had reached the source, unless it is lost
}

func (s stock) lacks(one *spare) bool {
	return one.sent.Before(s.complete) && !s.left[maphash.String(s.seed, one.uuid)]
}

func newSpares() *spares {
	return &spares{arrived: make(chan struct{}, 1), waiting: make(map[*spare]struct{}), stocks: make(map[string]stock)}
}

func (s *spares) add(one *spare) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stocks[one.source].lacks(one) {
		close(one.released)
		return
	}
	s.waiting[one] = struct{}{}
	select {
	case s.arrived <- struct{}{}:
	default:
	}
}

// release ends the wait of a spare. It may be called again, and with nil.
func (s *spares) release(one *spare) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, waits := s.waiting[one]; waits {
		delete(s.waiting, one)
		close(one.released)
	}
}

// setStock releases the spares that the source lacks, now and when they arrive.
func (s *spares) setStock(source string, has stock) {
	s.mu.Lock()
	s.stocks[source] = has
	s.mu.Unlock()
	for _, one := range s.list() {
		if one.source == source && has.lacks(one) {
			s.release(one)
		}
	}
}

func (s *spares) list() []*spare {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.waiting))
}

// watchInbox releases the spares whose events the inbox knows, until ctx ends.
func (f *follower) watchInbox(ctx context.Context) {
	for ctx.Err() == nil {
		var again <-chan time.Time
		if all := f.spares.list(); len(all) > 0 {
			if err := f.releaseKnown(ctx, all); err != nil {
				f.refuse(ctx, fmt.Errorf("cannot check the inbox for duplicate events: %w", dialect.Explain(err)))
			}
			again = time.After(lookEvery)
		}
		select {
		case <-f.spares.arrived:
		case <-again:
		case <-ctx.Done():
		}
	}
}

func (f *follower) releaseKnown(ctx context.Context, all []*spare) error {
	ids := make(map[string][]string)
	for _, one := range all {
		for _, r := range one.records {
			ids[r.source] = append(ids[r.source], r.id)
		}
	}
	for producer := range ids {
		known, err := f.Inbox.table.Known(ctx, f.Subscription, producer, ids[producer])
		if err != nil {
			return err
		}
		for _, one := range all {
			if slices.ContainsFunc(one.records, func(r record) bool { return r.source == producer && known[r.id] }) {
				f.spares.release(one)
			}
		}
	}
	return nil
}

// watchSources releases the spares that their source no longer has, until ctx ends. The broker may have
// lost the event.
func (f *follower) watchSources(ctx context.Context) {
	for pause := askAfter; ctx.Err() == nil; {
		clock.Sleep(ctx, pause)
		asked := time.Now()
		for _, name := range f.route.Names() {
			f.releaseGone(ctx, name)
		}
		pause = min(max(askAfter, 4*time.Since(asked)), time.Minute) // a long backlog is expensive to read
	}
}

func (f *follower) releaseGone(ctx context.Context, source string) {
	t, wait := f.router.Part(source), askAfter
	if !t.Can(broker.Peek) {
		wait = countDelay
	}
	due := slices.DeleteFunc(f.spares.list(), func(one *spare) bool { return one.source != source || time.Since(one.since) < wait })
	if len(due) == 0 {
		return
	}
	b := barrier{Subscription: f.Subscription, seed: maphash.MakeSeed(), left: make(map[uint64]bool)}
	for _, one := range due {
		b.left[maphash.String(b.seed, one.uuid)] = true
	}
	passed, _ := b.passed(ctx, t) // without an answer, b.left stays as it is
	waiting, lost := f.spares.list(), false
	for _, one := range due {
		if passed || !b.left[maphash.String(b.seed, one.uuid)] {
			lost = lost || slices.Contains(waiting, one) // otherwise the group has finished it meanwhile
			f.spares.release(one)
		}
	}
	if !lost {
		return
	}
	has := stock{barrier{Subscription: f.Subscription, seed: b.seed}, time.Now().Add(-wait - askAfter)}
	if _, err := has.passed(ctx, t); err == nil {
		f.spares.setStock(source, has)
	}
}
