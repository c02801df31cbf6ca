package kafka

import (
	"fmt"
	"sync/atomic"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/transport"
)

type publisher struct {
	transport *kafkaTransport
	closed    atomic.Bool
}

// Publish sends the messages in batches, if possible one per partition, and waits for all
// acknowledgements.
//
// A call with several messages has its own producer. The producer receives all messages before it
// sends the first one. If one fails, it also fails all messages that wait for the same partition.
// So no later message of a failed key is sent. Calls with only one message do not need this. They
// share a producer, whose batches contain messages of many calls.
func (p *publisher) Publish(topic string, msgs ...*message.Message) error {
	if p.closed.Load() || p.transport.isClosed() {
		return fmt.Errorf("kafka: publish %q: %w", topic, transport.ErrClosed)
	}
	c := newCall(p.transport, topic, msgs)
	done := p.transport.board.Try(topic, "", "publish")
	c.publish()
	failures := c.failures()
	done(c.trouble(failures))
	if failures != nil {
		return &transport.PublishError{Topic: topic, Failures: failures}
	}
	return nil
}

func (p *publisher) Close() error {
	p.closed.Store(true)
	return nil
}
