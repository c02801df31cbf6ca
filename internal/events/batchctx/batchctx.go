// Package batchctx identifies the context of a batch handler, which belongs to no single event.
package batchctx

import "context"

// Key is the context key under which the bus stores the batch.
type Key struct{}

// In reports whether ctx comes from a call of a batch handler.
func In(ctx context.Context) bool { return ctx.Value(Key{}) != nil }
