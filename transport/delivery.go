package transport

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/events/metadata"
)

// Delivery describes one delivery of a message. The transport puts it into the message's context
// and does not change its fields later. SetDelay and Delay are safe for concurrent use.
type Delivery struct {
	// Topic and Group say to which subscription the message was delivered. Messages with the same
	// Key keep their order.
	Topic string
	Group string
	Key   string
	// Partition is the broker's partition, or -1 if the broker has none.
	Partition int32
	// Deliveries is the broker's count of deliveries of this message, including this one. It is
	// approximate and may include deliveries that no handler received. To count handler calls, use
	// middleware.Attempt.
	Deliveries int
	// RandomID is true if the message has no id, and the broker has no position from which to derive
	// one. The transport has then given it a random UUID. IDChanged is true if an earlier delivery may
	// have had another one. An inbox cannot recognise such a copy, and makes it a dead letter.
	RandomID, IDChanged bool
	// Published is when the broker got the message, by the clock of the broker or of Seambus's publisher.
	// It is zero if that is unknown. It is not the time of the event, which may have waited in an outbox.
	Published time.Time
	// Full is true if the transport reads no newer messages of the partition until some are finished.
	// During an outage a bus then moves waiting events into its inbox.
	Full bool

	delay atomic.Int64
}

// SetDelay sets the delay of the next delivery if this one is nacked. Later events of the key wait
// behind it. A negative delay counts as zero. A delay above the transport's MaxDelay is reduced to
// that.
func (d *Delivery) SetDelay(delay time.Duration) { d.delay.Store(int64(max(delay, 0))) }

// Delay returns the delay that was set last. Transports call it when a message is nacked.
func (d *Delivery) Delay() time.Duration { return time.Duration(d.delay.Load()) }

// EventKey returns the key of the event in msg. Held keys, versions and dead letters are stored
// under this key. It is empty if the event has no key, and so no order.
//
// This is the envelope's key. If the envelope has no key or cannot be read, it is the key by which
// the broker orders the delivery. If that key is not printable or has more than
// 255 bytes, the result is its beginning and a digest.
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

// FromContext returns the delivery to which ctx belongs. It returns false outside a delivery, for
// example in a plain Watermill router with another subscriber.
func FromContext(ctx context.Context) (*Delivery, bool) {
	d, ok := ctx.Value(deliveryKey{}).(*Delivery)
	return d, ok
}

type settledKey struct{}

// OnSettled returns a context for a message that is about to be published. A transport that is not
// durable calls fn once after all groups have acknowledged the message. These are the groups that
// were subscribed when it was published. If there are no groups, Publish fails with
// [ErrTopicUnavailable]; for a topic in Unread of [Needs], the transport calls fn at once instead.
// It never calls fn if it loses the message. fn must not block. Durable transports ignore fn.
func OnSettled(ctx context.Context, fn func()) context.Context {
	return context.WithValue(ctx, settledKey{}, fn)
}

// Settled returns the function that [OnSettled] stored in ctx, or nil.
func Settled(ctx context.Context) func() {
	fn, _ := ctx.Value(settledKey{}).(func())
	return fn
}
