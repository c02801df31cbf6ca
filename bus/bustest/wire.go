package bustest

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/claimcheck"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/payload"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
)

// wire is the memory transport with the kit's journal and faults.
type wire struct {
	*memory.Transport
	kit *Kit

	limits map[string]transport.Limits // of the config file's transports, by topic; "" is the default
	topic  string                      // see ForTopic
}

var _ transport.Transport = (*wire)(nil)

// ForTopic returns w with the capabilities of one topic.
func (w *wire) ForTopic(topic string) transport.Transport {
	if _, routed := w.limits[topic]; !routed || topic == "" {
		return w
	}
	return &wire{Transport: w.Transport, kit: w.kit, limits: w.limits, topic: topic}
}

// Capabilities includes the limits from the config file, unless the test has set its own.
func (w *wire) Capabilities() transport.Capabilities {
	caps := w.Transport.Capabilities()
	if limits, known := w.limits[w.topic]; known && caps.Limits.MessageBytes == 0 {
		caps.Limits = limits
	}
	return caps
}

// withPayload returns msg with the payload that the kit's store contains for it, or else msg itself.
func (k *Kit) withPayload(msg *message.Message) *message.Message {
	if !claimcheck.IsReference(msg) {
		return msg
	}
	client, _ := claimcheck.New(payload.Store{Bucket: &k.payloads}) // the bucket is not nil
	whole := msg.Copy()
	_ = client.Load(context.Background(), whole) // the test may use a store of its own
	return whole
}

// Publisher returns the memory transport's publisher with injected faults.
func (w *wire) Publisher() message.Publisher { return &publisher{w.Transport.Publisher(), w.kit} }

// Subscriber returns a member whose deliveries the journal records.
func (w *wire) Subscriber(cfg transport.SubscriberConfig) (transport.Subscriber, error) {
	s, err := w.brokerOf(cfg.Group).Subscriber(cfg)
	if err != nil {
		return nil, err
	}
	return &subscriber{Subscriber: s, kit: w.kit, group: cfg.Group, done: make(chan struct{}), draining: make(chan struct{})}, nil
}

// BeginWithNew implements [transport.Beginner].
func (w *wire) BeginWithNew(ctx context.Context, topic, group string) (time.Time, error) {
	return w.brokerOf(group).BeginWithNew(ctx, topic, group)
}

// Prepare implements [transport.Preparer]. Under [EveryOrder], each group has a broker of its own.
func (w *wire) Prepare(ctx context.Context, topic string, groups []string) error {
	if w.kit.order == nil {
		return w.Transport.Prepare(ctx, topic, groups)
	}
	for _, group := range groups {
		if err := w.brokerOf(group).Prepare(ctx, topic, []string{group}); err != nil {
			return err
		}
	}
	return nil
}

// brokerOf returns the broker from which a group receives.
func (w *wire) brokerOf(group string) *memory.Transport {
	if w.kit.order != nil {
		return w.kit.order.brokerOf(group)
	}
	return w.Transport
}

type publisher struct {
	message.Publisher
	kit *Kit
}

// Publish sends the messages that no fault stops. Each duplicate follows its original directly, so
// the key keeps its order.
func (p *publisher) Publish(topic string, msgs ...*message.Message) error {
	defer p.kit.moved()
	var failures []transport.Failure
	var send []*message.Message
	index := make(map[int]int) // of those sent, in msgs
	failed := make(map[string]bool)
	for i, msg := range msgs {
		key := transport.Key(msg)
		err := transport.ErrSkipped
		if key == "" || !failed[key] {
			err = p.kit.faults.next(&p.kit.faults.publish)
		}
		if err != nil {
			failed[key] = true
			failures = append(failures, transport.Failure{Index: i, ID: msg.UUID, Err: err})
			continue
		}
		index[len(send)] = i
		send = append(send, msg)
		if p.kit.faults.duplicates() {
			send = append(send, msg.Copy())
		}
	}
	if len(send) > 0 {
		refused := transport.Failed(p.Publisher.Publish(topic, send...), len(send))
		for j, msg := range send {
			if refused[j] == nil {
				p.kit.order.published(topic, msg)
			}
			i, original := index[j]
			switch err := refused[j]; {
			case err == nil && original:
				p.kit.seen.published(topic, p.kit.withPayload(msg))
			case original:
				failures = append(failures, transport.Failure{Index: i, ID: msg.UUID, Err: err})
			}
		}
	}
	if failures == nil {
		return nil
	}
	slices.SortFunc(failures, func(a, b transport.Failure) int { return a.Index - b.Index })
	return &transport.PublishError{Topic: topic, Failures: failures}
}

// subscriber is a member whose messages pass through the kit.
type subscriber struct {
	transport.Subscriber
	kit   *Kit
	group string
	done  chan struct{}
	once  sync.Once
	pumps sync.WaitGroup

	draining  chan struct{} // closed by Drain
	drainOnce sync.Once

	topic  string
	replay consume.Replay // nil without an inbox
}

func (s *subscriber) Subscribe(ctx context.Context, topic string) (<-chan *message.Message, error) {
	in, err := s.Subscriber.Subscribe(ctx, topic)
	if err != nil {
		return nil, err
	}
	if l := lifeOf(ctx); l != nil {
		if m, ok := s.Subscriber.(*memory.Subscriber); ok {
			l.join(func() { m.Crash() })
		}
		if s.replay != nil {
			l.join(s.replay.Crash)
		}
	}
	s.kit.seen.subscribed(topic, s.group)
	out := make(chan *message.Message)
	s.pumps.Go(func() {
		defer close(out)
		for msg := range in {
			s.pass(msg, out)
		}
	})
	return out, nil
}

// pass delivers a message, or nacks it with a delay if a test delays it.
func (s *subscriber) pass(msg *message.Message, out chan<- *message.Message) {
	d, ok := transport.FromContext(msg.Context())
	if !ok {
		return
	}
	at := place{d.Topic, d.Group, d.Key, msg.UUID}
	if delay := s.kit.faults.delays(at); delay > 0 {
		d.SetDelay(delay)
		msg.Nack()
		return
	}
	s.kit.seen.delivered(at, msg, s.kit.moved)
	select {
	case out <- msg:
		return
	case <-s.done: // closing the member returns the message to the transport
		return
	case <-s.draining:
	}
	// The transport takes the message for delivered, so Drain would wait forever if it has no reader.
	select {
	case out <- msg:
	case <-s.done:
	case <-time.After(time.Second):
		msg.Nack()
	}
}

// Drain also returns a message to the transport that is not read from its channel.
func (s *subscriber) Drain(ctx context.Context) error {
	s.drainOnce.Do(func() { close(s.draining) })
	return s.Subscriber.Drain(ctx)
}

// Close returns messages in flight to the transport and closes the channels.
func (s *subscriber) Close() error {
	s.once.Do(func() { close(s.done) })
	err := s.Subscriber.Close()
	s.pumps.Wait()
	return err
}
