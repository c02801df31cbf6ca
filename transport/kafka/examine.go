package kafka

import (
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

var _ transport.Examiner = (*Settings)(nil)

// Examine checks that the topics and groups in needs exist, that this user may access them, and
// that the topics accept the largest message and match the partitioner. It warns about topic
// settings that can drop events. A missing topic is not an error if the transport would create it.
// See [transport.Examiner].
func (s *Settings) Examine(ctx context.Context, needs transport.Needs) error {
	settings := *s
	settings.Create, settings.RequiredTopics = nil, nil
	opened, err := settings.Open(ctx, transport.Needs{Logger: needs.Logger})
	if err != nil {
		return err
	}
	t, _ := opened.(*kafkaTransport) // Open always returns this type
	var missing sync.Map             // names of the topics that the transport would create
	unlessCreated := func(name string, err error) error {
		if s.Create != nil && errors.Is(err, kerr.UnknownTopicOrPartition) {
			missing.Store(name, true)
			return nil
		}
		return err
	}
	var checks []func() error
	for _, sub := range needs.Subscriptions {
		name := s.names().Topic(sub.Topic)
		checks = append(checks,
			func() error { return unlessCreated(name, t.topics.check(ctx, name, rightRead)) },
			func() error { return checkGroup(ctx, t.client, s.names().Group(sub.Group)) })
	}
	writes := slices.Concat(needs.Publishes, needs.DeadLetters, s.RequiredTopics)
	slices.Sort(writes)
	writes = slices.Compact(writes)
	for _, topic := range writes {
		name := s.names().Topic(topic)
		checks = append(checks, func() error {
			if err := t.topics.check(ctx, name, rightWrite); err != nil {
				return unlessCreated(name, err)
			}
			return t.checkRoom(ctx, name)
		})
	}
	checks = append(checks, func() error {
		topics := slices.Concat(needs.Publishes, s.RequiredTopics)
		if needs.Recorded != nil {
			topics = append(topics, needs.Recorded()...)
		}
		return t.checkPartitioners(ctx, topics)
	})
	errs := make([]error, len(checks))
	var wg sync.WaitGroup
	for i, check := range checks { // in parallel, because a topic counts as missing only after some time
		wg.Go(func() { errs[i] = check() })
	}
	wg.Wait()
	needs.Publishes = writes
	t.warnOfSettings(ctx, needs)
	t.warnOfMissingCommits(ctx, needs)
	for _, topic := range needs.Topics() {
		name := s.names().Topic(topic)
		if _, absent := missing.Load(name); absent && needs.Missing != nil {
			needs.Missing(fmt.Sprintf("topic %q", name))
		}
	}
	return errors.Join(errors.Join(errs...), t.Close())
}

// warnOfSettings warns of the settings of each existing topic that can drop events, or that the broker
// does not show them.
func (t *kafkaTransport) warnOfSettings(ctx context.Context, needs transport.Needs) {
	warnEach(needs, needs.Topics(), func(topic string) []string {
		name := t.cfg.names().Topic(topic)
		info := t.topics.known(name)
		if info == nil {
			return nil
		}
		settings, err := t.topics.awaitTopicSettings(ctx, name)
		described := info.described
		described.Settings = settings
		warnings := described.Warnings()
		if err != nil {
			warnings = append(warnings, brokers.UnknownKafkaSettings(name, err))
		}
		return warnings
	})
}

// warnOfMissingCommits warns of each group whose commits, made by another program, leave out partitions.
func (t *kafkaTransport) warnOfMissingCommits(ctx context.Context, needs transport.Needs) {
	warnEach(needs, needs.Subscriptions, func(sub transport.Subscription) []string {
		topic, group := t.cfg.names().Topic(sub.Topic), t.cfg.names().Group(sub.Group)
		if t.topics.known(topic) == nil {
			return nil
		}
		partitions := t.uncommittedByOthers(ctx, topic, group)
		if partitions == nil {
			return nil
		}
		return []string{fmt.Sprintf("group %q has no commit for the partitions %v of topic %q, so by default they begin at the oldest record: %s",
			group, partitions, topic, brokers.PartialCommitsRemedy)}
	})
}

// warnEach checks several items at the same time. check returns the warnings of one item.
func warnEach[T any](needs transport.Needs, items []T, check func(T) []string) {
	if needs.Warn == nil {
		return
	}
	for _, text := range slices.Concat(together.Each(items, check)...) {
		needs.Warn(text)
	}
}

// checkRoom returns an error if the topic refuses messages that Record accepts.
func (t *kafkaTransport) checkRoom(ctx context.Context, name string) error {
	info, err := t.topics.get(ctx, name)
	if err == nil && info.maxBytes < t.cfg.MaxMessageBytes {
		err = fmt.Errorf("topic %q accepts batches of up to %d bytes, but this transport may send messages of %d: raise the topic's "+
			"max.message.bytes, or lower max_message_bytes", name, info.maxBytes, t.cfg.MaxMessageBytes)
	}
	return err
}
