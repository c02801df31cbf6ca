// Package follow has the ability of a transport that `seambus tail` and package rpc need. Package broker asks for it.
package follow

import (
	"context"

	"github.com/ThreeDotsLabs/watermill/message"
)

// Follower is a transport that can read new messages without a group.
//
// RabbitMQ must not be one. A temporary queue would make a topic without a group look read, so the
// broker would confirm events that no group gets, and they would leave the outbox.
type Follower interface {
	// Follow finds the end of a topic, and returns a function that reads from there on. It stores nothing
	// on the broker. The caller calls stop after the last call of next.
	Follow(ctx context.Context, topic string) (next Next, stop func(), err error)
}

// Next returns some of the messages that have come since its last call, those of one key in order. It may
// wait for them, and may return none. missed is true if messages were deleted before they were read.
//
// It is an alias, so that a transport can be a [Follower] without importing this package.
type Next = func(ctx context.Context) (messages []*message.Message, missed bool, err error)

// Hidden gives an exported type a [Follower] that users cannot call. The type embeds it under an
// unexported name.
type Hidden struct{ f Follower }

// Hide returns a Hidden with f.
func Hide(f Follower) Hidden { return Hidden{f} }

func (h Hidden) follower() Follower { return h.f }

// Hider is a type that embeds [Hidden].
type Hider interface{ follower() Follower }

// Of returns the Follower of h.
func Of(h Hider) Follower { return h.follower() }
