package pubsub

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/flow/perkey"
	"github.com/seambus/seambus/transport"
)

const (
	// These limit the running calls for one topic, including those whose caller has given up. A
	// call of an atomic publisher usually occupies a connection to a database.
	singleCalls = 64
	atomicCalls = 4
	// These limit one call of an atomic publisher.
	batchMessages = 1000
	batchBytes    = 4 << 20
)

type publisher struct {
	t       *Transport
	running sync.WaitGroup

	mu     sync.Mutex
	slots  map[string]chan struct{} // by topic; each running call has put a token there
	closed bool
}

func newPublisher(t *Transport) *publisher {
	return &publisher{t: t, slots: make(map[string]chan struct{})}
}

func (p *publisher) Publish(topic string, msgs ...*message.Message) error {
	if p.fitOneCall(topic, msgs) {
		err := p.call(topic, msgs...)
		if err == nil {
			return nil
		}
		if !transport.Permanent(err) { // otherwise single calls find the message that is refused
			return perkey.Publish(topic, msgs, func(*message.Message) error { return err })
		}
	}
	return perkey.Publish(topic, msgs, func(msg *message.Message) error {
		if err := p.check(topic, msg); err != nil {
			return err
		}
		return p.call(topic, msg)
	})
}

func (p *publisher) fitOneCall(topic string, msgs []*message.Message) bool {
	if !p.t.cfg.Atomic || len(msgs) < 2 || len(msgs) > batchMessages {
		return false
	}
	size := 0
	for _, msg := range msgs {
		if p.check(topic, msg) != nil {
			return false
		}
		size += p.t.cfg.Limits.Bytes(msg)
	}
	return size <= batchBytes
}

func (p *publisher) check(topic string, msg *message.Message) error {
	return cmp.Or(msg.Context().Err(), p.t.cfg.Limits.Check(msg), p.t.unsettled.check(topic, msg))
}

// call makes one call of the Pub/Sub. Most publishers ignore contexts, so it runs in a goroutine,
// with copies of the messages.
func (p *publisher) call(topic string, msgs ...*message.Message) error {
	ctx := msgs[0].Context()
	release, err := p.reserve(ctx, topic)
	if err != nil {
		return err
	}
	copies := make([]*message.Message, len(msgs))
	for i, msg := range msgs {
		copies[i] = clone(msg)
		copies[i].SetContext(msg.Context())
	}
	result := make(chan error, 1)
	go func() {
		defer release()
		done := p.t.unsettled.expect(topic, copies)
		err := p.t.filter.call("publisher", func() error { return p.t.cfg.Publisher.Publish(p.t.cfg.Topic(topic), copies...) })
		done(err)
		result <- err
	}()
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (p *publisher) reserve(ctx context.Context, topic string) (release func(), err error) {
	p.mu.Lock()
	if p.closed {
		p.mu.Unlock()
		return nil, transport.ErrClosed
	}
	slots := p.slots[topic]
	if slots == nil {
		n := singleCalls
		if p.t.cfg.Atomic {
			n = atomicCalls
		}
		slots = make(chan struct{}, n)
		p.slots[topic] = slots
	}
	p.running.Add(1)
	p.mu.Unlock()
	select {
	case slots <- struct{}{}:
		return func() { <-slots; p.running.Done() }, nil
	case <-ctx.Done():
		p.running.Done()
		return nil, ctx.Err()
	}
}

// Close does nothing. The transport closes the Pub/Sub's publisher.
func (*publisher) Close() error { return nil }

// shut closes the Pub/Sub's publisher after its last call. Some panic if they are closed earlier.
func (p *publisher) shut() error {
	p.mu.Lock()
	p.closed = true
	p.mu.Unlock()
	result := make(chan error, 1)
	go func() {
		p.running.Wait()
		result <- p.t.filter.call("publisher", p.t.cfg.Publisher.Close)
	}()
	select {
	case err := <-result:
		return err
	case <-time.After(closeWithin):
		return errHangs
	}
}
