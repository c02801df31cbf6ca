package pubsub

import (
	"context"
	"errors"
	"reflect"

	"github.com/ThreeDotsLabs/watermill"
	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/nilcheck"
	"github.com/seambus/seambus/internal/safetext/errtext"
	"github.com/seambus/seambus/internal/safetext/password"
	"github.com/seambus/seambus/transport/internal/reach"
)

// errorFilter gets each error of a driver's Pub/Sub before it reaches a log, a probe or a table.
type errorFilter struct {
	doubt password.Doubt
	scrub func(string) string
}

func newErrorFilter(url string) *errorFilter {
	return &errorFilter{password.InSource(url), password.Scrubber(url)}
}

// apply hides the secrets of the URL. It also marks errors of the network, so that a relay pauses
// and a start waits for the broker.
func (f *errorFilter) apply(err error) error {
	if err == nil {
		return nil
	}
	return reach.Network(f.doubt.Hide(errtext.Reworded(f.scrub(err.Error()), err)))
}

// around returns cfg with a publisher and subscribers whose errors pass f.
func (f *errorFilter) around(cfg Config) Config {
	pub, newSubscriber := cfg.Publisher, cfg.Subscriber
	both := filtered{filter: f, publisher: pub}
	both.subscriber, _ = pub.(message.Subscriber)
	cfg.Publisher = both
	if newSubscriber == nil {
		return cfg
	}
	cfg.Subscriber = func(group string, log watermill.LoggerAdapter) (message.Subscriber, error) {
		sub, err := newSubscriber(group, filteredLogger{log, f})
		switch {
		case err != nil || nilcheck.IsNil(sub):
			return nil, f.apply(err)
		case reflect.ValueOf(sub).Comparable() && sub == both.subscriber:
			return both, nil // the transport must see that it is the publisher
		}
		return filtered{filter: f, subscriber: sub}, nil
	}
	return cfg
}

// filtered is a publisher, a subscriber, or one value that is both.
type filtered struct {
	filter     *errorFilter
	publisher  message.Publisher
	subscriber message.Subscriber
}

func (f filtered) Publish(topic string, msgs ...*message.Message) error {
	return f.filter.apply(f.publisher.Publish(topic, msgs...))
}

func (f filtered) Subscribe(ctx context.Context, topic string) (<-chan *message.Message, error) {
	messages, err := f.subscriber.Subscribe(ctx, topic)
	return messages, f.filter.apply(err)
}

func (f filtered) Close() error {
	if f.publisher != nil {
		return f.filter.apply(f.publisher.Close())
	}
	return f.filter.apply(f.subscriber.Close())
}

// filteredLogger filters only errors, because [logger] drops the other levels and all fields.
type filteredLogger struct {
	watermill.LoggerAdapter
	filter *errorFilter
}

func (l filteredLogger) Error(text string, err error, _ watermill.LogFields) {
	l.LoggerAdapter.Error(l.filter.apply(errors.New(text)).Error(), l.filter.apply(err), nil)
}

func (l filteredLogger) With(watermill.LogFields) watermill.LoggerAdapter { return l }
