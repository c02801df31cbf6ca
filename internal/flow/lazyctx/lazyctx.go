// Package lazyctx has a context that creates its channel and its timer only when a caller waits for
// its end. Handlers that never wait save ten allocations for each event.
package lazyctx

import (
	"context"
	"sync"
	"time"
)

// Context is a child of another context. It behaves like a context of the standard library that can
// be cancelled and may have a deadline. Call Init before you use it, and End when its work is done.
// After Init it is safe for concurrent use. It must not be copied.
type Context struct {
	parent   context.Context
	deadline time.Time // zero if it has none

	mu       sync.Mutex
	standard context.Context // the context that c stands for; nil until create is called
	cancel   context.CancelCauseFunc
	cause    error // of the first End
	err      error // the result of Err, as soon as it is not nil
	endFirst bool  // whether End ended c, and not the parent or the deadline, before standard existed
}

// Init makes c a child of parent. If deadline is zero, c has only the parent's deadline.
func (c *Context) Init(parent context.Context, deadline time.Time) {
	c.parent, c.deadline = parent, deadline
}

// End cancels c with cause, as a [context.CancelCauseFunc] does. Only the first call has an effect.
func (c *Context) End(cause error) {
	if cause == nil {
		cause = context.Canceled
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.cause != nil {
		return
	}
	c.cause = cause
	switch {
	case c.standard != nil:
		c.cancel(cause)
	case c.check() == nil:
		c.err, c.endFirst = context.Canceled, true
	}
}

// Deadline returns the earlier one of its own deadline and the parent's.
func (c *Context) Deadline() (time.Time, bool) {
	at, ok := c.parent.Deadline()
	if !c.deadline.IsZero() && (!ok || c.deadline.Before(at)) {
		return c.deadline, true
	}
	return at, ok
}

// Done returns a channel that is closed when c ends.
func (c *Context) Done() <-chan struct{} { return c.create().Done() }

// Err returns why c has ended, or nil.
func (c *Context) Err() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.check()
}

func (c *Context) check() error {
	switch {
	case c.err != nil:
	case c.standard != nil:
		c.err = c.standard.Err()
	default: // the parent first, as create does: it may have ended before the deadline
		c.err = c.parent.Err()
		if c.err == nil && !c.deadline.IsZero() && !time.Now().Before(c.deadline) {
			c.err = context.DeadlineExceeded
		}
	}
	return c.err
}

// Value returns the parent's value for key. [context.Cause] and new children ask each context for
// the nearest one of the standard library. They get the context that c stands for.
func (c *Context) Value(key any) any {
	if key == nearest || nearest == nil {
		return c.create().Value(key)
	}
	return c.parent.Value(key)
}

func (c *Context) create() context.Context {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.standard != nil:
	case c.endFirst: // what happened later to the parent and the deadline does not count
		c.standard, c.cancel = context.WithCancelCause(context.WithoutCancel(c.parent))
		c.cancel(c.cause)
	case c.deadline.IsZero():
		c.standard, c.cancel = context.WithCancelCause(c.parent)
	default:
		ctx, cancel := context.WithCancelCause(c.parent)
		timed, stop := context.WithDeadline(ctx, c.deadline)
		c.standard, c.cancel = timed, func(cause error) { cancel(cause); stop() }
	}
	return c.standard
}

// nearest is the key with which the standard library asks for its nearest context. The key is not
// exported, so a probe finds it. If a later Go version does not ask any more, nearest is nil, and
// each call of Value creates the context.
var nearest = func() any {
	p := new(probe)
	_ = context.Cause(p)
	return p.key
}()

// probe is a context that remembers the last key.
type probe struct{ key any }

func (*probe) Deadline() (time.Time, bool) { return time.Time{}, false }
func (*probe) Done() <-chan struct{}       { return nil }
func (*probe) Err() error                  { return context.Canceled }
func (p *probe) Value(key any) any         { p.key = key; return nil }
