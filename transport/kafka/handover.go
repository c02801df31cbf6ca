package kafka

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/seambus/seambus/internal/flow/handover"
)

var _ handover.Copier = (*kafkaTransport)(nil)

// HasPosition reports whether the group has committed an offset for the topic; see [handover.Copier].
func (t *kafkaTransport) HasPosition(ctx context.Context, topic, group string) (bool, error) {
	var c *commits
	err := persist(ctx, 0, func() (err error) {
		c, err = t.commits(ctx, t.cfg.names().Topic(topic), t.cfg.names().Group(group))
		return err
	})
	switch {
	case isUnknownTopic(err):
		return false, nil
	case err != nil:
		return false, fmt.Errorf("kafka: read the offsets of group %q of topic %q: %w", group, topic, classify(err))
	}
	return len(c.at) > 0, nil
}

// CopyPosition commits the offsets of one group for another; see [handover.Copier].
func (t *kafkaTransport) CopyPosition(ctx context.Context, topic, from, to string) error {
	names := t.cfg.names()
	err := persist(ctx, 0, func() error { return t.copyOffsets(ctx, names.Topic(topic), names.Group(from), names.Group(to)) })
	if errors.Is(err, kerr.UnknownMemberID) { // Kafka refuses a commit from outside a group that has members
		err = fmt.Errorf("the group has members: %w", err)
	}
	if err != nil {
		return fmt.Errorf("kafka: commit the offsets of topic %q for group %q: %w", topic, to, err)
	}
	return nil
}

func (t *kafkaTransport) copyOffsets(ctx context.Context, topic, from, to string) error {
	info, err := t.topics.get(ctx, topic)
	if err != nil {
		return err
	}
	starts, err := listed(kadm.NewClient(t.client).ListStartOffsets(ctx, topic))
	if err != nil {
		return err
	}
	committed, err := t.committed(ctx, topic, from)
	if err != nil {
		return err
	}
	offsets := kmsg.NewOffsetCommitRequestTopic()
	offsets.Topic, offsets.TopicID = topic, info.id
	var found bool
	for number, start := range starts[topic] {
		p := kmsg.NewOffsetCommitRequestTopicPartition()
		p.Partition, p.Offset = number, start.Offset // where a group without a commit begins
		if o, ok := committed[number]; ok && o.At >= 0 {
			_, stamp := cutStandby(o.Metadata) // the stamp shows whether the offset belongs to a deleted topic
			p.Offset, p.LeaderEpoch, p.Metadata = o.At, o.LeaderEpoch, &stamp
			found = true
		}
		offsets.Partitions = append(offsets.Partitions, p)
	}
	if !found {
		return fmt.Errorf("group %q has no committed offsets", from)
	}
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group = to
	req.Topics = append(req.Topics, offsets)
	resp, err := req.RequestWith(ctx, t.client)
	if err != nil {
		return err
	}
	if refused := dropRefused(nil, req, resp); len(refused) > 0 {
		return refused[0] // the other partitions mostly have the same cause
	}
	return nil
}
