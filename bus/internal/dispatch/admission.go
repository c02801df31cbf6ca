package dispatch

import (
	"context"
	"sync"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/flow/lazyctx"
	"github.com/seambus/seambus/internal/flow/standby"
	"github.com/seambus/seambus/internal/flow/stopping"
	"github.com/seambus/seambus/transport"
)

// admission decides whether a handler may begin. After the bus has stopped, or the transport has
// recalled a message, it may not. Then admission cancels the message's context, unless its handler
// has begun. So code that makes an event wait needs to know nothing about a stop: it returns when
// the context ends, and the event goes back to the broker without a counted attempt.
type admission struct {
	running context.Context // ends when the bus stops
	drain   time.Duration   // of a stop

	mu      sync.Mutex
	waiting map[*entrant]struct{}
}

// entrant is a delivery. It is also the message's context, which saves an allocation.
type entrant struct {
	lazyctx.Context

	of *admission
	// Guarded by of.mu.
	recalled bool
	calls    bool            // its handler has begun, and has two steps
	standby  *standby.Signal // set while it waits for the database between these steps
}

type entrantKey struct{}

// Value returns e for entrantKey, and asks the parent for other keys.
func (e *entrant) Value(key any) any {
	if key == (entrantKey{}) {
		return e
	}
	return e.Context.Value(key)
}

// entrantOf returns nil if a middleware has replaced the message's context.
func entrantOf(msg *message.Message) *entrant {
	e, _ := msg.Context().Value(entrantKey{}).(*entrant)
	return e
}

func newAdmission(running context.Context, drain time.Duration) *admission {
	a := &admission{running: running, drain: drain, waiting: make(map[*entrant]struct{})}
	context.AfterFunc(running, func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		for e := range a.waiting {
			a.refuse(e)
		}
	})
	return a
}

// enter gives msg its context, and notes that it waits. Call leave after the delivery.
func (a *admission) enter(msg *message.Message) *entrant {
	e := &entrant{of: a}
	e.Init(msg.Context(), time.Time{})
	msg.SetContext(e)
	a.wait(e)
	stopping.OnRecall(e, e)
	return e
}

// wait notes that e waits for its handler. An event of a failed batch waits again.
func (a *admission) wait(e *entrant) {
	if e == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.waiting[e], e.calls = struct{}{}, false
	a.refuse(e)
}

func (a *admission) leave(e *entrant) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.waiting, e)
}

// Recall implements [stopping.Receiver].
func (e *entrant) Recall() stopping.Call {
	e.of.mu.Lock()
	defer e.of.mu.Unlock()
	e.recalled = true
	if _, waits := e.of.waiting[e]; waits || e.yields() {
		e.of.refuse(e)
	}
	if !e.calls {
		return stopping.Call{}
	}
	return stopping.Call{Runs: true, Drain: e.of.drain}
}

// yieldOn lets a recall end the wait of e between two steps, if s is on. The second step cannot run then,
// so the partition would wait in vain. A nil s ends this.
func (a *admission) yieldOn(e *entrant, s *standby.Signal) {
	if e == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	e.standby = s
	if e.recalled && e.yields() {
		a.refuse(e)
	}
}

func (e *entrant) yields() bool { return e.standby != nil && e.standby.On() }

// refuse cancels e if its handler must not begin. The caller holds the lock.
func (a *admission) refuse(e *entrant) {
	switch {
	case a.running.Err() != nil:
		e.End(transport.ErrShutdown)
	case e.recalled:
		e.End(transport.ErrLeaseLost)
	}
}

// begin returns nil if the handler may be called. msgs are all events of its transaction, because
// the cancellation of any of them would end the call. twoSteps describes the handler.
func (a *admission) begin(msgs []*message.Message, twoSteps bool) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	var refused error
	if a.running.Err() != nil {
		refused = transport.ErrShutdown
	}
	for _, msg := range msgs {
		if e := entrantOf(msg); e != nil {
			if a.refuse(e); e.Err() != nil {
				refused = context.Cause(e)
			}
		}
	}
	if refused != nil {
		return refused
	}
	for _, msg := range msgs {
		if e := entrantOf(msg); e != nil {
			delete(a.waiting, e)
			e.calls = twoSteps
		}
	}
	return nil
}
