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

// admission decides whether a handler may start. It may not once shutdown has begun, or once the
// transport has recalled the message because its partition is moving. admission then cancels the
// deliveries that are still waiting, and lets running handlers finish.
//
// A stage that blocks therefore needs no shutdown logic. It returns when its context is canceled, and
// the event goes back to the broker without a counted attempt.
type admission struct {
	running context.Context // canceled when shutdown begins
	drain   time.Duration   // how long running handlers may then take

	mu      sync.Mutex
	waiting map[*scope]struct{} // the deliveries whose handler has not started
}

// scope is the cancelable context of a delivery. It is part of the delivery, to save an allocation.
type scope struct {
	lazyctx.Context

	delivery  *delivery
	admission *admission

	// admission.mu guards these fields.
	recalled   bool
	inTwoSteps bool            // a handler with two steps has started
	standby    *standby.Signal // set while the delivery waits for the database between these steps
}

type deliveryKey struct{}

// Value returns the delivery for deliveryKey, and asks the parent for other keys.
func (s *scope) Value(key any) any {
	if key == (deliveryKey{}) {
		return s.delivery
	}
	return s.Context.Value(key)
}

// Recall implements [stopping.Receiver].
func (s *scope) Recall() stopping.Call {
	a := s.admission
	a.mu.Lock()
	defer a.mu.Unlock()
	s.recalled = true
	if _, waiting := a.waiting[s]; waiting || s.onStandby() {
		a.cancelIfRefused(s)
	}
	if !s.inTwoSteps {
		return stopping.Call{}
	}
	return stopping.Call{Runs: true, Drain: a.drain}
}

func (s *scope) onStandby() bool { return s.standby != nil && s.standby.On() }

func newAdmission(running context.Context, drain time.Duration) *admission {
	a := &admission{running: running, drain: drain, waiting: make(map[*scope]struct{})}
	context.AfterFunc(running, func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		for s := range a.waiting {
			a.cancelIfRefused(s)
		}
	})
	return a
}

func (a *admission) shuttingDown() bool { return a.running.Err() != nil }

// enter creates the delivery of msg, in the waiting state. The caller must call leave.
func (a *admission) enter(msg *message.Message) *delivery {
	d := &delivery{msg: msg}
	s := &d.scope
	s.delivery, s.admission = d, a
	s.Init(msg.Context(), time.Time{})
	msg.SetContext(s)
	a.wait(d)
	stopping.OnRecall(s, s)
	return d
}

func (a *admission) leave(d *delivery) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.waiting, &d.scope)
}

// wait puts d into the waiting state, to which an event returns after a failed batch. d may be nil.
func (a *admission) wait(d *delivery) {
	if d == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.waiting[&d.scope], d.scope.inTwoSteps = struct{}{}, false
	a.cancelIfRefused(&d.scope)
}

// begin ends the waiting state, or returns an error if the handler must not start. msgs are all events
// of the transaction, because the cancellation of any of them would cancel the call.
func (a *admission) begin(msgs []*message.Message, twoSteps bool) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	var refused error
	if a.shuttingDown() {
		refused = transport.ErrShutdown
	}
	for _, msg := range msgs {
		if d := deliveryOf(msg); d != nil {
			if a.cancelIfRefused(&d.scope); d.scope.Err() != nil {
				refused = context.Cause(&d.scope)
			}
		}
	}
	if refused != nil {
		return refused
	}
	for _, msg := range msgs {
		if d := deliveryOf(msg); d != nil {
			delete(a.waiting, &d.scope)
			d.scope.inTwoSteps = twoSteps
		}
	}
	return nil
}

// yieldOn lets a recall cancel d between its two steps while the signal is on. The process has then
// lost its database, so the partition would wait for the second step in vain. A nil signal undoes
// this. d may be nil.
func (a *admission) yieldOn(d *delivery, signal *standby.Signal) {
	if d == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	s := &d.scope
	s.standby = signal
	if s.recalled && s.onStandby() {
		a.cancelIfRefused(s)
	}
}

// cancelIfRefused cancels s if its handler must not start. The caller holds the lock.
func (a *admission) cancelIfRefused(s *scope) {
	switch {
	case a.shuttingDown():
		s.End(transport.ErrShutdown)
	case s.recalled:
		s.End(transport.ErrLeaseLost)
	}
}
