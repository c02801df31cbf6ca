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

// Source provides the messages of one subscription to its workers. All methods must be safe for
// concurrent use.
type Source interface {
	// Next blocks until a message may be handled. It must return when ctx ends. At that time
	// Release or Crash is also called, which may wake Next.
	Next(ctx context.Context) (Claim, error)
	// Release returns messages that were fetched but not yet taken by a worker. It is called when
	// the subscription stops taking messages, and again by each worker that ends.
	Release()
	// Flush tells the broker all outstanding acks and nacks. Drain calls it after the workers have
	// ended, and only logs its error. ctx is the drain's context and may have ended. Flush must return
	// at most stopping.Grace after its end.
	Flush(ctx context.Context) error
	// Leave ends the membership in the group. It is called once, after the workers have ended. It
	// may be called without an earlier call of Flush. It must return when ctx ends, which is
	// stopping.Grace after the deadline of a drain. Without a drain, ctx does not end.
	Leave(ctx context.Context)
	// Crash stops the member like a killed process. The broker must receive no more calls, so its
	// leases expire. Flush and Leave may be called later and must not call the broker either. Crash
	// may be called more than once.
	Crash()
}

// Claim is a message that a worker handles. The worker calls Message and then Begin. If Begin
// returns true, the worker calls exactly one of Ack, Nack and Return.
type Claim interface {
	// Message returns the message to deliver. It sets Key, Partition and Deliveries of d.
	Message(d *transport.Delivery) *message.Message
	// Begin reports whether the message may still be handled. After this call,
	// [Subscription.Revoke] finds the claim. If Begin returns false, it must have returned or
	// dropped the message itself.
	Begin() bool
	// Ack reports that the message was handled. It may return a claim that the same worker must
	// deliver next, or nil.
	Ack() (next Claim)
	// Nack reports that the message must be delivered again after delay.
	Nack(delay time.Duration)
	// Return returns a message that was interrupted before its ack or nack. The package
	// documentation lists the causes.
	Return(cause error)
}

// ErrCrashed is the cause for messages of a crashed member. They are delivered again after their
// leases have expired.
var ErrCrashed = errors.New("member crashed")
