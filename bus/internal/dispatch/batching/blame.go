package batching

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/events/batchctx"
	"github.com/seambus/seambus/internal/safetext/errtext"
)

// A batch handler may sort or filter its slice, so an index into that slice does not identify an
// event. This file maps the elements back to their original indexes.

// Batch contains the events of one handler call in their original order.
type Batch struct {
	Messages []*message.Message
	Events   []event.Event // the decoded messages
	Run      *Run
}

// Contents implements the interface through which [batchctx.Messages] reads the batch.
func (b *Batch) Contents() []*message.Message { return b.Messages }

// Call calls a batch handler with events, which is a copy of b.Events. It returns nil, an
// [event.BatchError] with indexes into b, or an error of the whole batch.
func Call[E event.Event](ctx context.Context, b *Batch, events []E, fn func(context.Context, []E) error) error {
	return blame(ctx, b, events, fn(context.WithValue(ctx, batchctx.Key{}, b), events))
}

// Each calls fn for each event of a batch, with the context of that event. It stops at the first
// error, and attributes the error to its event.
func Each[E event.Event](ctx context.Context, events []E, fn func(context.Context, E) error) error {
	contexts, err := Contexts(ctx, events)
	if err != nil {
		return err
	}
	var run *Run
	if b, ok := ctx.Value(batchctx.Key{}).(*Batch); ok {
		run = b.Run
	}
	for i, e := range events {
		began := time.Now()
		err := fn(contexts[i], e)
		run.recordCall(began)
		if err == nil {
			continue
		}
		if ctx.Err() != nil { // the event may not be the cause
			return err
		}
		if own, ok := contexts[i].(*eventContext); ok {
			err = &indexedError{error: err, index: own.index}
		}
		return event.BatchError{i: err}
	}
	return nil
}

// Contexts returns the context of each event of a batch. Outside a batch handler, each one is ctx.
func Contexts[E event.Event](ctx context.Context, events []E) ([]context.Context, error) {
	b, ok := ctx.Value(batchctx.Key{}).(*Batch)
	if !ok {
		return slices.Repeat([]context.Context{ctx}, len(events)), nil
	}
	contexts := make([]context.Context, len(events))
	for i, index := range originalIndexes(b, events) {
		if index < 0 {
			return nil, fmt.Errorf("bus: event %d cannot be matched to the original batch: "+
				"modify an event only after calling bus.Contexts, or inside the function passed to bus.Each", i)
		}
		contexts[i] = &eventContext{Context: ctx, event: context.WithoutCancel(b.Messages[index].Context()), index: index} //nolint:fatcontext // siblings, not nested
	}
	return contexts, nil
}

// eventContext is the context of a batch with the values of one event's context.
type eventContext struct {
	context.Context

	event context.Context
	index int
}

func (c *eventContext) Value(key any) any {
	if v := c.event.Value(key); v != nil {
		return v
	}
	return c.Context.Value(key)
}

// originalIndexes returns the index in b of each event, or -1 where it is ambiguous.
func originalIndexes[E event.Event](b *Batch, events []E) []int {
	found := make([]int, len(events))
	if len(b.Events) == 1 {
		return found
	}
	byKey := make(map[string][]int, len(b.Events))
	for i, e := range b.Events {
		key := e.PartitionKey()
		byKey[key] = append(byKey[key], i)
	}
	unchanged := len(byKey) < len(b.Events) && // distinct keys need no comparison
		slices.EqualFunc(b.Events, events, func(original event.Event, now E) bool { return reflect.DeepEqual(original, now) })
	for i, e := range events {
		switch sameKey := byKey[e.PartitionKey()]; {
		case unchanged:
			found[i] = i
		case len(sameKey) == 1:
			found[i] = sameKey[0]
		default:
			found[i] = indexByValue(b, events, i)
		}
	}
	return found
}

// indexByValue returns the original index of events[i]. Equal events are interchangeable only if the
// slice still contains all of them.
func indexByValue[E event.Event](b *Batch, events []E, i int) int {
	original, now := indexesOf(b.Events, events[i]), indexesOf(events, events[i])
	if len(original) == 0 || len(original) != len(now) {
		return -1
	}
	return original[slices.Index(now, i)]
}

func indexesOf[E event.Event](events []E, e event.Event) (found []int) {
	for i := range events {
		if reflect.DeepEqual(events[i], e) {
			found = append(found, i)
		}
	}
	return found
}

// indexedError is the error of the event with this original index.
type indexedError struct {
	error

	index   int
	guessed bool // the handler returned only an index, which may refer to a copy of the slice
}

func (e *indexedError) Unwrap() error { return e.error }

// abortedTransaction is the code with which PostgreSQL rejects every statement after a failed one.
// The event of such a statement is not the cause.
const abortedTransaction = "SQLSTATE 25P02"

// blame translates the result of a batch handler. events is the slice as the handler has left it.
func blame[E event.Event](ctx context.Context, b *Batch, events []E, err error) error {
	if err == nil || consume.NoneFailed(err) {
		return nil
	}
	err = consume.Split(err, len(events))
	blamed, ok := err.(event.BatchError) //nolint:errorlint // Split does not wrap it
	switch timedOut := errors.Is(ctx.Err(), context.DeadlineExceeded); {
	case ok && len(events) == 1:
		return blamed
	case ok && timedOut: // another event may have used up the time of the blamed ones
		return TimedOut(errors.New(errtext.Clean(err)))
	case timedOut:
		return TimedOut(err)
	case !ok:
		return err
	}
	failed, original := make(event.BatchError), originalIndexes(b, events)
	for i, cause := range blamed {
		switch known := knownIndexes(cause); {
		case strings.Contains(errtext.Clean(cause), abortedTransaction):
		case len(known) > 1: // calls of Each for different parts of the batch have failed at the same index
		case len(known) == 1:
			failed[known[0]] = cause
		case original[i] >= 0:
			failed[original[i]] = &indexedError{error: cause, index: original[i], guessed: true}
		}
	}
	if len(failed) == 0 {
		return errors.New(errtext.Clean(err))
	}
	return failed
}

// knownIndexes returns the original indexes that [Each] has recorded in err.
func knownIndexes(err error) (all []int) {
	switch e := err.(type) { //nolint:errorlint // it visits each wrapped error
	case *indexedError:
		return []int{e.index}
	case interface{ Unwrap() error }:
		return knownIndexes(e.Unwrap())
	case interface{ Unwrap() []error }:
		for _, wrapped := range e.Unwrap() {
			all = append(all, knownIndexes(wrapped)...)
		}
	}
	return all
}

// interchangeable reports whether all errors have the same effect, so that swapping them is harmless.
func interchangeable(causes []error) bool {
	type effect struct {
		delay            time.Duration
		unavailable      bool
		deadLetterReason string
	}
	effects := make(map[effect]bool)
	for _, err := range causes {
		e := effect{unavailable: errors.Is(err, event.ErrUnavailable)}
		if e.delay, _ = event.Delay(err); errors.Is(err, event.ErrPermanent) {
			e.deadLetterReason = errtext.Clean(err)
		}
		effects[e] = true
	}
	return len(effects) == 1
}

// TimedOut wraps the error of a batch that has exceeded the handler's timeout, which suggests that
// one of its events makes the handler hang. Other timeouts, such as an HTTP client's, do not. The
// result also matches [context.DeadlineExceeded], because some drivers return their own error.
func TimedOut(err error) error { return &timeoutError{err} }

type timeoutError struct{ err error }

func (e *timeoutError) Error() string   { return e.err.Error() }
func (e *timeoutError) Unwrap() []error { return []error{e.err, context.DeadlineExceeded} }
