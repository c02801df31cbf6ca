package batching

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/flow/outage"
)

// handle gives each event of a batch its result. An error counts toward an event's retry limit only
// if the event has failed alone, or if the error identifies it. isPart is true if the batch is a part
// of one that failed.
func (c *collector) handle(batch []*item, isPart bool) {
	c.readmit(batch)
	switch batch = dropCanceled(batch); {
	case len(batch) == 0:
	case isPart && c.config.Breaker.Status(time.Now()).Phase == outage.Stopped: // each part would fail too
		finish(batch, consume.Uncounted(consume.ErrPostponed))
	case len(batch) > 1 && c.config.Slots.BatchingSuspended():
		c.handleConcurrently(batch, 1)
	default:
		c.resolve(batch, c.run(batch), isPart)
	}
}

// readmit must precede every call of run.
func (c *collector) readmit(batch []*item) {
	for _, it := range batch {
		c.config.Executor.Readmit(it.msg)
	}
}

// run handles a batch in one transaction, which is canceled if any of its deliveries is.
func (c *collector) run(batch []*item) error {
	if len(batch) == 0 {
		return nil
	}
	ctx, cancel := context.WithCancelCause(c.ctx)
	defer cancel(nil)
	for _, it := range batch {
		own := it.msg.Context()
		defer context.AfterFunc(own, func() { cancel(context.Cause(own)) })()
	}
	run, result := &Run{collector: c}, make(chan error, 1)
	go func() { // in its own goroutine, so that runtime.Goexit becomes an ordinary error
		err := consume.ErrGoexit
		defer func() { result <- err }()
		err = c.config.Executor.RunBatch(ctx, messages(batch), run)
	}()
	err := <-result
	if err == nil {
		c.recordTiming(run)
	}
	return err
}

// resolve passes the result of a batch to its events, or runs parts of the batch again.
func (c *collector) resolve(batch []*item, err error, isPart bool) {
	blamed, _ := err.(event.BatchError) //nolint:errorlint // the executor does not wrap it
	_, wantsDelay := event.Delay(err)
	_, timedOut := errors.AsType[*timeoutError](err)
	switch half := (len(batch) + 1) / 2; {
	case err == nil, len(batch) == 1:
		finish(batch, consume.Single(err))
	case slices.ContainsFunc(batch, (*item).canceled): // that canceled the call, so err says nothing about the others
		c.handle(batch, isPart)
	case errors.Is(err, consume.ErrPostponed):
		finish(batch, err)
	case errors.Is(err, ErrFirstStepsLeft):
		c.handleCalledFirst(batch, isPart)
	case len(blamed) > 0:
		c.handleWithout(batch, blamed, isPart)
	case wantsDelay && !c.config.SharedStep && !errors.Is(err, event.ErrPermanent) && c.allowDelay(batch):
		finish(batch, consume.Uncounted(err))
	case timedOut && isPart: // each further bisection could take the whole timeout again
		c.handleConcurrently(batch, 1)
	case timedOut: // both halves at once, so that the good one does not wait for the other
		c.config.Executor.LogSplit(messages(batch), err)
		c.handleConcurrently(batch, half)
	default:
		if !isPart {
			c.config.Executor.LogSplit(messages(batch), err)
		}
		c.handle(batch[:half], true)
		c.handle(batch[half:], true)
	}
}

// handleWithout fails the blamed events, and handles the others again.
//
// An index from the handler is only a guess, because it may refer to a copy of the slice. The guess
// is accepted if the other events then succeed. Otherwise, the cause may be among those, so the
// guessed events run again too. If their errors differ, each runs alone, as the errors may be swapped.
func (c *collector) handleWithout(batch []*item, blamed event.BatchError, isPart bool) {
	var others, guessed []*item
	var causes []error
	for i, it := range batch {
		switch indexed, ok := errors.AsType[*indexedError](blamed[i]); {
		case blamed[i] == nil:
			others = append(others, it)
		case ok && indexed.guessed:
			guessed, causes = append(guessed, it), append(causes, blamed[i])
		default:
			it.done <- blamed[i]
		}
	}
	if len(guessed) == 0 || !interchangeable(causes) {
		c.handle(others, isPart)
		for single := range slices.Chunk(guessed, 1) {
			c.handle(single, true)
		}
		return
	}
	c.readmit(others)
	if err := c.run(others); err != nil {
		c.resolve(others, err, isPart)
		c.handle(guessed, true)
		return
	}
	finish(others, nil)
	for i, it := range guessed {
		it.done <- causes[i]
	}
}

// handleCalledFirst commits the events whose first step has succeeded, and then handles the others.
func (c *collector) handleCalledFirst(batch []*item, isPart bool) {
	var called, left []*item
	for _, it := range batch {
		if consume.Of(it.msg).Called == nil {
			left = append(left, it)
		} else {
			called = append(called, it)
		}
	}
	c.handle(called, isPart)
	c.handle(left, isPart)
}

// handleConcurrently splits a batch into parts of this size, which do not delay the next batch.
func (c *collector) handleConcurrently(batch []*item, size int) {
	for part := range slices.Chunk(batch, size) {
		go c.handle(part, true)
	}
}

// allowDelay reports whether the whole batch may be delayed as its handler has requested. Such a
// delay does not count toward the retry limit, so it is allowed at most twice per event: the same
// event may be the cause each time.
func (c *collector) allowDelay(batch []*item) bool {
	limit, allowed := min(2, c.config.MaxAttempts-2), true
	for _, it := range batch {
		allowed = c.delays.Add(consume.KeyOf(it.msg)) <= limit && allowed
	}
	return allowed
}

// dropCanceled finishes the events whose deliveries are canceled, and returns the others.
func dropCanceled(batch []*item) []*item {
	live := make([]*item, 0, len(batch))
	for _, it := range batch {
		if it.canceled() {
			it.done <- context.Cause(it.msg.Context())
		} else {
			live = append(live, it)
		}
	}
	return live
}

func finish(batch []*item, err error) {
	for _, it := range batch {
		it.done <- err
	}
}

func messages(batch []*item) []*message.Message {
	msgs := make([]*message.Message, len(batch))
	for i, it := range batch {
		msgs[i] = it.msg
	}
	return msgs
}
