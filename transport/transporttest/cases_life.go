package transporttest

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/flow/stopping"
	"github.com/seambus/seambus/transport"
)

func leaseOutlasts(e *env) {
	m := e.join(2)
	e.publish(ids("a1")...)
	msg := m.next("a1")
	for range 12 { // in total longer than a lease
		m.silent("again while its handler was running")
	}
	if msg.Context().Err() != nil {
		e.failf("the running handler's context ended: %w", context.Cause(msg.Context()))
	}
	msg.Ack()
}

func leaseLost(e *env) {
	m := e.join(4)
	first := m.firstOfTwo()
	e.must(e.ExpireLease(e.transport, e.topic, groupName, "a1"))
	e.within(first.Context().Done(), "the end of the context of a lost lease")
	if cause := context.Cause(first.Context()); !errors.Is(cause, transport.ErrLeaseLost) {
		e.failf("the context ended with %v, want ErrLeaseLost", cause)
	}
	second := m.next("a1")
	first.Ack()
	m.silent("after the ack of a lost lease")
	second.Ack()
	m.ack("a2")
}

// membersShare sends messages in rounds until both members have received some. Each member has one
// worker. So while the first message of a round is not acked, only the other member can receive the
// next one. In the first rounds it may still have to join the group.
func membersShare(e *env) {
	one, two := e.join(1), e.subscribe(e.ctx, e.open(), e.topic, groupName, 1)
	seen, got := make(map[string]bool), make(map[*member]bool)
	done := e.rounds(func(round int) bool {
		keys := 64 // more than a member receives ahead
		if round == 0 {
			keys = 16 // enough for most transports
		}
		for k := range keys {
			e.publish(newMessage(fmt.Sprint(k), fmt.Sprintf("r%d-k%d", round, k)))
		}
		sharedRound(one, two, len(seen)+keys, seen, got)
		return len(got) == 2
	})
	if !done {
		e.failf("one of two members got all %d messages, want some for each", len(seen))
	}
}

// sharedRound receives messages until seen has total ids, and notes their members in got.
func sharedRound(one, two *member, total int, seen map[string]bool, got map[*member]bool) {
	e := one.env
	alone, late := time.After(5*e.Unit), e.giveUp()
	var first *message.Message
	for len(seen) < total {
		var msg *message.Message
		select {
		case msg = <-one.messages:
			got[one] = true
		case msg = <-two.messages:
			got[two] = true
		case <-alone:
			if first == nil {
				alone = time.After(5 * e.Unit)
			} else {
				first.Ack()
			}
			continue
		case <-late:
			e.failf("two members got %d of %d messages within %v", len(seen), total, e.Patience)
		}
		if seen[msg.UUID] {
			e.failf("message %s was delivered to the group twice", msg.UUID)
		}
		seen[msg.UUID] = true
		if first == nil {
			first = msg
			continue
		}
		first.Ack()
		msg.Ack()
	}
}

func takenOver(e *env) {
	first := e.join(4)
	first.firstOfTwo().Ack()
	// The member may have received a2 without starting its handler. Drain returns a2 to the broker.
	e.must(first.Drain(e.ctx))
	e.must(first.Close())
	e.subscribe(e.ctx, e.open(), e.topic, groupName, 4).ack("a2")
}

func crashed(e *env) {
	first := e.join(4)
	lost := first.firstOfTwo()
	e.must(e.Crash(e.transport, groupName))
	second := e.subscribe(e.ctx, e.open(), e.topic, groupName, 4)
	lost.Ack() // without effect
	second.ack("a1", "a2")
}

func drainFinishes(e *env) {
	m := e.join(4)
	msg := m.firstOfTwo()
	drained := m.beginDrain()
	m.silent("while draining")
	if msg.Context().Err() != nil {
		e.failf("draining ended the handler's context: %w", context.Cause(msg.Context()))
	}
	select {
	case err := <-drained:
		e.failf("drain returned %v with a message in flight", err)
	default:
	}
	msg.Ack()
	if err := <-drained; err != nil {
		e.failf("drain: %w", err)
	}
	e.must(m.Close())
	e.join(4).ack("a2")
}

// beginDrain returns when a drain has begun. The channel receives its result.
func (m *member) beginDrain() <-chan error {
	drained := make(chan error, 1)
	began := make(chan struct{})
	ctx := &watchedContext{Context: m.env.ctx, used: sync.OnceFunc(func() { close(began) })}
	go func() {
		drained <- m.Drain(ctx)
		ctx.used()
	}()
	select {
	case <-began:
	case <-m.env.giveUp(): // the caller's checks say what is wrong
	}
	return drained
}

// watchedContext calls used when a function checks whether the context has ended. A drain must do
// that while it waits, so the case learns that the drain has begun.
type watchedContext struct {
	context.Context
	used func()
}

func (c *watchedContext) Done() <-chan struct{} {
	c.used()
	return c.Context.Done()
}

func (c *watchedContext) Err() error {
	c.used()
	return c.Context.Err()
}

func drainCutsOff(e *env) {
	m := e.join(4)
	msg := m.firstOfTwo()
	ctx, cancel := context.WithTimeout(e.ctx, e.Unit)
	defer cancel()
	if err := m.Drain(ctx); !errors.Is(err, context.DeadlineExceeded) {
		e.failf("drain gave %v with a message in flight at the deadline, want DeadlineExceeded", err)
	}
	if cause := context.Cause(msg.Context()); !errors.Is(cause, transport.ErrShutdown) {
		e.failf("the handler's context ended with %v, want ErrShutdown", cause)
	}
	e.must(m.Close())
	msg.Ack() // too late
	e.join(4).ack("a1", "a2")
}

// drainTakesBack does what a bus does at a stop with an event whose handler has not begun.
func drainTakesBack(e *env) {
	m := e.join(4)
	msg := m.firstOfTwo()
	drained := m.beginDrain()
	msg.Nack()
	m.silent("again while draining")
	if err := <-drained; err != nil {
		e.failf("drain: %w", err)
	}
	e.must(m.Close())
	e.join(4).ack("a1", "a2")
}

// stopsWithoutBroker leaves an ack and a message in flight, of which the broker cannot learn. Only
// virtual time has an exact limit, because real time depends on the machine.
func stopsWithoutBroker(e *env) {
	m := e.join(4)
	e.publish(ids("a1", "a2")...)
	m.ack("a1")
	msg := m.next("a2")
	defer e.Disconnect(e.transport)()
	ctx, cancel := context.WithTimeout(e.ctx, e.Unit)
	defer cancel()
	limit := e.Patience
	if e.Bubble {
		limit = e.Unit + stopping.Grace + time.Millisecond
	}
	late := time.AfterFunc(limit, func() {})
	_ = m.Drain(ctx) // these calls may report the outage
	_ = m.Close()
	_ = e.transport.Close()
	if !late.Stop() {
		e.failf("a drain with a deadline of %v and the close took more than %v", e.Unit, limit)
	}
	if msg.Context().Err() == nil {
		e.failf("the context of a message in flight has not ended")
	}
}

func closes(e *env) {
	before, err := e.transport.Subscriber(transport.SubscriberConfig{Group: groupName})
	e.must(err)
	if err := before.Close(); err != nil {
		e.failf("close before subscribing: %w", err)
	}
	if _, err := before.Subscribe(e.ctx, e.topic); !errors.Is(err, transport.ErrClosed) {
		e.failf("subscribe after close gave %v, want ErrClosed", err)
	}
	m := e.join(4)
	e.publish(ids("a1")...)
	held := m.next("a1")
	errs := make(chan error, 8)
	for range 8 {
		go func() { errs <- m.Close() }()
	}
	for range 8 {
		if err := <-errs; err != nil {
			e.failf("concurrent close: %w", err)
		}
	}
	e.within(held.Context().Done(), "the end of the context of a message in flight at close")
	if _, open := <-m.messages; open {
		e.failf("the channel is open after close")
	}
	e.must(e.transport.Close())
	if err := e.transport.Publisher().Publish(e.topic, newMessage("a", "a2")); !errors.Is(err, transport.ErrClosed) {
		e.failf("publish after close gave %v, want ErrClosed", err)
	}
}

func endsWithContext(e *env) {
	type key struct{}
	ctx, cancel := context.WithCancel(context.WithValue(e.ctx, key{}, "value"))
	defer cancel()
	m := e.subscribe(ctx, e.transport, e.topic, groupName, 0)
	e.publish(ids("a1")...)
	if m.next("a1").Context().Value(key{}) != "value" {
		e.failf("the message's context lacks the values of Subscribe's")
	}
	cancel()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for range m.messages { // until it is closed
		}
	}()
	e.within(ended, "the end of a subscription whose context ended")
	e.join(1).ack("a1")
}

func restarted(e *env) {
	m := e.join(4)
	e.publish(ids("a1")...)
	m.ack("a1")
	e.publish(ids("a2")...)
	e.must(e.Restart(e.ctx))
	e.publish(ids("a3")...)
	seen := make(map[string]bool)
	for !seen["a2"] || !seen["a3"] {
		msg, err := m.receive("")
		if err != nil {
			e.failf("lost over a restart: %w", err)
		}
		if msg.UUID == "a3" && !seen["a2"] {
			e.failf("reordered over a restart: a3 before a2")
		}
		seen[msg.UUID] = true
		msg.Ack()
	}
}
