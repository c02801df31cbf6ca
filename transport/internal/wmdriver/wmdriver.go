// Package wmdriver has what the transports on Watermill's Pub/Subs share.
package wmdriver

import (
	"cmp"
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
		Name: name, Durable: true, MaxDelay: MaxDelay, LongDelay: longDelay, BlocksOtherKeys: true, Limits: limits,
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
