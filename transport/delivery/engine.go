// Package delivery is for authors of transports. Its [Engine] does what [transport.Subscriber]
// requires on every broker: workers, the contexts of messages, drain and close. A transport adds a
// [Source] that fetches messages, and a [Claim] that settles one. Package transport/nats is an example.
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

// Open connects a new subscription to its broker. It must return when ctx ends, and must not keep
// ctx. If it fails, it must leave nothing running.
type Open func(ctx context.Context, sub *Subscription) (Source, error)

// Engine has the subscribers and the incidents of one transport. It is safe for concurrent use.
type Engine struct {
	open        Open
	subscribers *core.Subscribers
	board       *incident.Board
}

// New returns an engine whose errors begin with name. It logs incidents and a failed Flush to log, which
// may be nil.
func New(name string, open Open, log *slog.Logger) *Engine {
	return &Engine{open: open, subscribers: core.NewSubscribers(name, log), board: incident.NewBoard(cmp.Or(log, slog.New(slog.DiscardHandler)))}
}

// Subscriber implements that method of [transport.Transport].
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

// Try notes that a call to the broker begins. what is a verb, such as "publish". The caller must call
// done once with the result. Calls that fail or hang for 30 seconds become a [transport.Stall].
func (e *Engine) Try(topic, group, what string) (done func(error)) {
	return e.board.Try(topic, group, what)
}

// Lost reports a [transport.Loss]. err says which messages are gone, and what to do.
func (e *Engine) Lost(topic, group string, err error) { e.board.Lost(topic, group, err) }

// Incidents implements [transport.Reporter].
func (e *Engine) Incidents() []transport.Incident { return e.board.Incidents() }

// Crash stops a member like a killed process, for the conformance suite. It reports whether s is a
// subscriber of an [Engine].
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
