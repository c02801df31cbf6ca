package sqs_test

import (
	"errors"
	"sync"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/testkit/fakeaws"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqs"
)

// straight runs the conformance suite without SNS, where a topic has one queue and so one group.
// For each further group of the suite it opens another transport.
type straight struct {
	*sqs.Transport
	client sqs.Client
	opts   []sqs.Option

	mu     sync.Mutex
	others map[string]*sqs.Transport // by group
}

// withoutList cannot list queues, so a transport does not see those of the other groups.
type withoutList struct{ sqs.Client }

func newStraight(client sqs.Client, opts ...sqs.Option) (*straight, error) {
	client = withoutList{client}
	t, err := sqs.New(client, append(opts, sqs.WithSoleGroup("conformance"))...)
	return &straight{Transport: t, client: client, opts: opts, others: make(map[string]*sqs.Transport)}, err
}

func (s *straight) Subscriber(cfg transport.SubscriberConfig) (transport.Subscriber, error) {
	if cfg.Group == "conformance" {
		return s.Transport.Subscriber(cfg)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	other, err := sqs.New(s.client, append(s.opts, sqs.WithSoleGroup(cfg.Group))...)
	if err != nil {
		return nil, err
	}
	s.others[cfg.Group] = other
	return other.Subscriber(cfg)
}

// Capabilities says that any number of groups is possible, since straight has a transport for each.
func (s *straight) Capabilities() transport.Capabilities {
	caps := s.Transport.Capabilities()
	caps.Groups = 0
	return caps
}

func (s *straight) Publisher() message.Publisher { return everywhere{s} }

func (s *straight) Close() error {
	err := s.Transport.Close()
	for _, o := range s.others {
		err = errors.Join(err, o.Close())
	}
	return err
}

type everywhere struct{ *straight }

func (e everywhere) Publish(topic string, msgs ...*message.Message) error {
	e.mu.Lock()
	others := e.others
	e.mu.Unlock()
	for _, o := range others {
		if err := o.Publisher().Publish(topic, msgs...); err != nil {
			return err
		}
	}
	return e.Transport.Publisher().Publish(topic, msgs...)
}

func base(t transport.Transport) *sqs.Transport {
	if s, ok := t.(*straight); ok {
		return s.Transport
	}
	return t.(*sqs.Transport)
}

func broker(t transport.Transport) *fakeaws.Broker {
	client := sqs.ClientOf(base(t))
	if u, ok := client.(withoutList); ok {
		client = u.Client
	}
	return client.(*fakeaws.Broker)
}
