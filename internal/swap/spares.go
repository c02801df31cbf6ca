package swap

import (
	"context"
	"fmt"
	"hash/maphash"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/latestart"
	"github.com/seambus/seambus/transport"
)

// If both transports have an event, one of them is its source, and the other copy is a spare. Members
// need no lock, because they agree on the source:
//
//   - It is the old transport, which the members from before the change read too.
//   - It is the new one after a member has started that reads only there; see [Progress.Left].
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
	producer, id string // the event's names in the inbox
	uuid         string
	source       string
	since        time.Time
	released     chan struct{}
}

// spares are those of one member. Its transports limit their number.
type spares struct {
	arrived chan struct{}

	mu      sync.Mutex
	waiting map[*spare]struct{}
}

func newSpares() *spares {
	return &spares{arrived: make(chan struct{}, 1), waiting: make(map[*spare]struct{})}
}

func (s *spares) add(one *spare) {
	s.mu.Lock()
	defer s.mu.Unlock()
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
				f.refuse(ctx, fmt.Errorf("the inbox cannot be asked for the events of copies: %w", dialect.Explain(err)))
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
		ids[one.producer] = append(ids[one.producer], one.id)
	}
	for producer := range ids {
		known, err := f.Inbox.table.Known(ctx, f.Subscription, producer, ids[producer])
		if err != nil {
			return err
		}
		for _, one := range all {
			if one.producer == producer && known[one.id] {
				f.spares.release(one)
			}
		}
	}
	return nil
}

// watchSources releases the spares that their source no longer has, until ctx ends. The broker may have
// lost the event, or the group has finished it without a record in the inbox.
func (f *follower) watchSources(ctx context.Context) {
	for pause := askAfter; ctx.Err() == nil; {
		sleep(ctx, pause)
		asked := time.Now()
		for _, name := range f.route.Names() {
			f.releaseGone(ctx, name)
		}
		pause = min(max(askAfter, 4*time.Since(asked)), time.Minute) // a long backlog is expensive to read
	}
}

func (f *follower) releaseGone(ctx context.Context, source string) {
	t, wait := latestart.Real(f.router.transports[source]), askAfter
	if _, shows := t.(transport.Peeker); !shows {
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
	for _, one := range due {
		if passed || !b.left[maphash.String(b.seed, one.uuid)] {
			f.spares.release(one)
		}
	}
}
