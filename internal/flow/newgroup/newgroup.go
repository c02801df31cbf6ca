// Package newgroup decides whether a consumer group needs begin_with at its first start. A new or
// renamed group would otherwise handle the topic's whole history, and for example send old emails
// again. Startup and `seambus check` share this rule.
package newgroup

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/transport"
)

// MaxAge is the age up to which a waiting event is assumed to belong to the deployment that adds
// the group, for example because the producer started first.
const MaxAge = time.Hour

// Backlog describes the events that are waiting for a group.
type Backlog struct {
	transport.Subscription
	Lag    int64
	Oldest time.Duration
}

// Applies reports whether a new group on this broker receives events from before its creation. A
// queue contains only the events since it was created for its group.
func Applies(t broker.Transport) bool { return KeepsLog(t.Capabilities().Name) }

// KeepsLog is [Applies] for the name of a transport.
func KeepsLog(name string) bool {
	switch name {
	case "sql", "kafka", "watermill-kafka", "nats":
		return true
	}
	return false
}

// Inspect returns the backlog of a group on the brokers to which the rule applies. After an error
// the result contains what the other broker has reported.
func Inspect(ctx context.Context, t broker.Transport, topic, group string) (Backlog, error) {
	b := Backlog{Subscription: transport.Subscription{Topic: topic, Group: group}}
	var errs []error
	for _, one := range t.Each(topic) {
		if !Applies(one) || !one.Can(broker.Inspect) {
			continue
		}
		switch state, err := one.Inspect(ctx, topic, group); {
		case err != nil:
			errs = append(errs, err)
		case state.Lag > 0 && state.Oldest < 0:
			errs = append(errs, fmt.Errorf("the age of %d waiting events cannot be read", state.Lag))
		case state.Oldest > b.Oldest:
			b.Lag, b.Oldest = state.Lag, state.Oldest
		}
	}
	return b, errors.Join(errs...)
}

// TooOld reports whether the group needs begin_with.
func (b Backlog) TooOld() bool { return b.Oldest > MaxAge }

func (b Backlog) String() string {
	return fmt.Sprintf("the group is new, and would handle earlier events (%d waiting, the oldest for %v)", b.Lag, b.Oldest.Round(time.Minute))
}

// Err returns an error if the group needs begin_with.
func (b Backlog) Err() error {
	if !b.TooOld() {
		return nil
	}
	return fmt.Errorf("%v: %s", b, Remedy(b.Topic, b.Group))
}

// Remedy tells the user how to start the group.
func Remedy(topic, group string) string {
	return fmt.Sprintf("under subscriptions, set `%s/%s: {begin_with: new}` to skip earlier events, or `{begin_with: oldest}` to handle them "+
		"(bus.WithBeginning in code); if the group was renamed, run `seambus inbox rename` instead; see docs/operations/groups.md", topic, group)
}
