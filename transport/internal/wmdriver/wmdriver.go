// Package wmdriver has what the transports on Watermill's Pub/Subs share.
package wmdriver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/errtext"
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
	return transport.Capabilities{Name: name, Durable: true, MaxDelay: MaxDelay, LongDelay: longDelay, Limits: limits}
}

// CheckNames checks the setting key, which maps names of the program to those on the broker.
func CheckNames(key string, names map[string]string, valid *regexp.Regexp) error {
	var errs []error
	owners := make(map[string]string)
	for _, own := range slices.Sorted(maps.Keys(names)) {
		name := names[own]
		errs = append(errs, CheckName(key+"."+own, name, valid))
		if other, taken := owners[name]; taken {
			errs = append(errs, &transport.SettingError{
				Key: key + "." + own, Problem: fmt.Sprintf("%.80q is also the name of %.80q", name, other), Remedy: "give each its own name",
			})
		}
		owners[name] = own
	}
	return errors.Join(errs...)
}

// Names returns the result of [transport.Namer] for topics that are listed in names, or else follow
// pattern. It has no groups, because their names do not depend on the topic.
func Names(names map[string]string, pattern string) (topics, groups map[string]string) {
	topics = map[string]string{"*": pattern}
	maps.Copy(topics, names)
	return topics, nil
}

// CheckName checks the value of the setting key.
func CheckName(key, name string, valid *regexp.Regexp) error {
	if valid.MatchString(name) {
		return nil
	}
	return &transport.SettingError{Key: key, Problem: fmt.Sprintf("%.80q is not a valid name", name), Remedy: "it must match " + valid.String()}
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
var ErrMissing = errors.New("does not exist: create it, or set create")

// Examine calls find for each topic of needs. If create is true, [ErrMissing] is not a problem.
func Examine(ctx context.Context, needs transport.Needs, create bool, find func(ctx context.Context, topic string) error) error {
	topics := slices.Concat(needs.Publishes, needs.DeadLetters)
	for _, sub := range needs.Subscriptions {
		topics = append(topics, sub.Topic)
	}
	slices.Sort(topics)
	var errs []error
	for _, topic := range slices.Compact(topics) {
		if err := find(ctx, topic); !create || !errors.Is(err, ErrMissing) {
			errs = append(errs, err)
		}
	}
	if needs.Warn != nil {
		needs.Warn("rights and size limits on the broker are unknown: this transport checks only that the topics exist")
	}
	return errors.Join(errs...)
}
