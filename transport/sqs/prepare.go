package sqs

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/seambus/seambus/internal/flow/together"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/reach"
)

var _ transport.Preparer = (*Transport)(nil)

// Prepare creates the queues of several groups and their policies, which can take a minute, and only
// then subscribes them to the SNS topic. SNS cannot subscribe them atomically, so a waiting producer
// also delays its events until the number of subscriptions is stable. Prepare does nothing without SNS
// or without [WithCreate]. See [transport.Preparer].
func (t *Transport) Prepare(ctx context.Context, topic string, groups []string) error {
	if !t.cfg.Create || !t.cfg.fansOut(topic) {
		return nil
	}
	for _, step := range []func(context.Context, topicGroup) (*queue, error){t.allowDelivery, t.feed} {
		for _, group := range groups {
			if _, err := t.withTopicLock(ctx, topicGroup{topic, group}, step); err != nil {
				return fmt.Errorf("sqs: prepare group %q of topic %q: %w", group, topic, reach.AWS(err))
			}
		}
	}
	return nil
}

// prepareAll calls Prepare for each topic with several subscriptions. It ignores errors, because the
// caller then checks each subscription and reports them.
func (t *Transport) prepareAll(ctx context.Context, subscriptions []transport.Subscription) {
	groups := make(map[string][]string)
	for _, sub := range subscriptions {
		groups[sub.Topic] = append(groups[sub.Topic], sub.Group)
	}
	together.Each(slices.Sorted(maps.Keys(groups)), func(topic string) bool {
		return len(groups[topic]) > 1 && t.Prepare(ctx, topic, groups[topic]) == nil
	})
}
