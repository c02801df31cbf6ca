// Package delivery helps you write a transport. Its [Engine] implements the parts of
// [transport.Subscriber] that are the same on every broker: workers, message contexts, draining and
// closing. You provide a [Source] that fetches messages and a [Claim] that settles one. See package
// transport/nats for a complete transport.
package delivery

import (
	"cmp"
	"context"
	"log/slog"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/transport"
	core "github.com/seambus/seambus/transport/internal/delivery"
	"github.com/seambus/seambus/transport/internal/incident"
)

// Open connects a new subscription to its broker. It must return when ctx is canceled, must not
// retain ctx, and must leave nothing running if it fails.
type Open func(ctx context.Context, sub *Subscription) (Source, error)

// Engine manages the subscribers and incidents of one transport. It is safe for concurrent use.
type Engine struct {
	open        Open
	subscribers *core.Subscribers
	board       *incident.Board
}

// New returns an engine whose errors are prefixed with name. It logs incidents and Flush failures
// to log, which may be nil.
func New(name string, open Open, log *slog.Logger) *Engine {
	return &Engine{open: open, subscribers: core.NewSubscribers(name, log), board: incident.NewBoard(cmp.Or(log, slog.New(slog.DiscardHandler)))}
}

// Subscriber implements [transport.Transport.Subscriber].
func (e *Engine) Subscriber(cfg transport.SubscriberConfig) (transport.Subscriber, error) {
	member, err := e.subscribers.New(cfg, func(ctx context.Context, sub *core.Subscription) (core.Source, error) {
		sub.AbandonSlowLeave()
		return e.open(ctx, &Subscription{Topic: sub.Topic(), Group: sub.Group(), Concurrency: sub.Workers(), core: sub})
	})
	if err != nil {
		return nil, err
	}
	return subscriber{member}, nil
}

// Close closes all subscribers. After that, Subscriber returns [transport.ErrClosed].
func (e *Engine) Close() { e.subscribers.Close() }

// Try records the start of a broker call, so that calls that keep failing or hang for 30 seconds
// are reported as a [transport.Stall]. what is a verb, such as "publish". Call done exactly once
// with the result.
func (e *Engine) Try(topic, group, what string) (done func(error)) {
	return e.board.Try(topic, group, what)
}

// Lost reports a [transport.Loss]. err should describe which messages are lost and how to recover
// them.
func (e *Engine) Lost(topic, group string, err error) { e.board.Lost(topic, group, err) }

// Incidents implements [transport.Reporter].
func (e *Engine) Incidents() []transport.Incident { return e.board.Incidents() }

// Crash stops a member as if its process had been killed, for use in the conformance suite. It
// reports whether s belongs to an [Engine].
func Crash(s transport.Subscriber) bool {
	own, ok := s.(subscriber)
	if ok {
		own.member.Crash()
	}
	return ok
}

type subscriber struct{ member *core.Subscriber }

func (s subscriber) Subscribe(ctx context.Context, topic string) (<-chan *message.Message, error) {
	return s.member.Subscribe(ctx, topic)
}

func (s subscriber) Drain(ctx context.Context) error { return s.member.Drain(ctx) }

func (s subscriber) Close() error {
	s.member.Close()
	return nil
}
