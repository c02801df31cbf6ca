package saga

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"sync"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/flow/clock"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/store/sagastore"
	"github.com/seambus/seambus/saga/internal/backlog"
)

const (
	// shortWait is how long the event of a deadline waits in the process before it is parked. That is
	// enough for the events that are being handled when the deadline is due.
	shortWait = 2 * time.Second
	// A parked event is tried at least every 30 seconds. After forgetAfter another process has handled it.
	forgetAfter = time.Minute
	// maxShown limits the waiting deadlines that are remembered for Bus.Health.
	maxShown = 100
)

var errNotCleared = event.Disclose(errors.New("earlier events may still wait"))

// waiter lets a delivery run a deadline only if the saga has no earlier event left. It surrounds the
// inbox's transaction, because no lock may be held while the broker is asked.
type waiter struct {
	saga    string
	limit   time.Duration
	began   func() time.Time // of the first delivery in this process
	backlog *backlog.Reader
	inbox   *inbox.Inbox
	log     *slog.Logger

	deadlines *sagastore.DeadlineReader
	checks    chan struct{} // requests a check of the blocked events
}

// deadline names a deadline of an instance.
type deadline struct {
	id, name string
	at       time.Time
	token    string // empty if the deadline is not committed yet
}

// clearance says which deadlines one delivery may run.
type clearance struct {
	parked  int64 // the event's number, if the inbox replays it
	view    *backlog.View
	upTo    time.Time // the view is recent enough for deadlines up to this time
	expired bool      // the event has waited for the limit
	refused *deadline
}

type clearanceKey struct{}

// mayRun returns an error if d must not run yet. The waiter then finds d in the clearance.
func mayRun(ctx context.Context, d deadline) error {
	c, _ := ctx.Value(clearanceKey{}).(*clearance)
	if c == nil || c.clears(d) {
		return nil
	}
	c.refused = &d
	return errNotCleared
}

func (c *clearance) clears(d deadline) bool {
	if c.expired {
		return !c.view.Held(d.id, d.at, c.parked)
	}
	return c.view != nil && !d.at.After(c.upTo) && c.view.Blocks(d.id, d.at, c.parked) == ""
}

// deliver calls next, and again after it has cleared a deadline that next has met. Most events meet
// none, and cost no request.
func (w *waiter) deliver(msg *message.Message, topic string, next message.HandlerFunc, shown *waits) error {
	w.began()
	env, err := event.Of(msg)
	if err != nil {
		_, err = next(msg)
		return err
	}
	c := &clearance{parked: consume.Of(msg).Parked.Sequence}
	if c.parked != 0 && shown.hasBlocked() { // the event may be a redriven dead letter
		defer w.requestCheck()
	}
	ctx := msg.Context()
	defer msg.SetContext(ctx)
	var patience time.Duration
	if topic == w.saga+deadlineSuffix {
		if err := w.look(ctx, c, env.Time); err != nil {
			return consume.Uncounted(err)
		}
		if c.parked == 0 {
			patience = shortWait
		}
	}
	for {
		c.refused = nil
		msg.SetContext(context.WithValue(ctx, clearanceKey{}, c))
		if _, err := next(msg); err == nil || c.refused == nil {
			return err
		}
		msg.SetContext(ctx)
		reason, err := w.await(ctx, c, patience)
		if err != nil {
			return consume.Uncounted(err)
		}
		if reason != "" {
			return w.delay(msg, c, reason, shown)
		}
	}
}

// delay ends the delivery of an event whose deadline cannot run yet.
func (w *waiter) delay(msg *message.Message, c *clearance, reason string, shown *waits) error {
	d := *c.refused
	// An event from the broker is parked first, and blocked when the inbox delivers it.
	if deadLetter, blocked := c.view.DeadLetter(d.id, d.at, c.parked); blocked && c.view.Queued(c.parked).Sequence != 0 {
		shown.remove(d.id)
		return consume.Uncounted(errors.Join(blockedError(d.name, d.at, deadLetter), cmp.Or(w.block(msg, c, deadLetter), consume.ErrPostponed)))
	}
	if problem := c.view.Problem(d.id, d.at, c.parked); problem != "" {
		shown.add(d, w.why(c, problem))
	}
	return w.postpone(msg, w.why(c, reason))
}

func (w *waiter) why(c *clearance, reason string) error {
	d := c.refused
	if c.view.Held(d.id, d.at, c.parked) && c.view.Waited(c.parked) >= w.limit {
		return fmt.Errorf("deadline %q, due at %s, is waiting longer than %v because events of its instance are blocked: %s", d.name, d.at.Format(time.RFC3339), w.limit, reason)
	}
	return fmt.Errorf("deadline %q, due at %s, is waiting for %v at most: %s", d.name, d.at.Format(time.RFC3339), w.limit, reason)
}

func (w *waiter) look(ctx context.Context, c *clearance, at time.Time) (err error) {
	if c.view, err = w.backlog.Read(ctx, at); err != nil {
		return err
	}
	c.upTo = c.view.Began
	if at.After(c.upTo) { // the database's clock is ahead
		c.upTo = at
	}
	return nil
}

// await clears the refused deadline, or returns why it must wait for longer than patience.
func (w *waiter) await(ctx context.Context, c *clearance, patience time.Duration) (reason string, _ error) {
	d := c.refused
	for end := time.Now().Add(patience); ; {
		if err := w.look(ctx, c, d.at); err != nil {
			return "", err
		}
		reason = c.view.Blocks(d.id, d.at, c.parked)
		// The time while the service was stopped does not count, because the backlog grew then.
		tooLong := min(c.view.Waited(c.parked), time.Since(w.began())) >= w.limit
		held := c.view.Held(d.id, d.at, c.parked) // this may take days, so it must not occupy a worker
		if reason != "" && tooLong && !held {
			w.log.WarnContext(ctx, "deadline has waited too long, and runs before earlier events",
				"saga", w.saga, "id", d.id, "deadline", d.name, "limit", w.limit, "reason", reason)
			c.expired = true
			return "", nil
		}
		if reason == "" || held || !time.Now().Before(end) {
			return reason, nil
		}
		if !clock.Sleep(ctx, backlog.Pause) {
			return "", context.Cause(ctx)
		}
	}
}

// postpone parks the event, at the cost of no attempt. On the broker it would count as backlog itself,
// and could keep the events back for which it waits.
func (w *waiter) postpone(msg *message.Message, why error) error {
	parked, err := w.inbox.Delay(msg, backlog.Pause)
	if parked {
		consume.Note(msg, consume.Delayed)
		return nil
	}
	if err == nil { // it is parked already
		err = consume.ErrPostponed
	}
	return consume.Uncounted(errors.Join(why, err))
}

// waits has some of the deadlines that wait, for Bus.Health. It is safe for concurrent use.
type waits struct {
	mu  sync.Mutex
	all map[string]wait // by the instance's id
	// blocked is the earliest deadline that waits for a dead letter, or zero.
	blocked wait
}

type wait struct {
	at, seen time.Time
	err      error
}

func (ws *waits) add(d deadline, err error) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if ws.all == nil {
		ws.all = make(map[string]wait)
	}
	ws.forgetOld()
	if _, known := ws.all[d.id]; known || len(ws.all) < maxShown {
		ws.all[d.id] = wait{d.at, time.Now(), err}
	}
}

func (ws *waits) remove(id string) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	delete(ws.all, id)
}

// setBlocked replaces the earliest blocked deadline. b is nil if there is none.
func (ws *waits) setBlocked(b *inboxstore.Block) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if ws.blocked = (wait{}); b != nil {
		ws.blocked = wait{at: b.At, err: blockedError(b.Deadline, b.At, b.DeadLetter)}
	}
}

func (ws *waits) hasBlocked() bool {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	return ws.blocked.err != nil
}

func (ws *waits) forgetOld() {
	maps.DeleteFunc(ws.all, func(_ string, w wait) bool { return time.Since(w.seen) > forgetAfter })
}

// CheckHealth describes the earliest deadline that waits.
func (ws *waits) CheckHealth(context.Context) error {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	ws.forgetOld()
	first := ws.blocked
	for _, w := range ws.all {
		if first.err == nil || w.at.Before(first.at) {
			first = w
		}
	}
	return first.err
}
