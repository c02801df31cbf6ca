package broker

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/transport"
)

// part is a publisher or subscriber. It is made at its first use after the transport has opened.
type part[P interface{ Close() error }] struct {
	of     *Late
	create func(transport.Transport) (P, error)

	mu     sync.Mutex
	made   *P
	closed bool
}

func (p *part[P]) get() (none P, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.made != nil:
		return *p.made, nil
	case p.closed:
		return none, transport.ErrClosed
	}
	opened, err := p.of.open()
	if err != nil {
		return none, err
	}
	made, err := p.create(opened)
	if err == nil {
		p.made = &made
	}
	return made, err
}

// end returns the real part, or nil. None is made afterwards.
func (p *part[P]) end() *P {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closed = true
	return p.made
}

func (p *part[P]) Close() error {
	if made := p.end(); made != nil {
		return (*made).Close()
	}
	return nil
}

type publisher struct{ part[message.Publisher] }

// Publisher returns a publisher that fails with [transport.ErrUnavailable] until t is open.
func (t *Late) Publisher() message.Publisher {
	create := func(opened transport.Transport) (message.Publisher, error) { return opened.Publisher(), nil }
	return &publisher{part[message.Publisher]{of: t, create: create}}
}

func (p *publisher) Publish(topic string, msgs ...*message.Message) error {
	to, err := p.get()
	switch {
	case err == nil:
		return to.Publish(topic, msgs...)
	case errors.Is(err, transport.ErrUnreachable), errors.Is(err, transport.ErrClosed):
		return err
	}
	// The refusal is not wrapped, because a relay gives a message up if it finds ErrRefused.
	return fmt.Errorf("%w: %s", transport.ErrUnavailable, err.Error())
}

type subscriber struct{ part[transport.Subscriber] }

// Subscriber returns a subscriber whose Subscribe fails until t is open.
func (t *Late) Subscriber(cfg transport.SubscriberConfig) (transport.Subscriber, error) {
	if _, err := cfg.Complete(); err != nil {
		return nil, fmt.Errorf("%s: subscriber: %w", t.Capabilities().Name, err)
	}
	create := func(opened transport.Transport) (transport.Subscriber, error) { return opened.Subscriber(cfg) }
	return &subscriber{part[transport.Subscriber]{of: t, create: create}}, nil
}

func (s *subscriber) Subscribe(ctx context.Context, topic string) (<-chan *message.Message, error) {
	from, err := s.get()
	if err != nil {
		return nil, err
	}
	return from.Subscribe(ctx, topic)
}

func (s *subscriber) Drain(ctx context.Context) error {
	if made := s.end(); made != nil {
		return (*made).Drain(ctx)
	}
	return nil
}
