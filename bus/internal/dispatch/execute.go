package dispatch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus/internal/dispatch/batching"
	"github.com/seambus/seambus/bus/internal/dispatch/concurrency"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/middleware"
)

// executor runs the layers between the guards and the [invoker]. They are nested calls rather than
// stages, because middleware and the transaction must enclose the handler.
//
// Middleware passes on only a message, and may replace it. The inner layers therefore receive a
// message instead of a delivery, and record why it needs no handler call with [consume.Note].
type executor struct {
	sub       *Subscription
	outer     *chain                // nil without outer middleware
	dedup     middleware.DedupStore // nil with an inbox
	results   *resultCache          // nil unless a handler has two steps
	batchers  *batchers             // nil unless a handler takes batches
	admission *admission
	slots     *concurrency.Limiter
	rate      *rateLimit
	database  *database
	invoker   *invoker
	health    *health
	reporter  *reporter
}

// execute calls route inside the outer middleware, and returns the error of the attempt.
func (e *executor) execute(d *delivery) (err error) {
	began := time.Now()
	defer func() {
		d.msg.SetContext(d.ctx)
		err = restoreDroppedError(d, err)
		if d.batched {
			e.health.recordTimeout(0, err) // RunBatch has measured the time, without the waits
		} else {
			e.health.recordTimeout(time.Since(began), err)
		}
	}()
	defer recoverPanic(&err)
	if e.outer == nil {
		return e.route(d.msg)
	}
	if _, err = e.outer.handle(d.msg); err != nil && d.timedOut.Swap(false) {
		return &timeoutError{err, e.sub.Settings.Timeout}
	}
	return err
}

// restoreDroppedError prevents the acknowledgment of an event that was only postponed or interrupted,
// if middleware has dropped that error.
func restoreDroppedError(d *delivery, err error) error {
	if d.state.Outcome == consume.Released { // set by route
		d.state.Outcome = consume.Skipped
		err = cmp.Or(err, consume.Uncounted(consume.ErrPostponed))
	}
	if err == nil && d.state.Outcome == consume.Skipped && d.ctx.Err() != nil {
		return context.Cause(d.ctx)
	}
	return err
}

// routeForMiddleware returns the handler's own error after a timeout, because middleware may compare
// it with ==. execute wraps it again.
func (e *executor) routeForMiddleware(msg *message.Message) error {
	err := e.route(msg)
	timeout, ok := err.(*timeoutError) //nolint:errorlint // other wrappers must stay
	if !ok {
		return err
	}
	if d := deliveryOf(msg); d != nil {
		d.timedOut.Store(true)
	}
	return timeout.err
}

// route handles the event in two steps, in a batch or alone, and returns the result of this one event.
// It also skips duplicates if there is no inbox to do so.
func (e *executor) route(msg *message.Message) (err error) {
	if key := middleware.Key(consume.KeyOf(msg)); e.dedup != nil && key.ID != "" {
		if duplicate, err := e.dedup.Claim(msg.Context(), key); err != nil {
			return fmt.Errorf("middleware: dedup: %w", err)
		} else if duplicate {
			consume.Note(msg, consume.Duplicate)
			return nil
		}
		err = errNoResult
		defer func() { e.endClaim(key, err) }()
	}
	if e.sub.Settings.DropStale {
		consume.Of(msg).DropStale = true // middleware may have substituted a message with a new state
	}
	if e.twoStepHandler(msg) != nil {
		err = e.runSteps(msg)
	} else if b := e.batchers.of(msg); b != nil {
		err = b.Add(msg) // calls RunBatch
	} else {
		err = e.transact(msg.Context(), single(msg))
	}
	if errors.Is(err, consume.ErrPostponed) {
		consume.Note(msg, consume.Released) // for restoreDroppedError
	}
	return redact(err, msg)
}

func (e *executor) endClaim(key middleware.Key, err error) {
	if err == nil {
		e.dedup.Commit(key)
	} else {
		e.dedup.Release(key)
	}
}

// unit is the work of one transaction: a single event or a batch.
type unit struct {
	msgs  []*message.Message
	slots int64         // how many slots of the concurrency limit it occupies
	batch *batching.Run // nil for a single event
}

func single(msg *message.Message) unit { return unit{msgs: []*message.Message{msg}, slots: 1} }

// transact calls the handler in the inbox's transaction, or directly if there is no inbox.
func (e *executor) transact(ctx context.Context, u unit) (err error) {
	if e.sub.Settings.Inbox == nil {
		err = transaction{e, u}.run(ctx, u.msgs)
	} else {
		err = e.sub.Attached.Handle(ctx, u.msgs, u.batch == nil, transaction{e, u}.run)
	}
	// The inbox has already retried conflicts that were detected without delay.
	if u.batch == nil {
		if dialect.TroubleOf(err) == dialect.Deadlock {
			e.slots.RecordDeadlock(1, 1)
		}
	} else if deadlock := deadlockIn(err); deadlock != nil {
		e.slots.RecordDeadlock(len(u.msgs), u.slots)
		return deadlock // an error of the whole batch, whichever event's statement received it
	}
	return err
}

// transaction is the function that the inbox calls. A closure would add a stack frame, or an
// allocation for subscriptions without an inbox.
type transaction struct {
	executor *executor
	unit     unit
}

// run calls the handler for fresh, the events of the unit that are not duplicates, stale or held.
func (t transaction) run(ctx context.Context, fresh []*message.Message) (err error) {
	e, u := t.executor, t.unit
	sharesStep := e.twoStepHandler(fresh[0]).sharesStep()
	if sharesStep || firstStepResult(ctx) == nil { // otherwise, runSteps has started the handler
		if err := e.startHandler(u.msgs); err != nil {
			return err
		}
		defer e.slots.Exit()
	}
	// The wait for a connection must not count as overhead. It grows with the number of batches, and the
	// larger batches that would result leave connections unused.
	if u.batch != nil {
		if tx := consume.TransactionOf(ctx); tx != nil {
			u.batch.SetStart(tx.Began)
		}
	}
	onOverdue := overdueFunc(u.batch)
	if sharesStep {
		err = e.runFirstSteps(ctx, fresh, u.slots, onOverdue)
	}
	if err == nil {
		err = e.invoker.invoke(ctx, fresh, u.batch, onOverdue)
	}
	if sharesStep && u.batch == nil {
		return consume.Single(err)
	}
	return err
}

// startHandler is the last check before a handler runs. Unless it returns an error, the caller must
// call e.slots.Exit.
func (e *executor) startHandler(msgs []*message.Message) error {
	if err := e.admission.begin(msgs, e.twoStepHandler(msgs[0]) != nil); err != nil {
		return err
	}
	return e.slots.Enter()
}
