package consume

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/recent"
)

// MaxCounted is the maximum number of events whose attempts a process keeps in memory.
const MaxCounted = 100_000

// Attempt is one counted call of a handler.
type Attempt struct {
	Key Key
	// PartitionKey distinguishes events with the same Key; see [NewMemoryCounter].
	PartitionKey string
	// Number counts from 1.
	Number int
	// Past has the earlier failures, oldest first. [Attempt.End] adds that of this attempt.
	Past []event.Failure
	// Crashes is how many of the latest attempts have no result. [Counter.Peek] sets it.
	Crashes int

	began   time.Time
	counter *Counter // nil if no store knows the event
	peeked  bool     // Crashes comes from the store
	begun   bool     // the store has counted this attempt
	open    bool     // it is one of the open attempts of the counter
}

// Counter is the one view of an attempt store. It is safe for concurrent use.
type Counter struct {
	store abilities
	open  openAttempts
	debts *debts

	byPartitionKey bool // the store distinguishes partition keys

	mu        sync.Mutex
	revisions *recent.Map[countKey, int] // of redriven events, when their count began
}

func (c *Counter) keyOf(a *Attempt) countKey {
	if !c.byPartitionKey {
		return countKey{event: a.Key}
	}
	return countKey{event: a.Key, partitionKey: a.PartitionKey}
}

// Peek reads what crashes have left of an event's attempts. It counts nothing.
func (c *Counter) Peek(ctx context.Context, a *Attempt) (err error) {
	if c.store.interrupted == nil {
		return nil
	}
	if err := c.debts.pay(ctx, c.keyOf(a)); err != nil { // otherwise the attempt would look like a crash
		return Uncounted(fmt.Errorf("give back attempt: %w", err))
	}
	a.Past, a.Crashes, err = c.store.interrupted(ctx, c.keyOf(a))
	a.peeked = err == nil
	if err != nil && !errors.Is(err, event.ErrContract) { // Begin reports a contract break
		return Uncounted(fmt.Errorf("look for crashes: %w", err))
	}
	return nil
}

var errStillRuns = errors.New("count attempt: an interrupted attempt has not returned yet")

// Begin counts an attempt, and sets its number and past. After an error the handler must not be
// called, and the error is the attempt's result. Events without an id cannot be distinguished, so
// Begin leaves their number as it is.
func (c *Counter) Begin(ctx context.Context, p *Policy, a *Attempt) error {
	if a.Key.ID == "" {
		return nil
	}
	a.open = c.open.enter(ctx, c.keyOf(a))
	a.began = time.Now()
	err := c.begin(ctx, p, a)
	if err != nil && a.open {
		c.open.leave(c.keyOf(a))
	}
	return err
}

func (c *Counter) begin(ctx context.Context, p *Policy, a *Attempt) error {
	n, err := c.countOn(ctx, a)
	if errors.Is(err, event.ErrContract) { // the store can never count this event
		return err
	}
	if err != nil {
		return Uncounted(fmt.Errorf("count attempt: %w", err))
	}
	a.Number, a.counter = n, c
	c.readPast(ctx, a)
	if c.store.inMemory && len(a.Past) < MaxHistory {
		a.Number = min(n, max(len(a.Past), parkedAttempts(ctx))+1) // n also counts other deliveries of the event that are still open
	}
	// If no other attempt is open, waiting would never lower n.
	left := p.allows(a.Number)
	if a.begun = p.allows(n) || left && a.open; a.begun {
		return nil
	}
	a.Number = n - 1
	c.giveBack(ctx, c.keyOf(a))
	if left {
		return Uncounted(errStillRuns)
	}
	return &ExhaustedError{Attempts: a.Number, Err: lastFailure(a.Past, p.MaxAttempts)}
}

// count first gives back the event's latest attempt, if that has failed before.
func (c *Counter) count(ctx context.Context, a *Attempt) (int, error) {
	if err := c.debts.pay(ctx, c.keyOf(a)); err != nil {
		return 0, err
	}
	n, err := c.store.begin(ctx, c.keyOf(a))
	if err != nil && a.peeked {
		c.debts.add(c.keyOf(a), debt{doubtful: true, crashesBefore: a.Crashes})
	}
	return n, err
}

// readPast reads the earlier failures, unless Peek has. If the previous attempt has no result,
// readPast adds this to the stored history.
func (c *Counter) readPast(ctx context.Context, a *Attempt) {
	previous := a.Number - 1
	if previous < 1 || c.store.failures == nil {
		return
	}
	if a.Past == nil {
		var err error
		if a.Past, err = c.store.failures(ctx, c.keyOf(a)); err != nil {
			return
		}
	}
	if !c.store.inMemory && (len(a.Past) == 0 || a.Past[len(a.Past)-1].Attempt < previous) {
		_ = c.store.failed(ctx, c.keyOf(a), event.Failure{Attempt: previous, Time: time.Now().UTC(), Class: event.ClassTransient, Reason: NoResult})
	}
}

func (c *Counter) giveBack(ctx context.Context, k countKey) {
	if err := c.store.giveBack(context.WithoutCancel(ctx), k); err != nil {
		c.debts.add(k, debt{})
	}
}

// End stores the verdict about the attempt. Later calls have no effect. An event that is given up
// keeps its count until its dead letter is written.
func (a *Attempt) End(ctx context.Context, v Verdict) {
	if !a.begun {
		return
	}
	a.begun = false
	if a.open {
		defer a.counter.open.leave(a.counter.keyOf(a))
	}
	switch c := a.counter; {
	case v.Action == Ack && a.Number > 1 && isHeld(ctx): // the inbox replays it, and its earlier attempts still count
		c.giveBack(ctx, c.keyOf(a))
	case v.Action == Ack:
		a.forget(ctx)
	case !v.Counts:
		c.giveBack(ctx, c.keyOf(a))
	case c.store.failed != nil:
		f := failure(ctx, a.Number, v.Cause)
		a.Past = AppendFailure(slices.Clone(a.Past), f)
		_ = c.store.failed(context.WithoutCancel(ctx), c.keyOf(a), f) // only the dead letter needs it
	}
}

// isHeld reports whether the delivery has parked its event behind another one of its key.
func isHeld(ctx context.Context) bool {
	s := From(ctx)
	return s != nil && s.Outcome == Held
}

var errNoReturn = errors.New("the handler did not return")

// Abandon ends the attempt as a failure, unless it has ended. Defer it: otherwise an event whose
// handler calls runtime.Goexit would never become a dead letter.
func (a *Attempt) Abandon(ctx context.Context) {
	a.End(ctx, Verdict{Action: Retry, Counts: true, Cause: errNoReturn})
}

// forget deletes the count, because no attempt follows. Nothing reads it again, so an error is ignored.
func (a *Attempt) forget(ctx context.Context) {
	if a.counter != nil {
		_ = a.counter.store.forget(context.WithoutCancel(ctx), a.counter.keyOf(a))
	}
}

// history returns when the event's first attempt began, and its failures. It leaves out what the store
// cannot tell, because an incomplete dead letter is better than no letter.
func (a *Attempt) history(ctx context.Context) (began time.Time, all []event.Failure) {
	if a.counter == nil {
		return began, nil
	}
	store, key := &a.counter.store, a.counter.keyOf(a)
	if store.first != nil {
		if at, err := store.first(ctx, key); err == nil {
			began = at.UTC()
		}
	}
	if s := From(ctx); s != nil && s.Parked.Waiting != nil && !s.Parked.Waiting.Began.IsZero() {
		began = s.Parked.Waiting.Began
	}
	all = a.Past // a copy of the event may have deleted the stored failures meanwhile
	if store.failures != nil {
		if found, err := store.failures(ctx, key); err == nil && len(found) >= len(all) {
			all = found
		}
	}
	return began, all
}

// Runs stores the runs of one subscription. A run lasts from the start of a process to its stop.
type Runs interface {
	// Renew stores that a run lives for ttl more.
	Renew(ctx context.Context, run string, ttl time.Duration) error
	// Expired returns when each run has expired that was neither renewed nor forgotten.
	Expired(ctx context.Context) (map[string]time.Time, error)
	// Forget deletes a run.
	Forget(ctx context.Context, run string) error
}

// Mark stores that a call begins, after [Counter.Peek]. Unless [Counter.Unmark] follows, Peek counts it
// as a crash. Use it in place of Begin, if another counter has the attempts.
func (c *Counter) Mark(ctx context.Context, a *Attempt) error {
	if _, err := c.count(ctx, a); err != nil {
		return Uncounted(fmt.Errorf("mark the call: %w", err))
	}
	return nil
}

// Unmark stores that a call was no crash. The event's earlier crashes remain.
func (c *Counter) Unmark(ctx context.Context, k Key) { c.giveBack(ctx, countKey{event: k}) }

// Forget deletes all marks of an event that is done. Nothing reads them again, so an error is ignored.
func (c *Counter) Forget(ctx context.Context, k Key) {
	_ = c.store.forget(context.WithoutCancel(ctx), countKey{event: k})
}

// Peeked reports whether [Counter.Peek] has read the event's count. It has not if the store cannot count the event.
func (a *Attempt) Peeked() bool { return a.peeked }
