package delivery

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/crash"
	"github.com/seambus/seambus/internal/flow/readahead"
	"github.com/seambus/seambus/internal/flow/stopping"
	"github.com/seambus/seambus/internal/flow/subscribing"
	"github.com/seambus/seambus/transport"
)

// Subscription is the result of one call of Subscribe: a source, the workers that take messages
// from it, and the channel to the router.
type Subscription struct {
	subscriber *Subscriber
	topic      string
	source     Source
	account    *readahead.Account
	out        chan *message.Message
	values     context.Context // Subscribe's context without its cancellation
	hook       crash.HookFunc
	onStop     func()
	onSlowStop func() // may be nil
	abandons   bool   // see AbandonSlowLeave
	options    subscribing.Options
	onStandby  func(context.Context) // may be nil

	taking     context.Context // ends when deliveries stop; its cause is passed to undelivered claims
	stopTaking context.CancelCauseFunc
	unwatch    func() bool
	workers    []worker
	started    atomic.Int64 // how many of the workers
	waiting    atomic.Int64 // started workers that have no claim
	running    sync.WaitGroup
	stopped    chan struct{}     // closed when all workers have ended
	deadline   stopping.Deadline // of the drain; it also limits end
	ending     atomic.Bool
	ended      chan struct{} // closed after end has finished
}

func newSubscription(ctx context.Context, s *Subscriber, topic string) *Subscription {
	n := s.cfg.Concurrency
	sub := &Subscription{
		subscriber: s, topic: topic, out: make(chan *message.Message), hook: crash.Hook(ctx), options: subscribing.From(ctx), onStop: func() {},
		values: context.WithoutCancel(ctx), workers: make([]worker, n), stopped: make(chan struct{}), ended: make(chan struct{}),
	}
	sub.account = cmp.Or(sub.options.Budget, s.among.budget).Open(topic, s.cfg.Group, sub.Handlers())
	sub.taking, sub.stopTaking = context.WithCancelCause(sub.values)
	return sub
}

// OnStop sets a function that gives back the messages that were fetched, and that no worker has taken. It is
// called when the subscription stops taking messages, and again by each worker that ends. Call OnStop in [Open].
func (sub *Subscription) OnStop(release func()) { sub.onStop = release }

// Leaving returns the context for [Source.Leave], which must return when it ends. That is stopping.Grace after
// the deadline of a drain. Without a drain it does not end.
func (sub *Subscription) Leaving() (context.Context, context.CancelFunc) {
	return sub.deadline.Context()
}

// AbandonSlowLeave is for a source that does not use [Subscription.Leaving]. The subscription then ends at
// that time, although Leave may still run. Call it in [Open].
func (sub *Subscription) AbandonSlowLeave() { sub.abandons = true }

// Receives reports whether the subscription still takes messages.
func (sub *Subscription) Receives() bool { return sub.taking.Err() == nil }

// AnyOrder reports whether the handlers accept the events of a key in any order.
func (sub *Subscription) AnyOrder() bool { return sub.options.AnyOrder }

// Label names the inbox of the subscription, or is empty; see package roster.
func (sub *Subscription) Label() string { return sub.options.Label }

// Topic returns the subscribed topic.
func (sub *Subscription) Topic() string { return sub.topic }

// Group returns the name of the subscriber's group.
func (sub *Subscription) Group() string { return sub.subscriber.cfg.Group }

// Source returns the source of the subscription.
func (sub *Subscription) Source() Source { return sub.source }

// Account returns the subscription's part of the memory for messages that are read ahead.
func (sub *Subscription) Account() *readahead.Account { return sub.account }

// Workers returns the number of messages that may be in flight.
func (sub *Subscription) Workers() int { return len(sub.workers) }

// Handlers returns how many of these messages can be handled at once. The others wait for a connection.
func (sub *Subscription) Handlers() int { return cmp.Or(sub.options.Handlers, sub.Workers()) }

// Idle returns the number of workers that could take a message now.
func (sub *Subscription) Idle() int {
	return len(sub.workers) - int(sub.started.Load()) + int(sub.waiting.Load())
}

// Each calls fn for each claim of a worker. acked is true if its message was acked, even if the
// worker has not noticed this yet. fn must not call methods of the subscription.
func (sub *Subscription) Each(fn func(c Claim, acked bool)) {
	sub.each(func(d *inFlight) { fn(d.claim, isClosed(d.msg.Acked())) })
}

// CancelContexts cancels the contexts of messages in flight with cause. Acks and nacks of their
// handlers still count.
func (sub *Subscription) CancelContexts(cause error, of func(Claim) bool) {
	sub.each(func(d *inFlight) {
		if of(d.claim) {
			d.End(cause)
		}
	})
}

// Revoke interrupts messages in flight: it cancels their contexts with cause, and the workers
// return their claims.
func (sub *Subscription) Revoke(cause error, of func(Claim) bool) {
	sub.each(func(d *inFlight) {
		if of(d.claim) {
			d.interrupt(cause)
		}
	})
}

// each calls fn for every message in flight. While fn runs, the worker of the message waits.
func (sub *Subscription) each(fn func(*inFlight)) {
	for i := range sub.started.Load() {
		w := &sub.workers[i]
		w.mu.Lock()
		if w.current != nil {
			fn(w.current)
		}
		w.mu.Unlock()
	}
}

func (sub *Subscription) start(ctx context.Context, source Source) {
	sub.source = source
	sub.addWorker()
	sub.followStandby()
	go func() {
		sub.running.Wait()
		close(sub.stopped)
	}()
	sub.unwatch = context.AfterFunc(ctx, sub.end)
}

// addWorker starts the next worker, unless all are running. So an idle subscription has only one.
func (sub *Subscription) addWorker() {
	for n := sub.started.Load(); n < int64(len(sub.workers)); n = sub.started.Load() {
		if sub.started.CompareAndSwap(n, n+1) {
			sub.waiting.Add(1)
			sub.running.Go(func() { sub.workers[n].run(sub) })
			return
		}
	}
}

// stop stops taking messages. It does not affect messages that a handler has received.
func (sub *Subscription) stop() {
	sub.Reached(crash.Stopping)
	sub.stopTaking(transport.ErrShutdown)
	sub.onStop()
}

// drain waits for the workers. It interrupts them when ctx ends.
func (sub *Subscription) drain(ctx context.Context) error {
	defer sub.deadline.Watch(ctx)()
	left := 0
	sub.announceIfSlow(ctx)
	select {
	case <-sub.stopped:
	case <-ctx.Done():
		left = sub.interrupt(transport.ErrShutdown)
		<-sub.stopped
	}
	among := sub.subscriber.among
	if err := sub.source.Flush(ctx); err != nil { // this costs only duplicates, so the stop has not failed
		among.log.Warn("last commit failed, some events may be delivered again", "topic", sub.topic, "group", sub.Group(), "error", err)
	}
	if left > 0 {
		return fmt.Errorf("%s: drain %q as %q: %d left in flight: %w", among.name, sub.topic, sub.Group(), left, ctx.Err())
	}
	return nil
}

func (sub *Subscription) close() {
	sub.unwatch()
	sub.end()
}

// end ends the subscription and returns when it has ended. Later calls wait for the first one. They
// use a channel, because virtual time in a synctest bubble stops while a goroutine waits for a
// lock.
func (sub *Subscription) end() {
	if sub.ending.Swap(true) {
		<-sub.ended
		return
	}
	sub.stop()
	sub.interrupt(transport.ErrShutdown)
	<-sub.stopped
	sub.leave()
	sub.account.Close(sub.Handlers())
	close(sub.out)
	close(sub.ended)
}

func (sub *Subscription) leave() {
	if !sub.abandons {
		sub.source.Leave()
		return
	}
	ctx, cancel := sub.Leaving()
	defer cancel()
	go func() {
		defer cancel()
		sub.source.Leave()
	}()
	<-ctx.Done()
}

// interrupt interrupts all messages in flight. It returns how many were not acked or nacked.
func (sub *Subscription) interrupt(cause error) (left int) {
	sub.each(func(d *inFlight) {
		if !d.settled() {
			left++
		}
		d.interrupt(cause)
	})
	return left
}

// Reached informs a test that the member has reached p. The test may simulate a crash there.
func (sub *Subscription) Reached(p crash.Point) {
	if sub.hook != nil && sub.hook(sub.values, p) != nil {
		sub.crash()
	}
}

// crash stops the member like a killed process. The contexts of running handlers end, and their
// acks and nacks are ignored.
func (sub *Subscription) crash() {
	sub.source.Crash()
	sub.stopTaking(ErrCrashed)
	sub.interrupt(ErrCrashed)
}
