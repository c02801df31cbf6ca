// Package subscribing has what a bus tells a transport about one subscription. It travels in the context of
// Subscribe, because it crosses that signature of Watermill, and the subscribers in which users wrap a
// transport.
package subscribing

import (
	"context"

	"github.com/seambus/seambus/internal/flow/readahead"
	"github.com/seambus/seambus/internal/flow/standby"
)

// Options is zero for a plain router.
type Options struct {
	// Standby is nil without an inbox.
	Standby *standby.Signal
	// Sticky says that the process may keep something for an unfinished event that other processes lack: the
	// result of a first step, or a durable attempt that it must give back. Only then is it worth waiting for
	// this process after an outage.
	Sticky bool
	// AnyOrder says that the handlers accept the events of a key in any order.
	AnyOrder bool
	// Label names the subscription's inbox; see package roster.
	Label string
	// FirstStart says that the inbox has no record of this subscription. It is false without an inbox.
	FirstStart bool
	// Budget limits the messages that are read ahead. If it is nil, the transport has a budget of its own.
	Budget *readahead.Budget
	// Payloads limits the large events that an inbox replays at once. If it is nil, there is no limit.
	Payloads *readahead.PayloadPool
	// Handlers is how many messages can be handled at once, if that is less than the concurrency.
	Handlers int
	// ReadsOnly says that nothing changes a payload, so a delivery needs no copy of it.
	ReadsOnly bool
}

type key struct{}

// With returns a context for Subscribe.
func With(ctx context.Context, o Options) context.Context { return context.WithValue(ctx, key{}, o) }

// From returns the options of [With].
func From(ctx context.Context) Options {
	o, _ := ctx.Value(key{}).(Options)
	return o
}
