// Package wmdriver has what the transports on Watermill's Pub/Subs share.
package wmdriver

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/safetext/errtext"
	"github.com/seambus/seambus/transport"
)

const (
	// MaxDelay is how long a nacked message may wait in the process.
	MaxDelay = 5 * time.Minute
	// longDelay is short, because a waiting message may stop its whole partition or topic.
	longDelay = 3 * time.Second
)

// Capabilities returns those of a durable Pub/Sub that keeps the order.
func Capabilities(name string, limits transport.Limits) transport.Capabilities {
	return transport.Capabilities{
		Name: name, Durable: true, MaxDelay: MaxDelay, LongDelay: longDelay, BlocksOtherKeys: new(true), PlainPubSub: new(false), Limits: limits,
	}
}

// Unmarshal returns the result of a program's unmarshaler. If that fails, Unmarshal returns the raw
// message with an invalid spec version, so that it becomes a dead letter. Watermill would read it
// again forever, and no later one.
func Unmarshal[T any](from T, own, raw func(T) (*message.Message, error)) (*message.Message, error) {
	msg, cause := own(from)
	if cause == nil && msg != nil {
		if msg.Metadata == nil {
			msg.Metadata = make(message.Metadata)
		}
		return msg, nil
	}
	msg, err := raw(from)
	if err == nil {
		msg.Metadata[event.MetaSpecVersion] = "unreadable: " + errtext.Clean(cmp.Or(cause, errors.New("no message")))
	}
	return msg, err
}

// State returns the state of a group of which only the lag is known.
func State(lag int64, err error) (transport.GroupState, error) {
	state := transport.GroupState{Lag: lag, Members: -1}
	if lag > 0 {
		state.Oldest = -1
	}
	return state, err
}

// ErrMissing is the error for a topic, queue or table that the setting create would add.
var ErrMissing = errors.New("does not exist: create it with `seambus create`, or set create")

// Examine calls find for each topic of needs. If create is true, [ErrMissing] is not a problem, and
// needs.Missing gets what describe returns. warnings judges the settings of an existing topic; it may
// be nil.
func Examine(ctx context.Context, needs transport.Needs, create bool, describe func(topic string) string,
	find func(ctx context.Context, topic string) error, warnings func(ctx context.Context, topic string) []string,
) error {
	var errs []error
	for _, topic := range needs.Topics() {
		switch err := find(ctx, topic); {
		case create && errors.Is(err, ErrMissing):
			if needs.Missing != nil {
				needs.Missing(describe(topic))
			}
		case err != nil:
			errs = append(errs, err)
		case warnings != nil && needs.Warn != nil:
			for _, text := range warnings(ctx, topic) {
				needs.Warn(text)
			}
		}
	}
	if needs.Warn != nil {
		needs.Warn("permissions and size limits on the broker are unknown: this transport does not check them")
	}
	return errors.Join(errs...)
}

// Create calls create for each topic of needs for which find returns [ErrMissing]. describe returns
// what the topic is on the broker.
func Create(ctx context.Context, needs transport.Needs, describe func(topic string) string, find, create func(ctx context.Context, topic string) error) error {
	var errs []error
	for _, topic := range needs.Topics() {
		err := find(ctx, topic)
		if errors.Is(err, ErrMissing) {
			if err = create(ctx, topic); err == nil {
				needs.Changed("created " + describe(topic))
			}
		}
		if err == nil {
			needs.Found(describe(topic) + " exists")
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}
