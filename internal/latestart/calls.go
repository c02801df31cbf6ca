package latestart

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/transport"
)

var _ interface {
	transport.Transport
	transport.Beginner
	transport.Inspector
	transport.Lagger
	transport.Locator
	transport.Namer
	transport.Peeker
	transport.Pinger
	transport.Reporter
	transport.Retainer
	transport.TopicChecker
} = (*Transport)(nil)

// as returns the open transport as an I. The error says why it is not open, or is
// [errors.ErrUnsupported].
func as[I any](t *Transport) (I, error) {
	s := t.latest.Load()
	i, ok := s.opened.(I)
	switch {
	case ok:
		return i, nil
	case s.opened != nil:
		return i, fmt.Errorf("%s: %w", s.opened.Capabilities().Name, errors.ErrUnsupported)
	}
	select {
	case <-t.ended:
		if t.Err() != nil { // otherwise it was opened just now
			return i, fmt.Errorf("%s: %w", t.sketch.Capabilities().Name, transport.ErrClosed)
		}
	default:
	}
	return i, s.err
}

// Capabilities returns what the settings promise, until the transport is open.
func (t *Transport) Capabilities() transport.Capabilities {
	if opened := t.latest.Load().opened; opened != nil {
		return opened.Capabilities()
	}
	return t.sketch.Capabilities()
}

// Locate implements [transport.Locator].
func (t *Transport) Locate(topic, group string) string { return t.sketch.Locate(topic, group) }

// Names implements [transport.Namer].
func (t *Transport) Names() (topics, groups map[string]string) { return t.sketch.Names() }

// Ping says why the transport is not open, or else asks the broker.
func (t *Transport) Ping(ctx context.Context) error {
	s := t.latest.Load()
	if p, ok := s.opened.(transport.Pinger); ok {
		return p.Ping(ctx)
	}
	return s.err
}

// Incidents implements [transport.Reporter].
func (t *Transport) Incidents() []transport.Incident {
	if r, ok := t.latest.Load().opened.(transport.Reporter); ok {
		return r.Incidents()
	}
	return nil
}

// CheckTopic accepts each topic until the transport is open.
func (t *Transport) CheckTopic(topic string) error {
	if c, ok := t.latest.Load().opened.(transport.TopicChecker); ok {
		return c.CheckTopic(topic)
	}
	return nil
}

// BeginWithNew implements [transport.Beginner].
func (t *Transport) BeginWithNew(ctx context.Context, topic, group string) (time.Time, error) {
	b, err := as[transport.Beginner](t)
	if err != nil {
		return time.Time{}, err
	}
	return b.BeginWithNew(ctx, topic, group)
}

// Inspect implements [transport.Inspector].
func (t *Transport) Inspect(ctx context.Context, topic, group string) (transport.GroupState, error) {
	i, err := as[transport.Inspector](t)
	if err != nil {
		return transport.GroupState{Lag: -1, Oldest: -1, Members: -1}, err
	}
	return i.Inspect(ctx, topic, group)
}

// Lag implements [transport.Lagger].
func (t *Transport) Lag(ctx context.Context, topic, group string) (int64, error) {
	l, err := as[transport.Lagger](t)
	if err != nil {
		return 0, err
	}
	return l.Lag(ctx, topic, group)
}

// Peek implements [transport.Peeker].
func (t *Transport) Peek(ctx context.Context, topic, group string, see func(*message.Message)) error {
	p, err := as[transport.Peeker](t)
	if err != nil {
		return err
	}
	return p.Peek(ctx, topic, group, see)
}

// Retention implements [transport.Retainer].
func (t *Transport) Retention(ctx context.Context, topic string) (time.Duration, error) {
	r, err := as[transport.Retainer](t)
	if err != nil {
		return 0, err
	}
	return r.Retention(ctx, topic)
}

// part is a publisher or subscriber. It is made at its first use after the transport has opened.
type part[P interface{ Close() error }] struct {
	of     *Transport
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
	opened, err := as[transport.Transport](p.of)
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
func (t *Transport) Publisher() message.Publisher {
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
func (t *Transport) Subscriber(cfg transport.SubscriberConfig) (transport.Subscriber, error) {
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
