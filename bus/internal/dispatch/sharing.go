package dispatch

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus/internal/dispatch/batching"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/crash"
	"github.com/seambus/seambus/internal/observe/tracing"
)

// With pgxbus.Writes, the events of a batch share the second step of their handler. Each event still
// has its own first step, whose result is kept as steps.go describes. The first steps run after the
// batch is claimed, because a separate query for duplicates would double the transaction's cost.

// SharingHandler returns a handler that calls first for each event, and second with the results of a
// batch. If second fails, the batch is split until the failing event is found.
func SharingHandler[E event.Event, R any](first func(context.Context, E) (R, error), second func(context.Context, []R) error) *Handler {
	return &Handler{first: firstStep(first), messages: func(ctx context.Context, msgs []*message.Message) error {
		results := make([]R, len(msgs))
		for i, msg := range msgs {
			called := consume.Of(msg).Called
			results[i], _ = called.Result.(R)
			called.Refused = false
			consume.AfterCommit(ctx, called.Own.Committed)
		}
		switch err := second(ctx, results); {
		case err == nil:
			return nil
		case errors.Is(ctx.Err(), context.DeadlineExceeded): // any of the events may have used up the time
			return batching.TimedOut(err)
		case len(msgs) == 1:
			consume.Of(msgs[0]).Called.Refused = true
			return event.BatchError{0: err}
		default:
			return err
		}
	}}
}

// sharesStep reports whether h comes from [SharingHandler]. h may be nil.
func (h *Handler) sharesStep() bool { return h.hasTwoSteps() && h.one == nil }

// startStepsFor limits how long a batch keeps starting first steps, because the server ends a
// transaction that is idle for much longer than one call may take.
const startStepsFor = time.Second

// runFirstSteps runs the missing first steps of a claimed batch concurrently. It uses the batch's own
// slots, and borrows more if they are free.
func (e *executor) runFirstSteps(ctx context.Context, msgs []*message.Message, slots int64, onOverdue func(int)) error {
	errs, ended := make([]error, len(msgs)), make(chan struct{}, len(msgs))
	var running, borrowed int64
	onOverdue = oncePerBatch(onOverdue)
	began, shared := time.Now(), consume.TransactionOf(ctx)
calls:
	for i, msg := range msgs {
		switch {
		case !needsFirstStep(msg):
			continue
		case running < slots+borrowed:
		case len(ended) == 0 && e.slots.TryAcquire():
			borrowed++
		default:
			<-ended
			running--
			if time.Since(began) > startStepsFor {
				break calls
			}
		}
		running++
		go func() {
			defer func() { ended <- struct{}{} }()
			errs[i] = consume.ErrGoexit // remains if the next line does not return
			errs[i] = e.runFirstStep(msg, shared, onOverdue)
		}()
	}
	for ; running > 0; running-- {
		if <-ended; borrowed > 0 {
			borrowed--
			e.slots.Release(1)
		}
	}
	e.slots.Release(borrowed)
	return resultOfFirstSteps(ctx, msgs, errs)
}

// oncePerBatch reports only the first call that becomes overdue and the last one that returns.
func oncePerBatch(onOverdue func(int)) func(int) {
	var overdue atomic.Int64
	return func(n int) {
		if now := overdue.Add(int64(n)); now == 0 || now == int64(n) {
			onOverdue(n)
		}
	}
}

func needsFirstStep(msg *message.Message) bool { return consume.Of(msg).Called == nil }

// runFirstStep uses the context of the event's own delivery, so that another event cannot cancel it.
func (e *executor) runFirstStep(msg *message.Message, shared *consume.Transaction, onOverdue func(int)) error {
	own := shared.Part()
	err := e.invoker.invoke(consume.WithFirstStep(consume.WithTransaction(msg.Context(), own)), []*message.Message{msg}, nil, onOverdue)
	if err == nil {
		consume.Of(msg).Called.Own = own
	}
	return err
}

func resultOfFirstSteps(ctx context.Context, msgs []*message.Message, errs []error) error {
	failed := make(event.BatchError)
	for i, err := range errs {
		if err != nil {
			failed[i] = err
		}
	}
	switch {
	case len(failed) > 0:
		return failed
	case slices.ContainsFunc(msgs, needsFirstStep):
		return batching.ErrFirstStepsLeft
	}
	return crash.At(ctx, crash.Called)
}

// callSharedStep is [invoker.callBatch] for a shared second step.
func (in *invoker) callSharedStep(ctx context.Context, h *Handler, msgs []*message.Message) (err error) {
	ctx, span := in.spans.Process(ctx, in.sub.Topic.Name(), in.sub.Group, msgs)
	defer func() { tracing.End(span, redact(err, msgs...)) }()
	defer in.recoverHandler(ctx, &err) // so that the span records a panic
	return h.messages(ctx, msgs)
}
