package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/seambus/seambus/internal/flow/together"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/brokers"
)

var (
	_ transport.Creator = (*Settings)(nil)
	_ transport.Planner = (*Settings)(nil)
)

// CreateMissing creates the topics in needs and RequiredTopics, with the broker's defaults if
// Create is nil. Groups do not need to be created, because a new group starts at the earliest
// record. See [transport.Creator].
func (s *Settings) CreateMissing(ctx context.Context, needs transport.Needs) error {
	var changed, found together.Texts
	defer found.Report(needs.Found)
	defer changed.Report(needs.Changed)
	needs.Changed = changed.Add
	return s.eachTopic(ctx, needs, func(t *kafkaTransport, name string) error {
		info, err := t.topics.get(ctx, name)
		if err == nil {
			found.Add(fmt.Sprintf("topic %q exists (partitions: %d)", name, info.partitions))
		}
		return err
	})
}

// Plan returns the topics that CreateMissing would create; see [transport.Planner].
func (s *Settings) Plan(ctx context.Context, needs transport.Needs) (all []transport.Resource, _ error) {
	var mu sync.Mutex
	err := s.eachTopic(ctx, needs, func(t *kafkaTransport, name string) error {
		switch _, err := t.topics.describe(ctx, name); {
		case err == nil:
			return nil
		case !errors.Is(err, kerr.UnknownTopicOrPartition):
			return fmt.Errorf("topic %q: %w", name, classify(err))
		}
		c, configs := t.topics.newTopic(ctx, name)
		settings := brokers.KafkaSize(c.Partitions, c.Replication)
		for key, value := range configs {
			settings[key] = *value
		}
		mu.Lock()
		defer mu.Unlock()
		all = append(all, transport.Resource{Kind: "topic", Name: name, Settings: settings})
		return nil
	})
	return all, err
}

// eachTopic calls do for several topics at a time, with the broker's name and a transport that may create.
func (s *Settings) eachTopic(ctx context.Context, needs transport.Needs, do func(t *kafkaTransport, name string) error) error {
	settings := *s
	settings.Create = cmp.Or(s.Create, new(TopicSettings))
	settings.RequiredTopics = nil // Open would require the right to write
	opened, err := settings.Open(ctx, transport.Needs{Logger: needs.Logger, Changed: needs.Changed})
	if err != nil {
		return err
	}
	t, _ := opened.(*kafkaTransport) // Open always returns this type
	needs.Publishes = slices.Concat(needs.Publishes, s.RequiredTopics)
	errs := together.Each(needs.Topics(), func(topic string) error { return do(t, s.names().Topic(topic)) })
	return errors.Join(append(errs, t.Close())...)
}
