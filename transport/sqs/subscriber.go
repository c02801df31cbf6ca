package sqs

import (
	"context"
	"fmt"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/delivery"
)

// Subscriber is one member of a group.
type Subscriber struct {
	transport *Transport
	member    *delivery.Subscriber
}

var (
	_ transport.Subscriber         = (*Subscriber)(nil)
	_ message.SubscribeInitializer = (*Subscriber)(nil)
)

// Subscribe checks the group's queue and starts to receive. The channel is closed when ctx ends, or
// by Close of the subscriber or the transport. Subscribe returns an error if the queue does not
// exist, or belongs to another group.
func (s *Subscriber) Subscribe(ctx context.Context, topic string) (<-chan *message.Message, error) {
	return s.member.Subscribe(ctx, topic)
}

// SubscribeInitialize makes sure that the group gets all messages that are published from now on.
// It receives nothing itself. It checks or creates the queue and, behind SNS, its subscription. It
// implements message.SubscribeInitializer.
func (s *Subscriber) SubscribeInitialize(topic string) error {
	ctx, cancel := context.WithTimeout(context.Background(), 3*s.transport.cfg.timeout)
	defer cancel()
	if _, err := s.transport.subscribeTo(ctx, topicGroup{topic, s.member.Group()}); err != nil {
		return fmt.Errorf("sqs: prepare the subscription of %q as %q: %w", topic, s.member.Group(), err)
	}
	return nil
}

// Drain returns messages to the broker that no handler has. It waits until the handlers have
// finished and the acknowledged messages are deleted, or until ctx ends; see
// [transport.Subscriber]. It also waits for the answer of a running receive call, up to
// [WithLongPoll]. If it cancelled this call, messages of the answer could stay hidden for a lease.
func (s *Subscriber) Drain(ctx context.Context) error { return s.member.Drain(ctx) }

// Close cancels the contexts of messages in flight with [transport.ErrShutdown], returns these
// messages to the broker, and closes the channels. It waits a short time until the broker has been
// informed.
func (s *Subscriber) Close() error {
	s.member.Close()
	return nil
}
