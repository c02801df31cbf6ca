package rpc

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/events/eventid"
	"github.com/seambus/seambus/internal/private"
)

// ErrInTx is returned by [Client.Call] inside a handler's transaction. It matches
// [event.ErrPermanent], so a handler that returns it has its event dead-lettered immediately.
var ErrInTx = event.Permanent(event.Disclose(errors.New("a handler cannot wait for a reply inside its transaction, " +
	"because a rollback would not undo the request, and the wait would hold locks and a connection: " +
	"make the call in the first step of bus.Call, or use a saga")))

// Client calls one method. It is safe for concurrent use.
type Client[Q, R event.Event] struct {
	method *Method[Q, R]
	bus    *bus.Bus
	ready  chan struct{} // closed when replies can be received
	calls  pendingCalls
}

// Client returns a client that sends requests over b. Create it once, before the bus runs.
//
// The client receives replies with [bus.Watch], so it has the same requirements: a service name,
// an inbox that all replicas share, and the reply topic under watch in the config file.
// [bus.Bus.Run] reports what is missing.
func (m *Method[Q, R]) Client(b *bus.Bus) *Client[Q, R] {
	c := &Client[Q, R]{method: m, bus: b, ready: make(chan struct{})}
	if b == nil {
		return c
	}
	receive := func(ctx context.Context, reply event.Event) { c.calls.complete(event.Header(ctx, idHeader), reply) }
	bus.Watch(b, m.replies, receive, bus.OnMissed(func(context.Context) {})) // the call of a missed reply times out
	setReady := sync.OnceFunc(func() { close(c.ready) })                     // a clone of the bus becomes ready again
	private.Of(b).RunWithWatchers(b, m.replies, func(ctx context.Context, ready <-chan struct{}) {
		select {
		case <-ready:
			setReady()
			followReplies(ctx, b, m.replies, &c.calls)
		case <-ctx.Done():
		}
	})
	return c
}

// Call publishes the request and waits for its reply until ctx is canceled. The deadline, the trace
// context and the headers of ctx travel with the request. Always set a deadline: without one, the
// request never expires, and Call waits for as long as the responder is down.
//
// If the responder failed, the error wraps an [Error], and none of its work was committed. After
// any other error, including the context's, the responder may or may not have committed its work.
// A reply that arrives after Call has returned is dropped.
//
// Call first waits until the bus is ready. Inside a handler's transaction, it returns [ErrInTx]
// without sending anything.
func (c *Client[Q, R]) Call(ctx context.Context, request Q) (R, error) {
	reply, err := c.roundTrip(ctx, request)
	if typed, ok := reply.(R); ok {
		return typed, nil
	}
	var zero R
	if failure, ok := reply.(Error); ok {
		err = failure
	} else if err == nil {
		err = fmt.Errorf("the reply has type %T, want %T: declare the same method on both sides", reply, zero)
	}
	return zero, fmt.Errorf("rpc: call %q: %w", c.method.name, err)
}

func (c *Client[Q, R]) roundTrip(ctx context.Context, request Q) (event.Event, error) {
	switch {
	case c.bus == nil:
		return nil, errors.New("the client's bus is nil")
	case consume.TransactionOf(ctx) != nil:
		return nil, ErrInTx
	}
	select {
	case <-c.ready:
	case <-ctx.Done():
		return nil, fmt.Errorf("the request was not sent: %w", ctx.Err())
	}
	id, deadline := event.NewID(), ""
	if at, ok := ctx.Deadline(); ok {
		deadline = at.UTC().Format(time.RFC3339Nano)
	}
	replies := c.calls.add(id)
	defer c.calls.remove(id)
	withHeaders := event.WithHeader(event.WithHeader(ctx, idHeader, id), deadlineHeader, deadline)
	direct := eventid.With(withHeaders, func([]byte) string { return eventid.NewDirect() })
	if err := c.bus.Publish(direct, c.method.requests, request); err != nil {
		return nil, err
	}
	select {
	case reply := <-replies:
		return reply, nil
	case <-ctx.Done():
		return nil, fmt.Errorf("no reply on topic %q: %w", c.method.replies.Name(), ctx.Err())
	}
}

// pendingCalls contains the calls of this process that are waiting for a reply.
type pendingCalls struct {
	byID sync.Map // the values are of type chan event.Event
}

func (p *pendingCalls) add(id string) <-chan event.Event {
	replies := make(chan event.Event, 1)
	p.byID.Store(id, replies)
	return replies
}

func (p *pendingCalls) remove(id string) { p.byID.Delete(id) }

func (p *pendingCalls) contains(id string) bool {
	_, ok := p.byID.Load(id)
	return ok
}

// complete passes a reply to its call. It drops duplicates, late replies and those of other replicas.
func (p *pendingCalls) complete(id string, reply event.Event) {
	if replies, ok := p.byID.LoadAndDelete(id); ok {
		replies.(chan event.Event) <- reply
	}
}
