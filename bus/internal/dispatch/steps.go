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

// A handler of bus.Call has two steps, which together are one attempt. The first calls an external
// system outside the transaction, and the second stores its result inside it. The first step may be
// expensive or have side effects, so its result is kept if only the database fails.

var errNoCall = event.Disclose(errors.New("bus: the result of the first step of bus.Call is missing from the context: an inner middleware must derive its context from msg.Context()"))

func (h *Handler) hasTwoSteps() bool { return h != nil && h.first != nil }

// twoStepHandler returns the handler of msg if it has two steps, and otherwise nil.
func (e *executor) twoStepHandler(msg *message.Message) *Handler {
	if e.results == nil {
		return nil
	}
	if h := e.sub.Handlers[typeOf(msg)]; h.hasTwoSteps() {
		return h
	}
	return nil
}

// firstStepResult returns the result of the delivery's first step, or nil.
func firstStepResult(ctx context.Context) *consume.Called {
	if state := consume.From(ctx); state != nil {
		return state.Called
	}
	return nil
}

// runSteps runs the first step if the event is new and has no kept result, and then the second step.
func (e *executor) runSteps(msg *message.Message) (err error) {
	state, msgs := consume.Of(msg), []*message.Message{msg}
	ctx, key := msg.Context(), resultKeyOf(msg)
	if state.Called = e.results.take(key); state.Called != nil && envelopeOf(msg).Encrypted() {
		state.Decrypted = true // an error may quote the result
	}
	defer func() {
		if state.Called != nil && keepsResult(ctx, err, state) {
			e.results.keep(key, state.Called)
		}
		state.Called = nil
	}()
	if e.twoStepHandler(msg).sharesStep() { // its first step runs after the claim; see sharing.go
		return e.runSecondStep(msg)
	}
	if state.Called == nil && e.sub.Settings.Inbox != nil {
		if err := e.sub.Attached.Handle(ctx, msgs, true, nil); !errors.Is(err, consume.ErrNew) {
			return err
		}
	}
	if err := e.startHandler(msgs); err != nil { // from here on, shutdown waits for both steps
		return err
	}
	defer e.slots.Exit()
	if state.Called == nil {
		if err := e.invoker.invoke(consume.WithFirstStep(ctx), msgs, nil, overdueFunc(nil)); err != nil {
			return err
		}
		if err := crash.At(ctx, crash.Called); err != nil {
			return err
		}
	}
	return e.runSecondStep(msg)
}

// After a switchover, each old connection fails once, while the probe already receives a new one and
// finds no outage. The second step is therefore retried for unconfirmedFor even without an outage.
const unconfirmedPause, unconfirmedFor = 25 * time.Millisecond, 5 * time.Second

// runSecondStep runs the transaction, and retries it after database failures once the first step has
// succeeded. The event stays in this process, because another one would repeat the first step.
func (e *executor) runSecondStep(msg *message.Message) (err error) {
	ctx, state, batcher := msg.Context(), consume.Of(msg), e.batchers.of(msg)
	var unconfirmedSince time.Time
	for {
		if state.Called != nil {
			state.Called.Refused = false
		}
		if batcher != nil {
			err = batcher.Add(msg)
		} else {
			err = e.transact(msg.Context(), single(msg))
		}
		mayWait := state.Called != nil && isDatabaseFailure(err) && ctx.Err() == nil && e.database != nil
		if !mayWait {
			return err
		}
		down := e.database.probe.Explains(ctx, err)
		silent := !down && dialect.TroubleOf(err) == dialect.Unanswered && e.database.probe.Silent(ctx)
		var pause time.Duration
		switch {
		case down || silent:
			unconfirmedSince = time.Time{}
		case errors.Is(err, failover.ErrOtherServer): // the event must be read again
			return err
		case e.admission.shuttingDown(): // only an outage justifies another transaction now
			return err
		case unconfirmedSince.IsZero():
			unconfirmedSince = time.Now()
		case time.Since(unconfirmedSince) >= unconfirmedFor:
			return err
		default:
			pause = min(max(time.Since(unconfirmedSince), unconfirmedPause), time.Second)
		}
		if e.awaitWithResult(msg, pause, silent) != nil {
			return err
		}
	}
}

// isDatabaseFailure reports whether err is uncounted, and neither the handler nor a limit of the
// subscription has requested a later delivery.
func isDatabaseFailure(err error) bool {
	return !consume.Verdict{Cause: err}.FromHandler() && !errors.Is(err, consume.ErrPostponed)
}

// awaitWithResult sleeps for pause, and then waits for the end of the outage. A handover of the
// partition to a process that still has its database ends the wait early.
func (e *executor) awaitWithResult(msg *message.Message, pause time.Duration, silent bool) error {
	d := deliveryOf(msg)
	if e.twoStepHandler(msg).sharesStep() { // each transaction restarts this handler, so shutdown need not wait
		e.admission.wait(d)
	}
	e.admission.yieldOn(d, e.sub.standby)
	defer e.admission.yieldOn(d, nil)
	ctx := msg.Context()
	clock.Sleep(ctx, pause)
	for silent && ctx.Err() == nil { // dropped packets do not count as an outage, so await would not block
		select {
		case <-time.After(time.Second):
			silent = e.database.probe.Silent(ctx)
		case <-ctx.Done():
		}
	}
	return cmp.Or(context.Cause(ctx), e.database.await(ctx))
}

// callFirstStep is [invoker.call] for a first step. If it succeeds, its duration is added to that of
// the second step.
func (in *invoker) callFirstStep(ctx context.Context, msg *message.Message) error {
	state, eventType, began := consume.Of(msg), typeOf(msg), time.Now()
	stopping.NoteFirstStep(ctx, stopping.Calling)
	defer func() {
		if state.Called != nil {
			stopping.NoteFirstStep(ctx, stopping.Called)
			return
		}
		stopping.NoteFirstStep(ctx, stopping.NotCalled)
		if in.meters != nil {
			in.meters.Called(ctx, eventType, time.Since(began), false)
		}
	}()
	e, err := in.decode(ctx, msg)
	if err != nil {
		return err
	}
	in.rate.use(msg)
	value, err := in.sub.Handlers[eventType].first(ctx, e)
	if err == nil {
		state.Called = &consume.Called{Result: value, Took: time.Since(began)}
	}
	return err
}

// longestFirstStep returns the duration of the longest first step of these events, or zero.
func (in *invoker) longestFirstStep(msgs []*message.Message) (longest time.Duration) {
	if !in.hasTwoSteps {
		return 0
	}
	for _, msg := range msgs {
		longest = max(longest, firstStepResult(msg.Context()).Time())
	}
	return longest
}

// keepsResult reports whether the next delivery reuses the result of the first step after err. It
// does not after an error of the second step itself, which may have rejected the result.
func keepsResult(ctx context.Context, err error, state *consume.State) bool {
	class := dialect.TroubleOf(err)
	noAnswer := class == dialect.Unreachable || class == dialect.Unanswered || errors.Is(err, context.DeadlineExceeded)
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

// tryOnceMore handles an error that either the database or the result may have caused. Error codes
// cannot tell these apart: MariaDB uses one SQLSTATE for both, and PostgreSQL extensions report an
// invalid value as an internal error. But an invalid result fails every time, so it is tried once
// more, unless that would use up the event's last chance for a new result.
func tryOnceMore(state *consume.State) bool {
	failedBefore := state.Called.Suspect
	state.Called.Suspect = true
	nextIsLast := state.Number()+1 == state.Policy.MaxAttempts
	return !failedBefore && !nextIsLast
}

// resultCache keeps the results of first steps between deliveries. It is bounded, because another
// process may finish an event.
type resultCache struct {
	mu   sync.Mutex
	kept *recent.Map[resultKey, *consume.Called]
}

// resultKey includes the generation, because an event that an operator repeats needs a new call, and
// the partition key, because events with different keys may share an ID.
type resultKey struct {
	consume.Key
	generation, partitionKey string
}

func resultKeyOf(msg *message.Message) resultKey {
	return resultKey{consume.KeyOf(msg), msg.Metadata[header.Generation], transport.EventKey(msg)}
}

// newResultCache returns a cache with room for ten times the events that can be in flight.
func newResultCache(inFlight int) *resultCache {
	return &resultCache{kept: recent.New[resultKey, *consume.Called](24*time.Hour, max(10*inFlight, 1000))}
}

func (r *resultCache) keep(k resultKey, called *consume.Called) {
	r.mu.Lock()
	defer r.mu.Unlock()
	called.Kept = true
	r.kept.Put(k, called)
}

func (r *resultCache) has(k resultKey) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.kept.Get(k) != nil
}

// take removes and returns the result of an event, or returns nil.
func (r *resultCache) take(k resultKey) *consume.Called {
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
