// Package batching combines concurrent deliveries into batches, and splits a failed batch until the
// error is attributed to single events.
//
// Each event waits in its own delivery, inside [Batcher.Add], so it keeps its own attempt count, span
// and dead letter. Only one event per key is in flight, so a batch never contains two events with the
// same key.
//
// Read the files in this order:
//
//	batcher.go    the interface to package dispatch
//	collector.go  decides when a batch starts
//	size.go       shrinks batches whose events are handled sequentially and slowly
//	split.go      runs a batch, and splits it if it fails
//	blame.go      finds the events that a handler's error refers to
package batching

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus/internal/dispatch/concurrency"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/flow/outage"
	"github.com/seambus/seambus/internal/recent"
)

// Pipelined is the number of running batches at which the next one waits until it is full or one of
// them ends. Batches therefore grow when the database is slow.
const Pipelined = 2

// ErrFirstStepsLeft is returned by an [Executor] that ran out of time before it had called the first
// step of every event. The events that have a result are then committed before the others.
var ErrFirstStepsLeft = errors.New("bus: the batch has no time for further calls")

// Executor runs the batches of a [Batcher].
type Executor interface {
	// RunBatch handles msgs in one transaction. It may return an unwrapped [event.BatchError].
	RunBatch(ctx context.Context, msgs []*message.Message, run *Run) error
	// Readmit declares that msg is waiting for its handler, which may have been called for it in a
	// failed batch, so that shutdown can cancel the delivery.
	Readmit(msg *message.Message)
	// LogSplit logs the error of a batch that is being split. If all parts succeed, no event reports it.
	LogSplit(msgs []*message.Message, err error)
}

// Config configures a [Batcher].
type Config struct {
	Size        int           // the maximum number of events per batch
	Wait        time.Duration // how long the first event waits for others
	Concurrency int           // the subscription's limit of handler calls
	MaxAttempts int           // the subscription's retry limit
	// SharedStep is true if each event has its own first step, and only the second step is batched. An
	// idle batcher then does not wait for more events, and every error belongs to a single event.
	SharedStep bool

	Executor Executor
	Slots    *concurrency.Limiter
	Breaker  *outage.Gate
}

// Batcher forms the batches of one handler. It is safe for concurrent use.
type Batcher struct {
	normal   *collector
	timedOut *collector // for events whose last attempt timed out, so that they cannot delay others
}

// New returns a batcher. Its batches receive the values of ctx, but not its cancellation.
func New(ctx context.Context, config Config) *Batcher {
	ctx, delays := context.WithoutCancel(ctx), recent.NewCounter[consume.Key](0, consume.MaxCounted)
	return &Batcher{
		normal:   &collector{config: config, ctx: ctx, delays: delays},
		timedOut: &collector{config: config, ctx: ctx, delays: delays},
	}
}

// Add adds msg to the next batch, waits for that batch, and returns the result for this one event.
func (b *Batcher) Add(msg *message.Message) error {
	if state := consume.From(msg.Context()); state != nil && followsTimeout(state.Attempt()) {
		return b.timedOut.add(msg)
	}
	return b.normal.add(msg)
}

func followsTimeout(a consume.Attempt) bool {
	if len(a.Past) == 0 {
		return false
	}
	last := a.Past[len(a.Past)-1]
	return last.Attempt == a.Number-1 && last.Class == event.ClassTimeout
}

// Run is one transaction of a batch. The batcher derives the size of later batches from its timing.
// A nil *Run stands for an event that is handled outside a batch, and its methods do nothing.
type Run struct {
	collector *collector
	began     time.Time
	calls     atomic.Int64 // made by Each
	inCalls   atomic.Int64 // their total duration
}

// SetStart sets when the transaction began, which excludes the waits before it from the timing.
func (r *Run) SetStart(at time.Time) {
	if r != nil {
		r.began = at
	}
}

// AddOverdue is called with 1 when the handler is still running after its timeout, and with -1 if it
// returns after all. An overdue batch does not delay the next one.
func (r *Run) AddOverdue(n int) {
	if r != nil {
		r.collector.release(n)
	}
}

func (r *Run) recordCall(began time.Time) {
	if r != nil {
		r.calls.Add(1)
		r.inCalls.Add(int64(time.Since(began)))
	}
}
