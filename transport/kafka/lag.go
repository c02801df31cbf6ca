package kafka

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/seambus/seambus/transport"
)

var _ transport.Lagger = (*Transport)(nil)

// Lag returns the number of offsets between the group's commits and the end of the topic, over all
// partitions; see [transport.Lagger]. The marker that ends a producer's transaction counts as one
// offset until the group has passed it.
func (t *Transport) Lag(ctx context.Context, topic, group string) (int64, error) {
	n, _, err := t.lag(ctx, t.cfg.names().Topic(topic), t.cfg.names().Group(group))
	if errors.Is(err, kerr.GroupAuthorizationFailed) || errors.Is(err, kerr.TopicAuthorizationFailed) {
		err = fmt.Errorf("%w: %w", errors.ErrUnsupported, err)
	}
	if err != nil {
		return 0, fmt.Errorf("kafka: lag of group %q on topic %q: %w", group, topic, classify(err))
	}
	return n, nil
}

// lag also returns the next offset of each partition in which the group is behind.
func (t *Transport) lag(ctx context.Context, topic, group string) (int64, map[int32]kgo.Offset, error) {
	admin := kadm.NewClient(t.client)
	committed, err := t.committed(ctx, topic, group)
	if err != nil {
		return 0, nil, err
	}
	starts, err := listed(admin.ListStartOffsets(ctx, topic))
	if err != nil {
		return 0, nil, err
	}
	ends, err := listed(admin.ListCommittedOffsets(ctx, topic)) // read last, so that no commit is higher
	if err != nil {
		return 0, nil, err
	}
	lag, next := int64(0), make(map[int32]kgo.Offset)
	for number, end := range ends[topic] {
		from := starts[topic][number].Offset // for groups without a commit, and for those whose next records were deleted
		if c, ok := committed[number]; ok {
			from = max(from, c.At)
		}
		if end.Offset > from {
			lag += end.Offset - from
			next[number] = kgo.NewOffset().At(from)
		}
	}
	return lag, next, nil
}

// committed returns a group's commits for one topic. Errors of the group's other topics do not count.
func (t *Transport) committed(ctx context.Context, topic, group string) (map[int32]kadm.OffsetResponse, error) {
	all, err := kadm.NewClient(t.client).FetchOffsets(ctx, group)
	if err != nil && !errors.Is(err, kerr.GroupIDNotFound) { // such a group has committed nothing
		return nil, err
	}
	return all[topic], kadm.OffsetResponses{topic: all[topic]}.Error()
}

// listed returns an error if any partition has one. A sum without that partition would be too
// small.
func listed(offsets kadm.ListedOffsets, err error) (kadm.ListedOffsets, error) {
	if err != nil {
		return nil, err
	}
	return offsets, offsets.Error()
}
