package sqs

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/seambus/seambus/internal/flow/together"
	"github.com/seambus/seambus/transport"
)

var _ transport.Creator = (*Settings)(nil)

// CreateMissing creates the queues, SNS topics and subscriptions in needs, as well as the
// destinations of the topics in Queues and FanoutTopics, and allows SNS to deliver to the queues.
// If Alter is set, it also corrects existing resources. A missing external queue is an error. See
// [transport.Creator].
func (s *Settings) CreateMissing(ctx context.Context, needs transport.Needs) error {
	settings := *s
	settings.Create = true
	needs.Relays = false // nothing is published here, so an outbox needs no queue
	opened, err := settings.Open(ctx, needs)
	if err != nil {
		return err
	}
	t, _ := opened.(*Transport) // Open always returns this type
	var changed, warnings, found together.Texts
	t.cfg.changed, t.cfg.warn = changed.Add, warnings.Add
	t.prepareAll(ctx, needs.Subscriptions)
	errs := together.Each(needs.Subscriptions, func(sub transport.Subscription) error {
		q, err := t.subscribeTo(ctx, topicGroup{sub.Topic, sub.Group})
		if err == nil && t.cfg.fansOut(sub.Topic) {
			err = t.topics.deliverable(ctx, q, t.topics.knownARN(sub.Topic), q.attrs["Policy"])
		}
		if err == nil {
			found.Add(t.Locate(sub.Topic, sub.Group) + " exists")
		}
		return err
	})
	errs = append(errs, together.Each(s.otherTopics(needs), func(topic string) error {
		_, err := t.sender(ctx, topic)
		if err == nil {
			found.Add(t.cfg.destination(topic) + " exists")
		}
		return err
	})...)
	changed.Report(needs.Changed)
	warnings.Report(needs.Warn)
	found.Report(needs.Found)
	return errors.Join(append(errs, t.Close())...)
}

// otherTopics returns the topics of needs and of the settings that needs does not subscribe to.
func (s *Settings) otherTopics(needs transport.Needs) []string {
	needs.Publishes = slices.Concat(needs.Publishes, s.FanoutTopics, slices.Collect(maps.Keys(s.TopicARNs)))
	for name, q := range s.Queues {
		if topic, _, _ := strings.Cut(name, "/"); !Queue(q).standard() {
			needs.Publishes = append(needs.Publishes, topic)
		}
	}
	return slices.DeleteFunc(needs.Topics(), func(topic string) bool {
		return slices.ContainsFunc(needs.Subscriptions, func(sub transport.Subscription) bool { return sub.Topic == topic })
	})
}

// destination names the SNS topic or the queue that a topic is published to.
func (c *config) destination(topic string) string {
	if c.fansOut(topic) {
		return "SNS topic " + c.snsName(topic)
	}
	group, _ := c.groupOf(topic) // the caller has found the queue
	return c.locate(topic, group)
}

// reportChangef tells CreateMissing what the transport has done.
func (c *config) reportChangef(format string, args ...any) {
	if c.changed != nil {
		c.changed(fmt.Sprintf(format, args...))
	}
}
