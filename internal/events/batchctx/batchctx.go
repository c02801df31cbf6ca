// Package batchctx identifies the context of a batch handler, which belongs to no single event.
package batchctx

import (
	"context"

	"github.com/ThreeDotsLabs/watermill/message"
)

// Key is the context key under which the bus stores the batch.
type Key struct{}

// In reports whether ctx comes from a call of a batch handler.
func In(ctx context.Context) bool { return ctx.Value(Key{}) != nil }

// Messages returns the messages of the batch that ctx belongs to, or nil.
func Messages(ctx context.Context) []*message.Message {
	if b, ok := ctx.Value(Key{}).(interface{ Contents() []*message.Message }); ok {
		return b.Contents()
	}
	return nil
}
