// Package eventid derives the ids of the events that handlers and sagas record, so that the ids are
// the same after a restore. An id must be known before the payload is encrypted, so a [Namer] travels
// in the context. A [Series] computes the ids.
package eventid

import "context"

// Namer returns the id of an event that has none of its own. The digest is the same for events with
// the same topic, type, key, version and payload.
type Namer func(digest []byte) string

type key struct{}

// With returns a context in which n names the events that are encoded.
func With(ctx context.Context, n Namer) context.Context { return context.WithValue(ctx, key{}, n) }

// From returns the Namer of ctx, or nil.
func From(ctx context.Context) Namer {
	n, _ := ctx.Value(key{}).(Namer)
	return n
}
