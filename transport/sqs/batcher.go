package sqs

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/sqsapi"
)

// batcher combines entries of many goroutines into calls with up to ten entries. It keeps the order
// within a lane: it sends an entry only when all earlier ones have their results, and repeats a
// failed entry before it sends the next. It has goroutines only while it has entries.
type batcher struct {
	cfg   batchConfig
	calls context.Context // of all calls
	abort context.CancelFunc

	mu      sync.Mutex
	items   []*batchItem // in the order in which they were added; finished items are removed later
	over    int          // number of finished items
	timer   *time.Timer  // fires when the next call is due
	sending int          // number of running calls
	pause   time.Time    // no call starts before this time, because the broker throttles
	failing trouble      // the calls that have failed since the last success
	closed  bool
	running sync.WaitGroup
}

type batchConfig struct {
	perLane  int           // maximum number of entries of a lane per call
	bytes    int           // maximum size of a call; zero means no limit
	parallel int           // maximum number of parallel calls
	linger   time.Duration // how long an entry waits for others
	timeout  time.Duration // of one call
	tries    int           // how often an entry is sent if its error wraps transport.ErrUnavailable; zero means no limit
	call     callFunc
}

// batchItem is one entry. After add, its fields belong to the batcher.
type batchItem struct {
	lane    string
	value   any
	size    int
	owner   any             // if this entry fails, later ones of the same owner and lane are skipped; nil for none
	done    func(error)     // called once, without locks held
	stale   func() bool     // called before each sending; may be nil. A stale entry is dropped, and done is not called
	sent    time.Time       // when the call with its result began
	ctx     <-chan struct{} // identifies the context that it was added with
	added   time.Time
	after   time.Time // after a failure, the entry is not sent before this time
	tries   int
	alone   bool // its batch was refused as a whole
	sending bool
	over    bool // the entry is finished: done was called, or will be called next
}

const (
	minBackoff = 50 * time.Millisecond
	maxBackoff = 5 * time.Second
)

func newBatcher(cfg batchConfig) *batcher {
	b := &batcher{cfg: cfg}
	b.calls, b.abort = context.WithCancel(context.Background())
	return b
}

func (b *batcher) add(items ...*batchItem) {
	now := time.Now()
	b.mu.Lock()
	if b.closed {
		b.mu.Unlock()
		for _, it := range items {
			it.done(transport.ErrClosed)
		}
		return
	}
	defer b.mu.Unlock()
	for _, it := range items {
		it.added = now
	}
	b.items = append(b.items, items...)
	b.kick()
}

// kick starts the calls that are due and sets the timer for the next one. The caller holds the
// lock.
func (b *batcher) kick() {
	for b.sending < b.cfg.parallel && !b.closed {
		batch, wait := b.next(time.Now())
		switch {
		case wait > 0 && b.timer == nil:
			b.timer = time.AfterFunc(wait, func() {
				b.mu.Lock()
				defer b.mu.Unlock()
				b.kick()
			})
			return
		case wait > 0:
			b.timer.Reset(wait)
			return
		case len(batch) == 0:
			return
		}
		for _, it := range batch {
			it.sending = true
		}
		b.sending++
		b.running.Go(func() { b.send(batch) })
	}
}

// next returns the entries of the next call, or how long to wait before it. It returns zero values
// if there is nothing to send.
func (b *batcher) next(now time.Time) (batch []*batchItem, wait time.Duration) {
	if 2*b.over > len(b.items) {
		b.items, b.over = slices.DeleteFunc(b.items, func(it *batchItem) bool { return it.over && !it.sending }), 0
	}
	taken := make(map[string]int) // number of entries per lane
	bytes := 0
	for _, it := range b.items {
		switch later := it.after.Sub(now); {
		case it.over && !it.sending || taken[it.lane] >= b.cfg.perLane:
			continue
		case it.sending:
			taken[it.lane] = b.cfg.perLane // later entries of the lane wait
			continue
		case later > 0:
			taken[it.lane] = b.cfg.perLane
			wait = min(cmp.Or(wait, later), later)
			continue
		case it.stale != nil && it.stale():
			b.end(it)
			continue
		}
		full := len(batch) > 0 && (b.cfg.bytes > 0 && bytes+it.size > b.cfg.bytes || it.alone || batch[0].alone)
		if !full {
			batch = append(batch, it)
			bytes += it.size
			taken[it.lane]++
			full = len(batch) == maxBatch
		}
		if full {
			return batch, max(b.pause.Sub(now), 0)
		}
	}
	if len(batch) > 0 {
		linger := max(b.cfg.linger-now.Sub(batch[0].added), 0)
		wait = min(cmp.Or(wait, linger), linger)
	}
	if len(batch) > 0 || wait > 0 {
		wait = max(wait, b.pause.Sub(now))
	}
	return batch, wait
}

// end marks an entry as finished.
func (b *batcher) end(it *batchItem) {
	it.over = true
	if !it.sending {
		b.over++
	}
}

func (b *batcher) send(batch []*batchItem) {
	ctx, cancel := context.WithTimeout(b.calls, b.cfg.timeout)
	began := time.Now()
	failed, err := b.cfg.call(ctx, batch)
	cancel()
	var results []result
	b.mu.Lock()
	b.sending--
	b.throttle(err, batch)
	for i, it := range batch {
		it.sending, it.sent = false, began
		e := err
		if e == nil {
			e = failed[i]
		}
		if !b.sendAgain(it, e, err != nil, len(batch) > 1) {
			results = b.finish(results, it, e)
		}
	}
	b.kick()
	b.mu.Unlock()
	report(results)
}

type result struct {
	item *batchItem
	err  error
}

func report(results []result) {
	for _, r := range results {
		r.item.done(r.err)
	}
}

// throttle delays the next call after a failed one, because the broker may be unavailable. AWS also has
// a quota for each group, so a throttled call with only one lane does not delay the other lanes.
func (b *batcher) throttle(err error, batch []*batchItem) {
	if err == nil || !errors.Is(err, transport.ErrUnavailable) {
		b.failing.note(nil)
		return
	}
	b.failing.note(err)
	severalLanes := slices.ContainsFunc(batch, func(it *batchItem) bool { return it.lane != batch[0].lane })
	if !b.failsAtOnce(err) && (severalLanes || !sqsapi.Throttled(err)) {
		b.pause = time.Now().Add(backoff(b.failing.times))
	}
}

// failsAtOnce reports whether a few more tries are useless. They would only keep the caller from
// other topics.
func (b *batcher) failsAtOnce(err error) bool { return b.cfg.tries > 0 && needsOperator(err) }

// ping returns an error if calls fail; see [trouble.of].
func (b *batcher) ping(what, name string) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.failing.of(what, name)
}

func backoff(n int) time.Duration {
	d := longestBackoff(n)
	return d/2 + rand.N(d/2)
}

func longestBackoff(n int) time.Duration { return min(minBackoff<<min(n-1, 10), maxBackoff) }

// sendAgain decides whether and when an entry is sent again. whole is true if the call failed, and not
// only this entry. Then all calls wait; see throttle.
func (b *batcher) sendAgain(it *batchItem, err error, whole, shared bool) bool {
	switch {
	case err == nil || it.over || b.closed || b.failsAtOnce(err):
		return false
	case errors.Is(err, transport.ErrUnavailable):
		it.tries++
		if sqsapi.Throttled(err) {
			// A quota is for one second, so the tries must outlast it. Without jitter the entries of a
			// call stay together, and need no more calls than before.
			it.after = it.sent.Add(longestBackoff(2 * it.tries))
		} else if !whole {
			it.after = time.Now().Add(backoff(it.tries))
		}
		return b.cfg.tries == 0 || it.tries < b.cfg.tries
	case whole && shared && !it.alone:
		it.alone = true // send it separately, to find the entry that the broker refuses
		return true
	}
	return false
}

// finish adds the result of an entry that was sent. If it has failed, finish also skips the later
// entries of the same owner and lane.
func (b *batcher) finish(results []result, it *batchItem, err error) []result {
	if it.over { // withdraw has finished it
		b.over++
	} else {
		b.end(it)
		results = append(results, result{it, err})
	}
	if err != nil && it.owner != nil {
		results = b.skip(results, it)
	}
	return results
}

func (b *batcher) skip(results []result, failed *batchItem) []result {
	for _, it := range b.items {
		if !it.over && it.lane == failed.lane && it.owner == failed.owner {
			b.end(it)
			results = append(results, result{it, transport.ErrSkipped})
		}
	}
	return results
}

// withdraw gives err to all unfinished entries that were added with the ended context. The broker
// may still accept those that are being sent. The others are never sent.
func (b *batcher) withdraw(items []*batchItem, ended <-chan struct{}, err error) {
	var results []result
	b.mu.Lock()
	for _, it := range items {
		if it.ctx == ended && !it.over {
			b.end(it)
			results = append(results, result{it, err})
		}
	}
	for _, r := range results {
		results = b.skip(results, r.item)
	}
	b.mu.Unlock()
	report(results)
}

// close refuses the entries that are not being sent, and waits for the others. It cancels their calls
// when ctx ends, or at once if all of them are withdrawn.
func (b *batcher) close(ctx context.Context) {
	defer b.abort()
	defer context.AfterFunc(ctx, b.abort)()
	var results []result
	b.mu.Lock()
	b.closed = true
	if b.timer != nil {
		b.timer.Stop()
	}
	for _, it := range b.items {
		if !it.over && !it.sending {
			b.end(it)
			results = append(results, result{it, transport.ErrClosed})
		}
	}
	if !slices.ContainsFunc(b.items, func(it *batchItem) bool { return !it.over }) {
		b.abort()
	}
	b.mu.Unlock()
	report(results)
	b.running.Wait()
}
