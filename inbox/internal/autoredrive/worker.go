package autoredrive

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/flow/quiet"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/transport"
)

const (
	// lateCommit is how long after its due time a mark may become visible. Writing a dead letter times out
	// much earlier. A mark that is still later is found at the next startup.
	lateCommit = time.Minute
	// marksPerPage limits one list of marks, and payloadsPerPage the payloads in memory.
	marksPerPage, payloadsPerPage = 1000, 50
	// readTimeout limits the decoding of one event, which may call a schema registry or a key service.
	readTimeout = 10 * time.Second
	// maxRetryDelay limits the backoff for dead letters that could not be checked.
	maxRetryDelay = 10 * time.Minute
	// unblockInterval is how often [Subscription.Unblock] runs. Once would not be enough, because old
	// replicas keep blocking keys until a rolling deployment is complete.
	unblockInterval = time.Minute
)

// Subscription is one subscription in one process.
type Subscription struct {
	inboxstore.Subscription

	// Reader identifies the process in the marks that it writes.
	Reader string
	// Read returns nil if the process can read an event.
	Read consume.Read
	// AnyOrder is true if the handlers accept the events of a key in any order.
	AnyOrder bool
	// Unblock, if not nil, releases the keys that dead letters block. It runs after a scan, because a
	// dead letter can no longer be redriven in order once its key is released.
	Unblock func(context.Context) error
}

// worker follows the marks of one subscription. Its memory does not grow with the number of unreadable
// dead letters, because it remembers only the marks that its cursor has not passed.
type worker struct {
	Subscription

	poller *Poller
	cfg    *Config

	cursor  int64 // the marks that were due before this time are checked
	checked map[inboxstore.Mark]bool
	started bool // the first scan is complete

	// unchecked has the marks whose check failed for a reason other than the event.
	unchecked  []inboxstore.Mark
	retryAt    time.Time
	retryDelay time.Duration

	unblockAt time.Time
}

// Run redrives the dead letters that sub can read, at once and then every few seconds, until ctx is canceled.
func (p *Poller) Run(ctx context.Context, sub Subscription) {
	w := &worker{Subscription: sub, poller: p, cfg: &p.cfg, checked: make(map[inboxstore.Mark]bool)}
	changes := quiet.NewWatch(ctx, p.cfg.DB)
	var tick time.Time
	for pending, ok := false, true; ok; tick, ok = p.sleep(ctx) {
		if changes.SkipsPoll() && !pending {
			continue
		}
		later, err := w.scan(ctx, tick)
		w.retry(ctx)
		pending = later || err != nil || len(w.unchecked) > 0
		if !p.cfg.Probe.WaitOut(ctx, err, nil) {
			w.warn(ctx, err)
		}
		if w.Unblock != nil && !w.unblock(ctx) {
			pending = true
		}
	}
}

// unblock calls Unblock if it is due, and reports whether it has succeeded.
func (w *worker) unblock(ctx context.Context) bool {
	if time.Now().Before(w.unblockAt) {
		return false
	}
	err := w.Unblock(ctx)
	if w.cfg.Probe.WaitOut(ctx, err, nil) || ctx.Err() != nil {
		return false
	}
	w.unblockAt = time.Now().Add(unblockInterval)
	if err != nil {
		w.cfg.Log.Get().WarnContext(ctx, "blocked keys could not be released", "topic", w.Topic, "group", w.Group, "error", err)
	}
	return err == nil
}

// scan checks the marks that are new. It reports whether some marks are due later.
func (w *worker) scan(ctx context.Context, tick time.Time) (later bool, err error) {
	latest, now, err := w.poller.latestMark(ctx, tick)
	if err != nil {
		return false, err
	}
	until := now
	if !w.started { // a new process may be the fix, so it ignores the backoff
		until = max(latest, now)
	}
	settled := now - lateCommit.Microseconds()
	for after, more := (inboxstore.Mark{Due: w.cursor}), latest > 0 && latest >= w.cursor; more; {
		marks, err := w.cfg.Store.Marks.List(ctx, w.Subscription.Subscription, w.Reader, after, until, marksPerPage)
		if err != nil {
			return false, err
		}
		if more = len(marks) == marksPerPage; more {
			after = marks[len(marks)-1]
		}
		marks = slices.DeleteFunc(marks, func(m inboxstore.Mark) bool { return m.Own || w.checked[m] })
		w.check(ctx, marks)
		for _, m := range marks {
			w.checked[m] = true
		}
		w.advance(min(after.Due, settled))
	}
	w.advance(settled)
	w.started = true
	return latest > now, nil
}

func (w *worker) advance(cursor int64) {
	if cursor > w.cursor {
		w.cursor = cursor
		maps.DeleteFunc(w.checked, func(m inboxstore.Mark, _ bool) bool { return m.Due < cursor })
	}
}

// retry checks the unchecked marks again, with exponential backoff.
func (w *worker) retry(ctx context.Context) {
	if time.Now().Before(w.retryAt) {
		return
	}
	if marks := w.unchecked; w.retryDelay > 0 {
		w.unchecked = nil
		w.check(ctx, marks)
	}
	if len(w.unchecked) == 0 {
		w.retryDelay = 0
		return
	}
	w.retryDelay = min(max(2*w.retryDelay, pollInterval/2), maxRetryDelay)
	w.retryAt = time.Now().Add(w.retryDelay)
}

// check redrives the dead letters that this process can read.
func (w *worker) check(ctx context.Context, marks []inboxstore.Mark) {
	var failure error
	for page := range slices.Chunk(marks, payloadsPerPage) {
		if ctx.Err() != nil {
			return
		}
		unchecked, err := w.checkPage(ctx, page)
		if w.unchecked = append(w.unchecked, unchecked...); err != nil {
			failure = err
			w.cfg.Probe.WaitOut(ctx, err, nil)
		}
	}
	w.warn(ctx, failure)
}

// checkPage returns the marks that must be checked again.
func (w *worker) checkPage(ctx context.Context, marks []inboxstore.Mark) (unchecked []inboxstore.Mark, _ error) {
	bySequence := make(map[int64]inboxstore.Mark, len(marks))
	for _, m := range marks {
		bySequence[m.Sequence] = m
	}
	filter := &inboxstore.Filter{State: string(inboxstore.StateDead), Only: new(slices.Sorted(maps.Keys(bySequence)))}
	letters, err := w.cfg.Store.Lists.List(ctx, filter, 0, len(marks), true)
	if err != nil {
		return marks, err
	}
	var readable []int64
	var newest time.Time
	for i := range letters {
		p := &letters[i]
		if p.Revision != bySequence[p.Sequence].Revision { // it has failed again, perhaps in its handler
			continue
		}
		switch err := w.read(ctx, p); {
		case errors.Is(err, event.ErrUnavailable) && !errors.Is(err, event.ErrPermanent):
			unchecked = append(unchecked, bySequence[p.Sequence])
		case err == nil:
			readable = append(readable, p.Sequence)
			if p.Time.After(newest) {
				newest = p.Time
			}
		}
	}
	if len(readable) == 0 {
		return unchecked, nil
	}
	n, err := w.cfg.Redrive(ctx, readable, newest.Add(time.Microsecond), w.AnyOrder)
	if err != nil {
		return marks, err
	}
	if n > 0 {
		w.cfg.Log.Get().InfoContext(ctx, "dead letters redriven automatically", "topic", w.Topic, "group", w.Group, "count", n)
	}
	return unchecked, nil
}

var errGoexit = errors.New("the decoder has called runtime.Goexit")

// read calls Read in its own goroutine, so that a decoder that hangs does not block a shutdown.
func (w *worker) read(ctx context.Context, p *inboxstore.Parked) error {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	if ctx.Err() != nil {
		return event.Unavailable(ctx.Err())
	}
	p.Message.SetContext(transport.WithDelivery(ctx, &transport.Delivery{Topic: w.Topic, Group: w.Group, Key: p.Key, Partition: -1, Deliveries: 1}))
	result := make(chan error, 1)
	go func() {
		err := errGoexit
		defer func() { result <- err }()
		err = w.Read(p.Message)
	}()
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return event.Unavailable(ctx.Err())
	}
}

func (w *worker) warn(ctx context.Context, err error) {
	if err != nil && ctx.Err() == nil {
		w.cfg.Log.Get().WarnContext(ctx, "automatic redrive of dead letters failed", "topic", w.Topic, "group", w.Group, "error", err)
	}
}
