package kafka

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/seambus/seambus/transport"
)

// warnOfHiddenSettings warns of each existing topic whose settings the broker does not show. The
// transport works without them, but cannot compare limits.
func (t *Transport) warnOfHiddenSettings(ctx context.Context, needs transport.Needs, writes []string) {
	topics := slices.Clone(writes)
	for _, sub := range needs.Subscriptions {
		topics = append(topics, sub.Topic)
	}
	slices.Sort(topics)
	warnEach(needs, slices.Compact(topics), func(topic string) string {
		name := t.cfg.names().Topic(topic)
		if _, exists := t.topics.Load(name); !exists {
			return ""
		}
		err := persist(ctx, unknownPatience, func() error {
			configs, err := kadm.NewClient(t.client).DescribeTopicConfigs(ctx, name)
			if err == nil {
				_, err = configs.On(name, func(c *kadm.ResourceConfig) error { return c.Err })
			}
			return err
		})
		if err == nil {
			return ""
		}
		return fmt.Sprintf("size limit and retention of topic %q are unknown (%v): give this user DescribeConfigs on the topic", name, err)
	})
}
