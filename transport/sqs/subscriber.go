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

// Subscribe checks the group's queue and starts receiving. It returns an error if the queue does
// not exist or belongs to another group. The channel is closed when ctx is canceled, or when the
// subscriber or the transport is closed.
func (s *Subscriber) Subscribe(ctx context.Context, topic string) (<-chan *message.Message, error) {
	return s.member.Subscribe(ctx, topic)
}

// SubscribeInitialize ensures that the group receives all messages published from now on, by
// checking or creating its queue and any SNS subscription. It does not receive messages itself. It
// implements message.SubscribeInitializer.
func (s *Subscriber) SubscribeInitialize(topic string) error {
	ctx, cancel := context.WithTimeout(context.Background(), 3*s.transport.cfg.timeout)
	defer cancel()
	if _, err := s.transport.subscribeTo(ctx, topicGroup{topic, s.member.Group()}); err != nil {
		return fmt.Errorf("sqs: prepare the subscription of %q as %q: %w", topic, s.member.Group(), err)
	}
	return nil
}

// Drain returns messages that no handler has started to the broker. It then waits until the
// handlers have finished and the acknowledged messages are deleted, or until ctx is canceled; see
// [transport.Subscriber]. It also waits for a pending receive request, for up to [WithLongPoll],
// because canceling it could leave its messages invisible until their lease expires.
func (s *Subscriber) Drain(ctx context.Context) error { return s.member.Drain(ctx) }

// Close cancels in-flight messages with [transport.ErrShutdown], returns them to the broker, and
// closes the channels. It waits briefly for those requests to complete.
func (s *Subscriber) Close() error {
	s.member.Close()
	return nil
}
