package transport

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/events/metadata"
)

// Delivery describes one delivery of a message; use [FromContext] to get it in a handler. The
// transport stores it in the message's context and does not change its fields afterward. SetDelay
// and Delay are safe for concurrent use.
type Delivery struct {
	// Topic and Group identify the subscription that received the message. Messages with the same
	// Key are delivered in order.
	Topic string
	Group string
	Key   string
	// Partition is the broker's partition, or -1 if the broker has none.
	Partition int32
	// Deliveries is the broker's count of deliveries of this message, including this one. It is
	// approximate and may include deliveries that no handler received. To count handler calls, use
	// middleware.Attempt.
	Deliveries int
	// RandomID is true if the transport assigned a random UUID, because the message has no ID and
	// the broker has no position to derive one from. IDChanged is true if an earlier delivery may
	// have had a different UUID. An inbox cannot deduplicate such a message, so it dead-letters it.
	RandomID, IDChanged bool
	// Published is when the broker received the message, according to the clock of the broker or of
	// the Seambus publisher, or zero if unknown. The event itself can be older, because it may have
	// waited in an outbox.
	Published time.Time
	// Full is true if the transport has stopped reading the partition until some of its messages are
	// finished. A bus then moves the backlog of a slow key, or events that wait during an outage, into
	// its inbox.
	Full bool

	delay atomic.Int64
}

// SetDelay sets the redelivery delay that applies if this delivery is nacked. Later events with the
// same key are blocked during the delay. A negative delay counts as zero, and the delay is capped
// at the transport's MaxDelay.
func (d *Delivery) SetDelay(delay time.Duration) { d.delay.Store(int64(max(delay, 0))) }

// Delay returns the last delay passed to SetDelay. Transports call it when a message is nacked.
func (d *Delivery) Delay() time.Duration { return time.Duration(d.delay.Load()) }

// EventKey returns the key under which the inbox stores the event's blocked state, version and dead
// letters. It is empty for an event without a key, which is unordered.
//
// The result is the envelope's key or, if the envelope has none or cannot be read, the key by which
// the broker orders the delivery. If that key is not printable or is longer than 255 bytes, it is
// shortened to a prefix and a digest.
func EventKey(msg *message.Message) string {
	if env, err := event.Of(msg); err == nil && env.PartitionKey != "" {
		return env.PartitionKey
	}
	if d, ok := FromContext(msg.Context()); ok && d.Key != "" {
		return metadata.KeyText(d.Key)
	}
	return metadata.KeyText(Key(msg))
}

type deliveryKey struct{}

// WithDelivery returns a context that carries d. A transport with its own context type can instead
// return d from Value([DeliveryKey]()).
func WithDelivery(ctx context.Context, d *Delivery) context.Context {
	return context.WithValue(ctx, deliveryKey{}, d)
}

// DeliveryKey returns the context key of the *[Delivery].
func DeliveryKey() any { return deliveryKey{} }

// FromContext returns the [Delivery] stored in ctx. It returns false outside a delivery, for
// example in a standalone Watermill router with another subscriber.
func FromContext(ctx context.Context) (*Delivery, bool) {
	d, ok := ctx.Value(deliveryKey{}).(*Delivery)
	return d, ok
}

type settledKey struct{}

// OnSettled returns a context for a message that is about to be published, so that the publisher
// can learn when a non-durable transport is done with it. The transport calls fn once, after every
// group that was subscribed at publish time has acknowledged the message. It never calls fn for a
// message that it loses. fn must not block. Durable transports ignore it.
//
// If the topic has no groups, Publish fails with [ErrTopicUnavailable]. For a topic listed in
// [Needs.Unread], the transport calls fn immediately instead.
func OnSettled(ctx context.Context, fn func()) context.Context {
	return context.WithValue(ctx, settledKey{}, fn)
}

// Settled returns the function that [OnSettled] stored in ctx, or nil.
func Settled(ctx context.Context) func() {
	fn, _ := ctx.Value(settledKey{}).(func())
	return fn
}
