// Package stand provides what the experiments need: events, separate databases, other
// projects, and a ledger that checks that all work was done.
package stand

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

// Ledger knows all expected events and records which ones arrived. The name of an event is "key/n",
// where n counts the events of the key from 0. Ledger is safe for concurrent use and fast enough to
// run during measurements.
type Ledger struct {
	keys       int
	want       int64
	last       []atomic.Int32 // number of events seen in order, for each key
	seen       []atomic.Bool
	count      atomic.Int64 // number of different events
	repeated   atomic.Int64
	disordered atomic.Int64
	done       chan struct{}
}

// NewLedger returns a ledger that expects n events. The keys take turns, as in [Messages].
func NewLedger(keys, n int) *Ledger {
	l := &Ledger{keys: keys, want: int64(n), last: make([]atomic.Int32, keys), seen: make([]atomic.Bool, n), done: make(chan struct{})}
	if n == 0 {
		close(l.done)
	}
	return l
}

// Name returns the name of the i-th event if there are that many keys.
func Name(i, keys int) string { return strconv.Itoa(i%keys) + "/" + strconv.Itoa(i/keys) }

// See records an event. It returns true if the event was expected and is new.
func (l *Ledger) See(name string) bool {
	k, n, ok := strings.Cut(name, "/")
	key, err1 := strconv.Atoi(k)
	seq, err2 := strconv.Atoi(n)
	i := seq*l.keys + key
	if !ok || err1 != nil || err2 != nil || key < 0 || key >= l.keys || i < 0 || i >= len(l.seen) {
		l.disordered.Add(1)
		return false
	}
	if l.seen[i].Swap(true) {
		l.repeated.Add(1)
		return false
	}
	// The next event of a key must directly follow the last one. Otherwise it has overtaken another
	// event.
	if !l.last[key].CompareAndSwap(int32(seq), int32(seq)+1) { //nolint:gosec // less than the number of events
		l.disordered.Add(1)
	}
	if l.count.Add(1) == l.want {
		close(l.done)
	}
	return true
}

// Seen returns the number of different events that arrived.
func (l *Ledger) Seen() int { return int(l.count.Load()) }

// Repeated returns the number of repeated events.
func (l *Ledger) Repeated() int { return int(l.repeated.Load()) }

// Disordered returns the number of events that arrived out of order.
func (l *Ledger) Disordered() int { return int(l.disordered.Load()) }

// Await waits until all events have arrived. It returns an error if no new event arrives for a
// minute.
func (l *Ledger) Await(ctx context.Context) error {
	const patience = time.Minute
	before, since := l.Seen(), time.Now()
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		select {
		case <-l.done:
			return nil
		case <-ctx.Done():
			return fmt.Errorf("%d of %d events done: %w", l.Seen(), l.want, context.Cause(ctx))
		case <-tick.C:
		}
		if n := l.Seen(); n != before {
			before, since = n, time.Now()
		} else if time.Since(since) > patience {
			return fmt.Errorf("%d of %d events done, and none in the last minute", n, l.want)
		}
	}
}

// Check returns an error unless each event arrived exactly once. If ordered is true, the events of
// each key must also be in order.
func (l *Ledger) Check(ordered bool) error {
	if l.Seen() != int(l.want) || l.Repeated() != 0 {
		return fmt.Errorf("%d of %d events seen, %d repeated", l.Seen(), l.want, l.Repeated())
	}
	if ordered && l.Disordered() != 0 {
		return fmt.Errorf("%d events out of their key's order", l.Disordered())
	}
	return nil
}

// CheckAll returns an error unless all events arrived and those of each key are in order. It allows
// repeated events.
func (l *Ledger) CheckAll() error {
	if l.Seen() != int(l.want) || l.Disordered() != 0 {
		return fmt.Errorf("%d of %d events seen, %d out of their key's order", l.Seen(), l.want, l.Disordered())
	}
	return nil
}
