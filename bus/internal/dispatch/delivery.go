package dispatch

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus/internal/dispatch/crashloop"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/flow/outage"
	"github.com/seambus/seambus/internal/flow/ratelimit"
	"github.com/seambus/seambus/internal/observe/metrics"
	"github.com/seambus/seambus/transport"
)

// errNoResult is the initial value of an error that deferred code reads. It remains after a panic or
// runtime.Goexit, which must not look like success.
var errNoResult = errors.New("bus: the delivery ended without a result")

// delivery is the state of one message on its way through the pipeline. It is never pooled, because
// a handler may retain its context. Values that other packages need are in [consume.State] instead.
type delivery struct {
	scope scope // the context through which admission cancels the delivery

	msg   *message.Message
	ctx   context.Context // of msg, regardless of what middleware does to it
	state *consume.State

	payloadBytes int   // acquired from the payload pool
	payloadErr   error // why msg still contains a reference instead of its payload

	// Filters set these fields.
	ticket outage.Ticket       // the circuit breaker's permission for the attempt
	onEnd  func(finished bool) // from Subscription.Delivered

	// Guards set these fields.
	attempt  consume.Attempt
	crash    crashloop.Call
	permit   *ratelimit.Permit // nil without a rate limit
	batched  bool              // the event joins a batch
	hasSlot  bool
	acquired int // the number of guards to release

	timedOut atomic.Bool // outer middleware has received the error of a call that timed out
	result   result
}

// deliveryOf returns the delivery of msg, or nil if middleware has substituted an unrelated message.
func deliveryOf(msg *message.Message) *delivery {
	d, _ := msg.Context().Value(deliveryKey{}).(*delivery)
	return d
}

// replayed reports whether the event comes from the inbox rather than from the broker.
func (d *delivery) replayed() bool { return d.state.Parked.Sequence != 0 }

// beginAttempt starts the span, which the caller must end. Until countAttempt has run, the attempt's
// number is the broker's delivery count.
func (d *delivery) beginAttempt(tracer *consume.Tracer) consume.Span {
	span := tracer.Start(d.msg)
	d.ctx = d.msg.Context()
	d.attempt = consume.Attempt{Key: consume.KeyOf(d.msg), PartitionKey: partitionKeyOf(d.msg), Number: consume.Deliveries(d.ctx)}
	return span
}

// acquire acquires the guards in order, and stops at the first error.
func (d *delivery) acquire(guards []guard) error {
	for _, g := range guards {
		d.acquired++
		if err := g.acquire(d); err != nil {
			return err
		}
	}
	return nil
}

// release releases the guards that acquire has reached, in reverse order.
func (d *delivery) release(guards []guard) {
	for ; d.acquired > 0; d.acquired-- {
		if release := guards[d.acquired-1].release; release != nil {
			release(d)
		}
	}
}

// result is how a delivery ends. Create it with ack or nack.
type result struct {
	outcome string        // for metrics and the span: one of consume.Outcomes
	err     error         // nil acknowledges the message
	delay   time.Duration // before the redelivery
}

// ack returns the result for an event that is done or safely stored.
func ack(outcome string) result { return result{outcome: outcome} }

// nack returns the result for an event that must be redelivered after the delay.
func nack(outcome string, delay time.Duration, cause error) result {
	if cause == nil { // it would acknowledge the event
		cause = errNoResult
	}
	return result{outcome: outcome, err: cause, delay: delay}
}

// finish applies the delivery's only result, and returns the error for the router.
func (d *delivery) finish(r result) error {
	d.result, d.state.Outcome = r, r.outcome
	if r.err != nil {
		if broker, ok := transport.FromContext(d.ctx); ok {
			broker.SetDelay(r.delay)
		}
	}
	return r.err
}

// envelopeOf returns the envelope of msg. If it is unreadable, the result contains only an ID.
func envelopeOf(msg *message.Message) *event.Envelope {
	if env, err := event.Of(msg); err == nil {
		return env
	}
	return &event.Envelope{ID: msg.UUID}
}

// partitionKeyOf returns the key of msg for use in memory. Unlike [transport.EventKey], it does not
// shorten a long or binary key, which would allocate for every message.
func partitionKeyOf(msg *message.Message) string {
	key := cmp.Or(envelopeOf(msg).PartitionKey, transport.Key(msg))
	if key != "" {
		return key
	}
	if broker, ok := transport.FromContext(msg.Context()); ok {
		return broker.Key
	}
	return ""
}

func typeOf(msg *message.Message) string {
	if env, err := event.Of(msg); err == nil {
		return env.Type
	}
	return metrics.Unknown
}
