package dispatch

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/crash"
	"github.com/seambus/seambus/internal/observe/tracing"
)

// The events of a batch may share the second step of their handler. Each event still has its own first
// step, and keeps its result as steps.go describes. The first steps run after the claim of the batch, because a
// separate question whether the events are new would double the cost of the transaction.

// SharingHandler returns the handler that calls first for each event, and second with the results of a batch.
// If second fails, the gatherer divides the batch until it has found the event.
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
			return &timeoutError{err}
		case len(msgs) == 1:
			consume.Of(msgs[0]).Called.Refused = true
			return event.BatchError{0: err}
		default:
			return err
		}
	}}
}

func (h *Handler) shares() bool { return h.hasTwoSteps() && h.one == nil }

// callsFor limits how long a batch begins first steps. The server ends a transaction that is idle for much
// longer than one call may take.
const callsFor = time.Second

var errCallsLeft = errors.New("bus: the batch has no time for further calls")

// callAll makes the first steps that the claimed events of a batch lack. It does nothing for other handlers. The
// batch has so many places of [calls], and borrows further ones only if they are free. See [consumer.watch] for late.
func (c *consumer) callAll(ctx context.Context, msgs []*message.Message, places int64, late func(int)) error {
	if c.results == nil || !c.Handlers[typeOf(msgs[0])].shares() {
		return nil
	}
	errs, ended := make([]error, len(msgs)), make(chan struct{}, len(msgs))
	var running, borrowed int64
	late = whileAny(late)
	began, shared := time.Now(), consume.TransactionOf(ctx)
calls:
	for i, msg := range msgs {
		switch {
		case !lacksResult(msg):
			continue
		case running < places+borrowed:
		case len(ended) == 0 && c.calls.borrow():
			borrowed++
		default:
			<-ended
			running--
			if time.Since(began) > callsFor {
				break calls
			}
		}
		running++
		go func() {
			defer func() { ended <- struct{}{} }()
			errs[i] = errGoexit // it remains after runtime.Goexit
			errs[i] = c.callInBatch(msg, shared, late)
		}()
	}
	for ; running > 0; running-- {
		if <-ended; borrowed > 0 {
			borrowed--
			c.calls.leave(1)
		}
	}
	c.calls.leave(borrowed)
	return resultOfCalls(ctx, msgs, errs)
}

// whileAny passes on only the first call that becomes overdue and the last that returns, so that a batch counts once.
func whileAny(late func(int)) func(int) {
	var overdue atomic.Int64
	return func(n int) {
		if now := overdue.Add(int64(n)); now == 0 || now == int64(n) {
			late(n)
		}
	}
}

func lacksResult(msg *message.Message) bool { return consume.Of(msg).Called == nil }

// callInBatch gives a first step the context of its own delivery, so the end of another one does not cancel it.
func (c *consumer) callInBatch(msg *message.Message, shared *consume.Transaction, late func(int)) error {
	own := shared.Part()
	err := c.invoke(consume.WithFirstStep(consume.WithTransaction(msg.Context(), own)), []*message.Message{msg}, nil, late)
	if err == nil {
		consume.Of(msg).Called.Own = own
	}
	return err
}

func resultOfCalls(ctx context.Context, msgs []*message.Message, errs []error) error {
	failed := make(event.BatchError)
	for i, err := range errs {
		if err != nil {
			failed[i] = err
		}
	}
	switch {
	case len(failed) > 0:
		return failed
	case slices.ContainsFunc(msgs, lacksResult):
		return errCallsLeft
	}
	return crash.At(ctx, crash.Called)
}

// callShared is [consumer.callBatch] for a shared second step.
func (c *consumer) callShared(ctx context.Context, h *Handler, msgs []*message.Message) (err error) {
	ctx, span := c.host.config.Spans.Process(ctx, c.Topic.Name(), c.Group, msgs)
	defer func() { tracing.End(span, conceal(err, msgs...)) }()
	defer c.recover(ctx, &err) // so that the span has the panic
	return h.messages(ctx, msgs)
}

// manyEvents is the size of a batch from which its gatherer is busy. Smaller batches would save too few round
// trips to be worth a wait.
const manyEvents = 8

// needsNoWait reports whether the next batch starts at once. The caller holds the lock.
func (g *gatherer) needsNoWait() bool {
	return g.eager && g.running == 0 && time.Since(g.large) > 2*g.c.Settings.BatchWait
}

// handleCalledFirst commits the events that have their results, and then makes the calls of the others.
func (g *gatherer) handleCalledFirst(batch []*gathered, divided bool) {
	var called, left []*gathered
	for _, e := range batch {
		if lacksResult(e.msg) {
			left = append(left, e)
		} else {
			called = append(called, e)
		}
	}
	g.handle(called, divided)
	g.handle(left, divided)
}
