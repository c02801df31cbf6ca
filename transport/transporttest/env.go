package transporttest

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/transport"
)

// env has the transport and the settings of a running case. Like FailNow of a test, its methods end
// the case when something is wrong, so only the goroutine of the case may call them.
type env struct {
	*Harness
	ctx       context.Context
	transport transport.Transport
	topic     string
	opened    []transport.Transport
	members   []*member
	err       error // why the case ended
}

// failf ends the case with an error.
func (e *env) failf(format string, args ...any) { e.must(fmt.Errorf(format, args...)) }

// must ends the case if err is not nil.
func (e *env) must(err error) {
	if err != nil {
		e.err = err
		runtime.Goexit()
	}
}

func (e *env) open() transport.Transport {
	t, err := e.Open(e.ctx, e.transport)
	switch {
	case err != nil:
		e.failf("open: %w", err)
	case t == nil:
		e.failf("open: neither a transport nor an error")
	}
	e.opened = append(e.opened, t)
	return t
}

func (e *env) close() error {
	var errs []error
	for _, m := range e.members {
		errs = append(errs, m.Close())
	}
	for _, t := range e.opened {
		errs = append(errs, t.Close())
	}
	return errors.Join(errs...)
}

// member is a subscriber and its channel.
type member struct {
	transport.Subscriber
	env      *env
	messages <-chan *message.Message
}

// join subscribes to the topic of the case.
func (e *env) join(concurrency int) *member {
	return e.subscribe(e.ctx, e.transport, e.topic, groupName, concurrency)
}

func (e *env) subscribe(ctx context.Context, t transport.Transport, topic, group string, concurrency int) *member {
	sub, err := t.Subscriber(transport.SubscriberConfig{Group: group, Concurrency: concurrency})
	e.must(err)
	if sub == nil {
		e.failf("neither a subscriber nor an error")
	}
	m := &member{Subscriber: sub, env: e}
	e.members = append(e.members, m)
	m.messages, err = sub.Subscribe(ctx, topic)
	e.must(err)
	return m
}

// next returns the next message. Its UUID must be id, unless id is empty.
func (m *member) next(id string) *message.Message {
	msg, err := m.receive(id)
	m.env.must(err)
	return msg
}

// receive is next for callers that add something to the error.
func (m *member) receive(id string) (*message.Message, error) {
	select {
	case msg, open := <-m.messages:
		switch {
		case !open:
			return nil, fmt.Errorf("the channel was closed, want message %q", id)
		case id != "" && msg.UUID != id:
			return nil, fmt.Errorf("got message %q, want %q", msg.UUID, id)
		}
		return msg, nil
	case <-m.env.giveUp():
		return nil, fmt.Errorf("message %q did not arrive within %v", id, m.env.Patience)
	}
}

// firstOfTwo publishes a1 and a2, and receives a1.
func (m *member) firstOfTwo() *message.Message {
	if !m.env.transport.Capabilities().Unordered {
		m.env.publish(ids("a1", "a2")...)
		return m.next("a1")
	}
	m.env.publish(ids("a1")...)
	first := m.next("a1")
	m.env.publish(ids("a2")...)
	return first
}

// ack receives and acknowledges messages: in this order, if the transport promises order.
func (m *member) ack(ids ...string) {
	for left := slices.Clone(ids); len(left) > 0; {
		want := left[0]
		if len(left) > 1 && m.env.transport.Capabilities().Unordered {
			want = ""
		}
		msg := m.next(want)
		if want == "" && left[0] != "" && !slices.Contains(left, msg.UUID) {
			m.env.failf("got message %q, want one of %q", msg.UUID, left)
		}
		i := max(slices.Index(left, msg.UUID), 0)
		left = slices.Delete(left, i, i+1)
		msg.Ack()
	}
}

// silent ends the case if a message comes within a few units.
func (m *member) silent(why string) {
	select {
	case msg, open := <-m.messages:
		if open {
			m.env.failf("message %q arrived %s", msg.UUID, why)
		}
	case <-time.After(5 * m.env.Unit):
	}
}

func newMessage(key, id string) *message.Message {
	env := &event.Envelope{ID: id, Source: "transporttest", Type: "conformance.tested", PartitionKey: key, Data: []byte(id)}
	return env.Message()
}

func (e *env) publish(msgs ...*message.Message) { e.must(e.send(msgs...)) }

// send is publish for cases that need the error. Any goroutine may call it.
func (e *env) send(msgs ...*message.Message) error {
	for _, m := range msgs {
		m.SetContext(e.ctx)
	}
	return e.transport.Publisher().Publish(e.topic, msgs...)
}

// ids returns messages with these UUIDs, such as a1, a2 and b1. The letter is the key.
func ids(names ...string) []*message.Message {
	msgs := make([]*message.Message, len(names))
	for i, n := range names {
		msgs[i] = newMessage(n[:1], n)
	}
	return msgs
}

// pause waits for a few units.
func (e *env) pause() {
	select {
	case <-time.After(5 * e.Unit):
	case <-e.ctx.Done():
	}
}

// giveUp returns a channel that fires when the harness's patience is over. It guards against a hang,
// and is the only upper limit of time that a case may use.
func (e *env) giveUp() <-chan time.Time { return time.After(e.Patience) }

// rounds calls round until it returns true. It returns false only after 20 rounds and the harness's
// patience, because a member may need long to join its group.
func (e *env) rounds(round func(n int) (done bool)) bool {
	late := e.giveUp()
	for n := 0; !round(n); n++ {
		if n+1 < 20 {
			continue
		}
		select {
		case <-late:
			return false
		case <-time.After(5 * e.Unit):
		}
	}
	return true
}

// within waits for done to be closed.
func (e *env) within(done <-chan struct{}, what string) {
	select {
	case <-done:
	case <-e.giveUp():
		e.failf("%s did not happen within %v", what, e.Patience)
	}
}

func (e *env) delivery(msg *message.Message) *transport.Delivery {
	d, ok := transport.FromContext(msg.Context())
	if !ok {
		e.failf("message %q has no delivery in its context", msg.UUID)
	}
	return d
}
