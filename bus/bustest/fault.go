package bustest

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"
)

// ErrFault is the default error of an injected failure.
var ErrFault = errors.New("bustest: injected failure")

// faults are the failures that a test has asked for.
type faults struct {
	mu       sync.Mutex
	copies   int
	publish  []countdown
	attempt  []countdown
	delay    func() time.Duration
	delayed  map[place]bool
	crash    []Point
	happened []string
}

// countdown fails when left reaches zero.
type countdown struct {
	left int
	err  error
}

// place identifies a message in a group.
type place struct{ topic, group, key, id string }

// Duplicate makes the next n published messages arrive twice. Each copy arrives directly after its
// original.
func (k *Kit) Duplicate(n int) {
	k.faults.mu.Lock()
	defer k.faults.mu.Unlock()
	k.faults.copies += n
}

// DelayDelivery delays messages that have not yet arrived by d, preserving ordering per key. Pass
// zero to remove the delay. The transport counts an extra delivery, but the number of attempts does
// not change.
func (k *Kit) DelayDelivery(d time.Duration) {
	k.faults.setDelay(d, func() time.Duration { return d })
}

// ReorderKeys delays each message that has not yet arrived by a random duration up to most, so that
// messages with different keys arrive out of order. Ordering per key is preserved, and the seed is
// logged. Pass zero to remove the delays.
func (k *Kit) ReorderKeys(most time.Duration, seed uint64) {
	k.tb.Helper()
	k.tb.Logf("bustest: keys are reordered within %v, seed %d", most, seed)
	rng := rand.New(rand.NewPCG(seed, 0))
	k.faults.setDelay(most, func() time.Duration { return time.Duration(rng.Int64N(int64(most))) + 1 })
}

func (f *faults) setDelay(most time.Duration, next func() time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.delay = next; most <= 0 {
		f.delay = nil
	}
}

// FailPublish makes the nth message from now fail to publish with err, or with [ErrFault] if err is
// nil. ErrFault is a temporary error. Later messages of the same key in the same call are not sent.
func (k *Kit) FailPublish(nth int, err error) { k.faults.fail(&k.faults.publish, nth, err) }

// FailAttempt makes the nth handler call from now fail with err, or with [ErrFault] if err is nil.
// It fails after the handler has returned nil, so an inbox must roll back the handler's changes. If
// the handler itself returns an error, the call still counts. Each event of a batch counts as a call.
func (k *Kit) FailAttempt(nth int, err error) { k.faults.fail(&k.faults.attempt, nth, err) }

// ExpireLease expires the lease on the message with this key that is currently being handled. The
// handler's context is canceled, its result is ignored, and the event is redelivered. ExpireLease
// fails the test if there is no such message. It may be called from a handler.
func (k *Kit) ExpireLease(key string) {
	k.tb.Helper()
	for _, at := range k.seen.inFlight(key) {
		if k.outer.brokerOf(at.group).ExpireLease(at.topic, at.group, at.id) {
			return
		}
	}
	if slices.ContainsFunc(k.replays.all(), func(s *subscriber) bool { return s.replay.Interrupt(key) }) {
		return
	}
	k.tb.Errorf("bustest: expire the lease of key %q: no handler is processing a message with this key", key)
}

func (f *faults) fail(list *[]countdown, nth int, err error) {
	if err == nil {
		err = ErrFault
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	*list = append(*list, countdown{max(nth, 1), err})
}

// next counts down every countdown, and returns the error of one that has reached zero.
func (f *faults) next(list *[]countdown) (err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	var rest []countdown
	for _, c := range *list {
		if c.left--; c.left == 0 {
			err = c.err
			continue
		}
		rest = append(rest, c)
	}
	*list = rest
	return err
}

func (f *faults) duplicates() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.copies == 0 {
		return false
	}
	f.copies--
	return true
}

// delays returns the delay of a message. It returns a delay only once for each message and group.
func (f *faults) delays(at place) time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.delay == nil || f.delayed[at] {
		return 0
	}
	f.delayed[at] = true
	return f.delay()
}

func (f *faults) crashAt(p Point) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.crash = append(f.crash, p)
}

// awaits reports whether a crash at p has not happened yet.
func (f *faults) awaits(p Point) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Contains(f.crash, p)
}

// crashes reports whether the process that reaches p crashes there.
func (f *faults) crashes(p Point) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	i := slices.Index(f.crash, p)
	if i < 0 {
		return false
	}
	f.crash = slices.Delete(f.crash, i, i+1)
	f.happened = append(f.happened, fmt.Sprintf("died at %q", p))
	return true
}
