package dispatch

import (
	"cmp"
	"context"
	"database/sql/driver"
	"errors"
	"sync"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/crash"
	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/db/failover"
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/flow/clock"
	"github.com/seambus/seambus/internal/flow/stopping"
	"github.com/seambus/seambus/internal/recent"
	"github.com/seambus/seambus/transport"
)

// A handler with two steps takes the way of every handler. Its first step is one more call of invoke,
// before the transaction. Both steps are one attempt.

var errNoCall = event.Disclose(errors.New("bus: the result of the first step is lost: an inner middleware must keep the message's context"))

func (h *Handler) hasTwoSteps() bool { return h != nil && h.first != nil }

// calledIn returns the result of the delivery's first step, or nil.
func calledIn(ctx context.Context) *consume.Called {
	if state := consume.From(ctx); state != nil {
		return state.Called
	}
	return nil
}

// takeSteps calls the first step if the event is new, and then has the second one run in the
// transaction. If that fails only because of the database, the next delivery gets the result.
func (c *consumer) takeSteps(msg *message.Message) (err error) {
	state, msgs := consume.Of(msg), []*message.Message{msg}
	ctx, key := msg.Context(), resultKeyOf(msg)
	if state.Called = c.results.take(key); state.Called != nil && envelopeOf(msg).Encrypted() {
		state.Decrypted = true // an error may quote the result
	}
	defer func() {
		if state.Called != nil && keepsResult(ctx, err, state) {
			c.results.keep(key, state.Called)
		}
		state.Called = nil
	}()
	if c.Handlers[typeOf(msg)].shares() {
		if g := c.batcher.gathererOf(msg); g != nil {
			return c.storeResult(msg, g.add)
		}
		return c.storeResult(msg, c.transact)
	}
	if state.Called == nil && c.Settings.Inbox != nil {
		if err := c.Attached.Handle(ctx, msgs, true, nil); !errors.Is(err, consume.ErrNew) {
			return err
		}
	}
	if err := c.begin(msgs); err != nil { // from here on, a stop waits for both steps
		return err
	}
	defer c.calls.end()
	if state.Called == nil {
		if err := c.invoke(consume.WithFirstStep(ctx), msgs, nil, func(int) {}); err != nil {
			return err
		}
		if err := crash.At(ctx, crash.Called); err != nil {
			return err
		}
	}
	return c.storeResult(msg, c.transact)
}

// After a switchover each old connection fails once, while the probe already gets a new one and finds no
// outage. So a result waits in its delivery for unconfirmedFor even then, with growing pauses.
const unconfirmedPause, unconfirmedFor = 25 * time.Millisecond, 5 * time.Second

// storeResult calls transact again after each failure of the database, if the first step has succeeded.
// The event stays here, because the broker might give it to another process, which would call again.
func (c *consumer) storeResult(msg *message.Message, transact func(*message.Message) error) error {
	ctx, state := msg.Context(), consume.Of(msg)
	var unconfirmedSince time.Time
	for {
		if state.Called != nil {
			state.Called.Refused = false
		}
		err := transact(msg)
		mayWait := state.Called != nil && blamesDatabase(err) && ctx.Err() == nil && c.Database != nil
		if !mayWait {
			return err
		}
		explained := c.Database.Explains(ctx, err)
		silent := !explained && dialect.TroubleOf(err) == dialect.Unanswered && c.Database.Silent(ctx)
		var pause time.Duration
		switch {
		case explained || silent:
			unconfirmedSince = time.Time{}
		case errors.Is(err, failover.ErrOtherServer): // the event must be read again
			return err
		case c.admission.running.Err() != nil: // a stop begins no further transaction without an outage
			return err
		case unconfirmedSince.IsZero():
			unconfirmedSince = time.Now()
		case time.Since(unconfirmedSince) >= unconfirmedFor:
			return err
		default:
			pause = min(max(time.Since(unconfirmedSince), unconfirmedPause), time.Second)
		}
		if c.awaitWithResult(msg, pause, silent) != nil {
			return err
		}
	}
}

// blamesDatabase reports whether err costs no attempt, and neither the handler nor a limit of the
// subscription has asked for a later delivery.
func blamesDatabase(err error) bool {
	return !consume.Verdict{Cause: err}.FromHandler() && !errors.Is(err, errPostponed) && !errors.Is(err, errNoPermit)
}

// awaitWithResult waits for pause, and then for the end of an outage. Only a handover ends the wait earlier.
func (c *consumer) awaitWithResult(msg *message.Message, pause time.Duration, silent bool) error {
	e := entrantOf(msg)
	if c.Handlers[typeOf(msg)].shares() { // each transaction begins this handler again, so a stop does not wait for it
		c.admission.wait(e)
	}
	c.admission.yieldOn(e, c.standby)
	defer c.admission.yieldOn(e, nil)
	ctx := msg.Context()
	clock.Sleep(ctx, pause)
	for silent && ctx.Err() == nil { // a route that drops packets begins no outage
		select {
		case <-time.After(time.Second):
			silent = c.Database.Silent(ctx)
		case <-ctx.Done():
		}
	}
	return cmp.Or(context.Cause(ctx), c.awaitDatabase(ctx))
}

// callFirst is [consumer.call] for a first step. If it succeeds, its time is measured with that of the
// second step.
func (c *consumer) callFirst(ctx context.Context, msg *message.Message) error {
	state, eventType, began := consume.Of(msg), typeOf(msg), time.Now()
	stopping.NoteFirstStep(ctx, stopping.Calling)
	defer func() {
		if state.Called != nil {
			stopping.NoteFirstStep(ctx, stopping.Called)
			return
		}
		stopping.NoteFirstStep(ctx, stopping.NotCalled)
		if c.meters != nil {
			c.meters.Called(ctx, eventType, time.Since(began), false)
		}
	}()
	e, err := c.decode(ctx, msg)
	if err != nil {
		return err
	}
	c.rate.use(msg)
	result, err := c.Handlers[eventType].first(ctx, e)
	if err == nil {
		state.Called = &consume.Called{Result: result, Took: time.Since(began)}
	}
	return err
}

// firstStepsTook returns the time of the longest first step of these events, or zero.
func (c *consumer) firstStepsTook(msgs []*message.Message) (longest time.Duration) {
	if c.results == nil {
		return 0
	}
	for _, msg := range msgs {
		longest = max(longest, calledIn(msg.Context()).Time())
	}
	return longest
}

// keepsResult reports whether the next delivery gets the result of the first step after err. If the
// second step has an error of its own, it may have refused the result, and needs a new one.
func keepsResult(ctx context.Context, err error, state *consume.State) bool {
	trouble := dialect.TroubleOf(err)
	noAnswer := trouble == dialect.Unreachable || trouble == dialect.Unanswered || errors.Is(err, context.DeadlineExceeded)
	switch {
	case err == nil:
		return false
	case ctx.Err() != nil || consume.IsUncounted(err) || errors.Is(err, driver.ErrBadConn) || errors.Is(err, dialect.ErrNoAnswer):
		return true
	case dialect.ServerFailed(err) || errors.Is(err, dbpool.ErrRolledBack):
		return true
	case noAnswer && !state.Called.Refused: // any server or file can cause these
		return true
	case dialect.NotStatementsFault(err):
		return tryOnceMore(state)
	default:
		return false
	}
}

// tryOnceMore decides after an error that the database or the result may have caused. No list can
// tell these apart: MariaDB has one state for both kinds, and extensions of PostgreSQL call a wrong
// value an internal error. But a wrong result fails each time. So a result gets one more attempt,
// unless that is the event's last chance for a new one.
func tryOnceMore(state *consume.State) bool {
	failedBefore := state.Called.Suspect
	state.Called.Suspect = true
	nextIsLast := state.Number()+1 == state.Policy.MaxAttempts
	return !failedBefore && !nextIsLast
}

// results keeps the results of first steps between two deliveries of their events. It is limited,
// because another process may finish an event.
type results struct {
	mu   sync.Mutex
	kept *recent.Map[resultKey, *consume.Called]
}

// resultKey has the generation, because an event that an operator repeats needs a new call. It has
// the partition key, because events with different keys may share an ID.
type resultKey struct {
	consume.Key
	generation, partitionKey string
}

func resultKeyOf(msg *message.Message) resultKey {
	return resultKey{consume.KeyOf(msg), msg.Metadata[header.Generation], transport.EventKey(msg)}
}

// newResults has room for ten failures of all events that are in flight.
func newResults(inFlight int) *results {
	return &results{kept: recent.New[resultKey, *consume.Called](24*time.Hour, max(10*inFlight, 1000))}
}

func (r *results) keep(k resultKey, called *consume.Called) {
	r.mu.Lock()
	defer r.mu.Unlock()
	called.Kept = true
	r.kept.Put(k, called)
}

func (r *results) has(k resultKey) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.kept.Get(k) != nil
}

// take removes and returns the result of an event, or returns nil.
func (r *results) take(k resultKey) *consume.Called {
	r.mu.Lock()
	defer r.mu.Unlock()
	kept := r.kept.Get(k)
	if kept == nil {
		return nil
	}
	called := *kept
	*kept = nil // the map frees its entry later, and a result may be large
	r.kept.Delete(k)
	return called
}
