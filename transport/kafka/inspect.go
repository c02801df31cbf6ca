package kafka

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/seambus/seambus/transport"
)

var _ transport.Inspector = (*Transport)(nil)

// Inspect describes a group by its commits; see [transport.Inspector]. For the age it reads the first
// unfinished record of each partition. The age is unknown if this fails, for example without the
// right to read the topic.
func (t *Transport) Inspect(ctx context.Context, topic, group string) (transport.GroupState, error) {
	lag, next, err := t.lag(ctx, t.cfg.names().Topic(topic), t.cfg.names().Group(group))
	state := transport.GroupState{Lag: lag}
	if err == nil {
		state.Members, err = t.countMembers(ctx, t.cfg.names().Topic(topic), t.cfg.names().Group(group))
	}
	if err != nil {
		return state, fmt.Errorf("kafka: inspect group %q of topic %q: %w", group, topic, classify(err))
	}
	if lag > 0 {
		state.Oldest = t.oldestAt(ctx, t.cfg.names().Topic(topic), next)
	}
	return state, nil
}

func (t *Transport) countMembers(ctx context.Context, topic, group string) (n int, err error) {
	groups, err := kadm.NewClient(t.client).DescribeGroups(ctx, group)
	if err = errors.Join(err, groups[group].Err); err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return 0, err
	}
	stable := groups[group].State == "Stable" // during a rebalance Kafka does not name the members' topics
	for _, m := range groups[group].Members {
		if joined, ok := m.Join.AsConsumer(); !stable || !ok || slices.Contains(joined.Topics, topic) {
			n++
		}
	}
	return n, nil
}

// oldestAt returns the age of the oldest of the records at these offsets, or -1.
func (t *Transport) oldestAt(ctx context.Context, topic string, next map[int32]kgo.Offset) (oldest time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	client, err := kgo.NewClient(append(t.cfg.common(), kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: maps.Clone(next)}),
		kgo.KeepControlRecords(), kgo.FetchMaxPartitionBytes(64<<10), kgo.FetchMaxWait(fetchWait), kgo.DisableFetchSessions())...)
	if err != nil {
		return -1
	}
	defer client.Close()
	for len(next) > 0 {
		fetches := client.PollFetches(ctx)
		if fetches.Err() != nil {
			return -1
		}
		for rec := range fetches.RecordsAll() {
			if _, first := next[rec.Partition]; !first {
				continue
			}
			if rec.Timestamp.Unix() <= 0 { // its producer has set no time
				return -1
			}
			oldest = max(oldest, time.Since(rec.Timestamp))
			delete(next, rec.Partition)
			client.PauseFetchPartitions(map[string][]int32{topic: {rec.Partition}})
		}
	}
	return oldest
}
