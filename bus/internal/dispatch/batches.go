package dispatch

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus/internal/dispatch/batching"
	"github.com/seambus/seambus/bus/internal/dispatch/concurrency"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/events/metadata"
	"github.com/seambus/seambus/transport"
)

// batchers contains a batcher for each batch handler of a subscription. It is nil if there is none,
// which its methods allow.
type batchers struct {
	sub       *Subscription
	slots     *concurrency.Limiter
	byHandler map[*Handler]*batching.Batcher
}

func newBatchers(ctx context.Context, s *Subscription, config batching.Config) *batchers {
	if !s.Batches {
		return nil
	}
	b := &batchers{sub: s, slots: config.Slots, byHandler: make(map[*Handler]*batching.Batcher)}
	for _, h := range append(slices.Collect(maps.Values(s.Handlers)), s.Copier) {
		if h != nil && h.one == nil {
			config.SharedStep = h.sharesStep()
			b.byHandler[h] = batching.New(ctx, config)
		}
	}
	return b
}

// accepts reports whether msg can join a batch now.
func (b *batchers) accepts(msg *message.Message) bool {
	if b == nil || b.byHandler[b.sub.handlerOf(typeOf(msg))] == nil {
		return false
	}
	if broker, ok := transport.FromContext(msg.Context()); ok && broker.Key == metadata.SharedKey {
		return false // the next message arrives only after this one, so a batch would wait in vain
	}
	return !b.slots.BatchingSuspended()
}

// of returns the batcher for msg, or nil if the event is handled alone.
func (b *batchers) of(msg *message.Message) *batching.Batcher {
	if b == nil {
		return nil
	}
	// A substituted message has no delivery, and its original may already occupy the slot that a batch
	// would wait for.
	if d := deliveryOf(msg); d == nil || !d.batched {
		return nil
	}
	return b.byHandler[b.sub.handlerOf(typeOf(msg))]
}

// RunBatch implements [batching.Executor]. It waits for the rate limit and the concurrency limit, as
// the guards do for a single event, and then runs the transaction.
func (e *executor) RunBatch(ctx context.Context, msgs []*message.Message, run *batching.Run) (err error) {
	began := time.Now()
	defer func() {
		shareDecrypted(msgs)
		// The events receive no error until the batch has been split, which can take several timeouts.
		for _, cause := range causesOf(err) {
			e.health.recordTimeout(time.Since(began), redact(cause, msgs...))
		}
	}()
	defer e.invoker.recoverHandler(ctx, &err)
	if err := e.rate.renew(ctx, msgs); err != nil {
		return err
	}
	slots, err := e.slots.AcquireBatch(ctx, len(msgs))
	if err != nil {
		return consume.Uncounted(err)
	}
	defer e.slots.Release(slots)
	began = time.Now()
	run.SetStart(began)
	return e.transact(ctx, unit{msgs: msgs, slots: slots, batch: run})
}

// Readmit implements [batching.Executor].
func (e *executor) Readmit(msg *message.Message) { e.admission.wait(deliveryOf(msg)) }

// LogSplit implements [batching.Executor].
func (e *executor) LogSplit(msgs []*message.Message, err error) {
	e.reporter.subLog.Warn("batch failed, splitting it", slog.Int("events", len(msgs)), slog.Any("error", redact(err, msgs[0])), stackOf(err))
}

// overdueFunc returns the function that tells a batch about an overdue call. run may be nil.
func overdueFunc(run *batching.Run) func(int) {
	if run == nil {
		return func(int) {} // unlike a method value, it does not allocate
	}
	return run.AddOverdue
}

// causesOf returns the errors of the events that err blames, or else err itself.
func causesOf(err error) []error {
	if blamed, ok := err.(event.BatchError); ok { //nolint:errorlint // invoke and the inbox do not wrap it
		return slices.Collect(maps.Values(blamed))
	}
	return []error{err}
}

// deadlockIn returns the deadlock that a batch or one of its events has failed with, or nil.
func deadlockIn(err error) error {
	for _, cause := range causesOf(err) {
		if dialect.TroubleOf(cause) == dialect.Deadlock {
			return cause
		}
	}
	return nil
}
