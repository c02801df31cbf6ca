// Package crash defines the points between a business transaction and its effect at which a process
// may crash. Tests use it to simulate a crash at each point. A component that gets an error from
// [At] must stop like a killed process: it must not clean up, release leases or mark anything.
package crash

import "context"

// Point is a point between two steps of an event's path. It has the name of the step before it.
type Point string

// Points in the order in which an event passes them.
const (
	Recorded       Point = "recorded"        // row inserted, transaction open
	Committed      Point = "committed"       // business transaction committed, relay not yet woken
	Claimed        Point = "claimed"         // row read by a relay that holds its lease
	Sent           Point = "sent"            // accepted by the transport, row not yet marked
	Marked         Point = "marked"          // row marked as published
	Delivered      Point = "delivered"       // handed to the consumer, handler not yet called
	Handled        Point = "handled"         // handler returned nil, inbox transaction open
	InboxCommitted Point = "inbox-committed" // inbox transaction committed, not yet acknowledged
	Acked          Point = "acked"           // acknowledged to the transport
)

// Stopping is reported by a component that begins a regular shutdown. If a test has already
// simulated a crash of the process, the hook returns an error there, so that the component does not
// clean up. No test lets a process crash at this point.
const Stopping Point = "stopping"

// Due is reached when a transaction has committed that moves due scheduled events to the rows that
// are published next.
const Due Point = "due"

// Called is reached between the two steps of a handler of bus.Call: the first has returned nil, and the
// inbox transaction has not begun.
const Called Point = "called"

// Points returns the points that every event passes, in order.
func Points() []Point {
	return []Point{Recorded, Committed, Claimed, Sent, Marked, Delivered, Handled, InboxCommitted, Acked}
}

// HookFunc is called when a component reaches a point. If it returns an error, the component stops
// as if its process had crashed.
type HookFunc func(ctx context.Context, p Point) error

type key struct{}

// With returns a context in which each call of [At] calls fn.
func With(ctx context.Context, fn HookFunc) context.Context {
	return context.WithValue(ctx, key{}, fn)
}

// Hook returns the hook in ctx, or nil. Code that would otherwise call [At] for each message can
// look up the hook once.
func Hook(ctx context.Context) HookFunc {
	fn, _ := ctx.Value(key{}).(HookFunc)
	return fn
}

// At calls the hook in ctx for point p and returns its error. Without a hook it returns nil.
func At(ctx context.Context, p Point) error {
	if fn := Hook(ctx); fn != nil {
		return fn(ctx, p)
	}
	return nil
}
