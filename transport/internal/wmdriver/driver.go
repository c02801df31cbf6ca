package wmdriver

import (
	"context"
	"errors"
	"fmt"

	"github.com/seambus/seambus/transport"
)

// ErrMissing is the error for a topic, queue or table that the setting create would add.
var ErrMissing = errors.New("does not exist: create it with `seambus create`, or set create")

// Broker is an open transport. Its methods take the broker's name of a topic.
type Broker interface {
	transport.Transport
	// FindTopic returns [ErrMissing] if the topic does not exist.
	FindTopic(ctx context.Context, name string) error
	// CreateTopic creates the topic, also if the setting create is not set.
	CreateTopic(ctx context.Context, name string) error
	// TopicWarnings names the settings of an existing topic that can lose events.
	TopicWarnings(ctx context.Context, name string) []string
}

// Driver implements Open, Examine and CreateMissing for the settings of a transport.
type Driver struct {
	Scheme  string
	Connect func(context.Context, transport.Needs) (Broker, error)
	Topic   func(topic string) string // returns the broker's name
	What    string                    // format that describes a topic by that name, such as "queue %s"
	New     transport.Resource        // the kind and the settings of a topic that CreateTopic creates
	Creates bool                      // the transport creates a missing topic at its first use
}

// Open connects to the broker.
func (d Driver) Open(ctx context.Context, needs transport.Needs) (Broker, error) {
	b, err := d.Connect(ctx, needs)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", d.Scheme, err)
	}
	return b, nil
}

// Examine looks for each topic of needs, and warns of its settings; see [transport.Examiner].
func (d Driver) Examine(ctx context.Context, needs transport.Needs) error {
	b, err := d.Open(ctx, needs)
	if err != nil {
		return err
	}
	var errs []error
	for _, topic := range needs.Topics() {
		name := d.Topic(topic)
		switch err := b.FindTopic(ctx, name); {
		case d.Creates && errors.Is(err, ErrMissing):
			if needs.Missing != nil {
				needs.Missing(fmt.Sprintf(d.What, name))
			}
		case err != nil:
			errs = append(errs, err)
		case needs.Warn != nil:
			for _, text := range b.TopicWarnings(ctx, name) {
				needs.Warn(text)
			}
		}
	}
	if needs.Warn != nil {
		needs.Warn("permissions and size limits on the broker are unknown: this transport does not check them")
	}
	return errors.Join(append(errs, b.Close())...)
}

// CreateMissing creates each topic of needs that does not exist; see [transport.Creator].
func (d Driver) CreateMissing(ctx context.Context, needs transport.Needs) error {
	b, err := d.Open(ctx, needs)
	if err != nil {
		return err
	}
	var errs []error
	for _, topic := range needs.Topics() {
		name := d.Topic(topic)
		what := fmt.Sprintf(d.What, name)
		err := b.FindTopic(ctx, name)
		if errors.Is(err, ErrMissing) {
			if err = b.CreateTopic(ctx, name); err == nil {
				needs.Changed("created " + what)
			}
		}
		if err == nil {
			needs.Found(what + " exists")
		}
		errs = append(errs, err)
	}
	return errors.Join(append(errs, b.Close())...)
}

// Plan returns the topics that CreateMissing would create; see [transport.Planner].
func (d Driver) Plan(ctx context.Context, needs transport.Needs) (all []transport.Resource, _ error) {
	b, err := d.Open(ctx, needs)
	if err != nil {
		return nil, err
	}
	var errs []error
	for _, topic := range needs.Topics() {
		r := d.New
		r.Name = d.Topic(topic)
		if err := b.FindTopic(ctx, r.Name); errors.Is(err, ErrMissing) {
			all = append(all, r)
		} else {
			errs = append(errs, err)
		}
	}
	return all, errors.Join(append(errs, b.Close())...)
}
