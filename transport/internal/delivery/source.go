package delivery

import (
	"context"
	"errors"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/transport"
)

// Open connects a new subscription to its broker. It must return when ctx ends, which also happens
// when the subscriber is closed. If it fails, it must leave nothing running. The source may keep
// sub.
type Open func(ctx context.Context, sub *Subscription) (Source, error)

// Source provides the messages of one subscription. Its methods must be safe for concurrent use.
type Source interface {
	// Next blocks until a message may be handled. It must not return a message while an earlier one
	// of its key is unfinished; partition.Lanes does that. Next must return an error when ctx ends,
	// and only then: an error ends the worker. At that time the function of OnStop or Crash is also
	// called, which may wake Next.
	Next(ctx context.Context) (Claim, error)
	// Flush tells the broker all outstanding acks and nacks. Drain calls it after the workers have
	// ended, and only logs its error. ctx is the drain's context and may have ended. Flush must return at
	// most five seconds after its end.
	Flush(ctx context.Context) error
	// Leave gives unfinished messages back and leaves the group. It is called once, after the
	// workers have ended, with or without an earlier Flush. Close waits for Leave at most until five
	// seconds after the deadline of an earlier Drain.
	Leave()
	// Crash stops the member like a killed process, for tests and drills. From then on the source
	// must tell the broker nothing, also in Flush and Leave. Crash may be called more than once.
	Crash()
}

// Claim is a message that a worker handles. The worker calls Message and then Begin. If Begin
// returns true, the worker calls exactly one of Ack, Nack and Return.
type Claim interface {
	// Message returns a new message for each delivery, which may share the payload of an earlier one.
	// It sets Key, Partition and Deliveries of d.
	Message(d *transport.Delivery) *message.Message
	// Begin reports whether the message may still be handled. From this call on,
	// [Subscription.Revoke] finds the claim. If Begin returns false, it must have returned or dropped the
	// message itself.
	Begin() bool
	// Ack reports that the message was handled.
	Ack()
	// Nack reports that the message must be delivered again after delay.
	Nack(delay time.Duration)
	// Return gives back a message that a shutdown, a crash or [Subscription.Revoke] has interrupted.
	Return(cause error)
}

// ErrCrashed is the cause for messages of a crashed member. They are delivered again after their
// leases have expired.
var ErrCrashed = errors.New("member crashed")
