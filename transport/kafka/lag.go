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

var _ transport.Lagger = (*kafkaTransport)(nil)

// Lag returns the number of offsets between the group's commits and the end of the topic, over all
// partitions; see [transport.Lagger]. It includes the records of another producer's open transaction,
// and all that wait behind them. Aborted records and the marker that ends a transaction count until a
// member has passed them.
func (t *kafkaTransport) Lag(ctx context.Context, topic, group string) (int64, error) {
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
func (t *kafkaTransport) lag(ctx context.Context, topic, group string) (lag int64, next map[int32]kgo.Offset, err error) {
	next, ends, err := t.uncommitted(ctx, topic, group)
	for number, from := range next {
		lag += ends[number] - from.EpochOffset().Offset
	}
	return lag, next, err
}

// uncommitted returns the range of offsets of each partition in which the group is behind.
func (t *kafkaTransport) uncommitted(ctx context.Context, topic, group string) (from map[int32]kgo.Offset, to map[int32]int64, err error) {
	admin := kadm.NewClient(t.client)
	committed, err := t.committed(ctx, topic, group)
	if err != nil {
		return nil, nil, err
	}
	starts, err := listed(admin.ListStartOffsets(ctx, topic))
	if err != nil {
		return nil, nil, err
	}
	// The end is the high watermark. The last stable offset would leave out the events that wait behind
	// another producer's open transaction. It is read last, so that no commit is higher.
	ends, err := listed(admin.ListEndOffsets(ctx, topic))
	if err != nil {
		return nil, nil, err
	}
	from, to = make(map[int32]kgo.Offset), make(map[int32]int64)
	for number, end := range ends[topic] {
		first := starts[topic][number].Offset                     // for groups without a commit, and for those whose next records were deleted
		if c, ok := committed[number]; ok && c.At <= end.Offset { // a member whose commit is beyond the end begins at the start
			first = max(first, c.At)
		}
		if first < end.Offset {
			from[number], to[number] = kgo.NewOffset().At(first), end.Offset
		}
	}
	return from, to, nil
}

// committed returns a group's commits for one topic. Errors of the group's other topics do not count.
func (t *kafkaTransport) committed(ctx context.Context, topic, group string) (map[int32]kadm.OffsetResponse, error) {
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
