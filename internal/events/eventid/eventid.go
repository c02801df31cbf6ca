// Package eventid derives the ids of the events that handlers, sagas and schedules record, so that the
// ids are the same after a restore. An id must be known before the payload is encrypted, so a [Namer]
// travels in the context. A [Series] computes the ids.
//
// An id says which event it is, not what it contains. A second run may record an event with other
// content, such as the current time. With a new id, that event would reach consumers again, while they
// drop the later events of its key as copies. They would end with an older state.
package eventid

import "context"

// Namer returns the id of an event that has none of its own. digest is the event's [Digest].
type Namer func(digest []byte) string

type key struct{}

// With returns a context in which n names the events that are encoded.
func With(ctx context.Context, n Namer) context.Context { return context.WithValue(ctx, key{}, n) }

// From returns the Namer of ctx, or nil.
func From(ctx context.Context) Namer {
	n, _ := ctx.Value(key{}).(Namer)
	return n
}
