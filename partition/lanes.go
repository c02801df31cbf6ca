package partition

import (
	"context"
	"errors"
	"sync"
	"time"
)

// Sentinel errors, for use with errors.Is.
var (
	// ErrClosed means that the lanes are closed.
	ErrClosed = errors.New("partition: lanes are closed")
	// errFull means that the lanes already hold MaxHeld items.
	errFull = errors.New("partition: lanes are full")
)

// LanesConfig sets the limits of [Lanes]. The zero value has no limits.
type LanesConfig struct {
	// MaxInFlight limits the number of items that are taken but not yet settled. Zero means no
	// limit.
	MaxInFlight int
	// MaxHeld limits the total number of items: waiting, delayed and in flight. At this limit, Add
	// blocks and TryAdd returns an error. Zero means no limit.
	MaxHeld int
}

// Lanes is a work queue with one FIFO lane per key. Workers take items with different keys in
// parallel, but while items of a key are in flight, no other call can take that key. This preserves
// per-key ordering, and a failing or delayed item blocks only its own key. Items with an empty key
// are unordered.
//
// Lanes is safe for concurrent use. It starts no goroutines and uses one timer per delayed key. A
// key uses memory only while it has items.
type Lanes[T any] struct {
	cfg LanesConfig

	mu       sync.Mutex
	keys     map[string]*lane[T]
	peak     int // largest size of the map keys since it was created
	free     []*lane[T]
	ready    queue[T]
	takers   chan struct{} // holds a token when a call of Take may continue; closed by Close
	adders   chan struct{} // holds a token when a call of Add may continue; closed by Close
	seq      uint64
	held     int
	inFlight int
	closed   bool
}

// lane is the queue of one key. While items of it are taken, it is busy and not in the ready queue.
// Otherwise it is in the ready queue, or a timer will put it there.
type lane[T any] struct {
	key        string
	head, tail *Taken[T]
	busy       int
	notBefore  time.Time
	next       *lane[T] // in the ready queue
}

// Taken is an item in flight. The first call to Done or Retry settles it; later calls do nothing
// and return false.
type Taken[T any] struct {
	Key  string
	Item T

	lanes   *Lanes[T]
	lane    *lane[T]
	next    *Taken[T]
	seq     uint64
	settled bool
}

// maxFree is the largest number of unused lanes that are kept for reuse. It is also the size from
// which the map of keys is replaced when it becomes empty.
const maxFree = 1024

// NewLanes returns empty lanes.
func NewLanes[T any](cfg LanesConfig) *Lanes[T] {
	return &Lanes[T]{cfg: cfg, keys: make(map[string]*lane[T]), takers: make(chan struct{}, 1), adders: make(chan struct{}, 1)}
}

// Add appends item to the lane of key. If the lanes are full, it blocks until there is room or ctx
// is canceled. After Close, it returns [ErrClosed].
func (l *Lanes[T]) Add(ctx context.Context, key string, item T) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for {
		err := l.add(key, item)
		if !errors.Is(err, errFull) {
			if l.held < l.cfg.MaxHeld {
				l.wake(l.adders) // there is room for the next caller too
			}
			return err
		}
		if err := l.wait(ctx, l.adders); err != nil {
			return err
		}
	}
}

// TryAdd is like Add but returns an error instead of blocking.
func (l *Lanes[T]) TryAdd(key string, item T) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.add(key, item)
}

// Keyed is an item with its key.
type Keyed[T any] struct {
	Key  string
	Item T
}

// TryAddAll adds items in order, and is faster than calling TryAdd for each one. If an item is
// rejected, it returns the number of items added so far and the error.
func (l *Lanes[T]) TryAddAll(items []Keyed[T]) (added int, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range items {
		if err := l.add(items[i].Key, items[i].Item); err != nil {
			return i, err
		}
	}
	return len(items), nil
}

func (l *Lanes[T]) add(key string, item T) error {
	if l.closed {
		return ErrClosed
	}
	if l.cfg.MaxHeld > 0 && l.held >= l.cfg.MaxHeld {
		return errFull
	}
	l.held++
	l.seq++
	t := &Taken[T]{Key: key, Item: item, lanes: l, seq: l.seq}
	ln := l.laneOf(key)
	t.lane = ln
	if ln.head == nil {
		ln.head, ln.tail = t, t
		if ln.busy == 0 {
			l.makeReady(ln)
		}
		return nil
	}
	ln.tail.next = t
	ln.tail = t
	return nil
}

// laneOf returns the lane of key and creates it if necessary. Each item without a key gets its own
// lane.
func (l *Lanes[T]) laneOf(key string) *lane[T] {
	if ln, ok := l.keys[key]; ok && key != "" {
		return ln
	}
	var ln *lane[T]
	if n := len(l.free); n > 0 {
		ln, l.free[n-1] = l.free[n-1], nil
		l.free = l.free[:n-1]
	} else {
		ln = new(lane[T])
	}
	ln.key = key
	if key != "" {
		l.keys[key] = ln
		l.peak = max(l.peak, len(l.keys))
	}
	return ln
}

// Take returns the first item of a ready key. It blocks while no key is ready or MaxInFlight items
// are in flight. It returns the context's error if ctx is canceled, and [ErrClosed] after Close.
func (l *Lanes[T]) Take(ctx context.Context) (*Taken[T], error) {
	var one [1]*Taken[T] // saves an allocation
	batch, err := l.take(ctx, one[:0], 1)
	if err != nil {
		return nil, err
	}
	return batch[0], nil
}

// TakeBatch blocks like Take, but returns up to n items that are ready at that moment. Items with
// the same key are adjacent and in order. Other calls cannot take that key until all of them are
// settled.
func (l *Lanes[T]) TakeBatch(ctx context.Context, n int) ([]*Taken[T], error) {
	return l.take(ctx, nil, n)
}

func (l *Lanes[T]) take(ctx context.Context, batch []*Taken[T], n int) ([]*Taken[T], error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for {
		if l.closed {
			return nil, ErrClosed
		}
		if batch = l.pop(batch, n); len(batch) > 0 {
			l.wakeTaker() // more items may be ready for the next caller
			return batch, nil
		}
		if err := l.wait(ctx, l.takers); err != nil {
			return nil, err
		}
	}
}

// wait releases the lock, blocks until there is a token or ctx ends, and locks again before it
// returns.
func (l *Lanes[T]) wait(ctx context.Context, tokens <-chan struct{}) error {
	l.mu.Unlock()
	defer l.mu.Lock()
	select {
	case <-tokens:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// wake lets one blocked call continue. That call wakes the next one if that can continue too.
func (l *Lanes[T]) wake(tokens chan<- struct{}) {
	if l.closed {
		return
	}
	select {
	case tokens <- struct{}{}:
	default:
	}
}

// pop takes up to n items from ready lanes and appends them to batch.
func (l *Lanes[T]) pop(batch []*Taken[T], n int) []*Taken[T] {
	for len(batch) < n && l.room() {
		ln := l.ready.pop()
		if ln == nil {
			break
		}
		for ln.head != nil && len(batch) < n && l.room() {
			t := ln.head
			if ln.head = t.next; ln.head == nil {
				ln.tail = nil
			}
			t.next = nil
			ln.busy++
			l.inFlight++
			batch = append(batch, t)
		}
	}
	return batch
}

func (l *Lanes[T]) room() bool { return l.cfg.MaxInFlight <= 0 || l.inFlight < l.cfg.MaxInFlight }

// Done settles the item as finished and removes it. It returns false and does nothing if the item
// is already settled.
func (t *Taken[T]) Done() bool {
	l := t.lanes
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.settle(t) {
		return false
	}
	l.held--
	l.wake(l.adders)
	l.requeue(t.lane)
	return true
}

// Retry puts the item back at the head of its lane. It can be taken again after delay, and blocks
// later items with the same key until then. Retry does nothing and returns false if the item is
// already settled.
func (t *Taken[T]) Retry(delay time.Duration) bool {
	l := t.lanes
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.settle(t) {
		return false
	}
	ln := t.lane
	ln.insert(&Taken[T]{Key: t.Key, Item: t.Item, lanes: l, lane: ln, seq: t.seq})
	if delay > 0 {
		if at := time.Now().Add(delay); at.After(ln.notBefore) {
			ln.notBefore = at
		}
	}
	l.requeue(ln)
	return true
}

func (l *Lanes[T]) settle(t *Taken[T]) bool {
	if t.settled {
		return false
	}
	t.settled = true
	t.lane.busy--
	l.inFlight--
	return true
}

// insert puts t back at its original position, because several items of a key may be returned in
// any order.
func (ln *lane[T]) insert(t *Taken[T]) {
	at := &ln.head
	for *at != nil && (*at).seq < t.seq {
		at = &(*at).next
	}
	t.next = *at
	*at = t
	if t.next == nil {
		ln.tail = t
	}
}

// requeue moves a lane after one of its items was settled. If no other item of it is in flight, the
// lane becomes ready now or after its delay, or it is dropped if it is empty.
func (l *Lanes[T]) requeue(ln *lane[T]) {
	switch {
	case ln.busy > 0:
		if !l.room() {
			return
		}
	case ln.head == nil:
		l.drop(ln)
	case !ln.notBefore.IsZero() && ln.notBefore.After(time.Now()): // most lanes have no delay, which saves reading the clock
		time.AfterFunc(time.Until(ln.notBefore), func() {
			l.mu.Lock()
			defer l.mu.Unlock()
			l.makeReady(ln)
		})
	default:
		l.makeReady(ln)
		return
	}
	l.wakeTaker() // fewer items are in flight now
}

func (l *Lanes[T]) drop(ln *lane[T]) {
	if ln.key != "" {
		delete(l.keys, ln.key)
		if len(l.keys) == 0 && l.peak > maxFree {
			l.keys, l.peak = make(map[string]*lane[T]), 0 // maps never shrink
		}
	}
	*ln = lane[T]{}
	if len(l.free) < maxFree {
		l.free = append(l.free, ln)
	}
}

func (l *Lanes[T]) makeReady(ln *lane[T]) {
	ln.notBefore = time.Time{}
	l.ready.push(ln)
	l.wakeTaker()
}

func (l *Lanes[T]) wakeTaker() {
	if l.ready.head != nil && l.room() {
		l.wake(l.takers)
	}
}

// Len returns the total number of items: waiting, delayed and in flight.
func (l *Lanes[T]) Len() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.held
}

// InFlight returns the number of items that are taken but not settled.
func (l *Lanes[T]) InFlight() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.inFlight
}

// Close makes blocked and future calls to Add and Take return [ErrClosed]. Items in flight can
// still be settled. Close is idempotent.
func (l *Lanes[T]) Close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.closed {
		l.closed = true
		close(l.takers)
		close(l.adders)
	}
}

// queue is a FIFO of lanes, linked by their next field.
type queue[T any] struct{ head, tail *lane[T] }

func (q *queue[T]) push(ln *lane[T]) {
	ln.next = nil
	if q.tail == nil {
		q.head, q.tail = ln, ln
		return
	}
	q.tail.next = ln
	q.tail = ln
}

func (q *queue[T]) pop() *lane[T] {
	ln := q.head
	if ln == nil {
		return nil
	}
	if q.head = ln.next; q.head == nil {
		q.tail = nil
	}
	ln.next = nil
	return ln
}
