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

	"github.com/seambus/seambus/internal/flow/roster"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/brokers"
)

var (
	_ transport.Finder    = (*kafkaTransport)(nil)
	_ transport.Inspector = (*kafkaTransport)(nil)
)

// FindMissing names the topic if it does not exist; see [transport.Finder].
func (t *kafkaTransport) FindMissing(ctx context.Context, topic, _ string) (string, error) {
	name := t.cfg.names().Topic(topic)
	resp, err := metadataRequest(name).RequestWith(ctx, t.client)
	if err == nil && len(resp.Topics) == 1 {
		err = kerr.ErrorForCode(resp.Topics[0].ErrorCode)
	}
	switch {
	case errors.Is(err, kerr.UnknownTopicOrPartition):
		return fmt.Sprintf("topic %q", name), nil
	case err != nil:
		return "", fmt.Errorf("kafka: find topic %q: %w", name, classify(err))
	}
	return "", nil
}

// Inspect describes a group by its commits; see [transport.Inspector]. For the age it reads the first
// unfinished record of each partition. The age is unknown if this fails, for example without the
// right to read the topic.
func (t *kafkaTransport) Inspect(ctx context.Context, topic, group string) (transport.GroupState, error) {
	lag, next, err := t.lag(ctx, t.cfg.names().Topic(topic), t.cfg.names().Group(group))
	state := transport.GroupState{Lag: lag}
	if err == nil {
		state.Members, err = t.countMembers(ctx, t.cfg.names().Topic(topic), t.cfg.names().Group(group))
	}
	if err != nil {
		return state, fmt.Errorf("kafka: inspect group %q of topic %q: %w", group, topic, classify(err))
	}
	if lag > 0 {
		state.Oldest, state.InTransaction = t.ages(ctx, t.cfg.names().Topic(topic), next)
	}
	return state, nil
}

// ages returns Oldest and InTransaction for a group whose unfinished records begin at next.
func (t *kafkaTransport) ages(ctx context.Context, topic string, next map[int32]kgo.Offset) (oldest, inTransaction time.Duration) {
	times, err := t.timesAt(ctx, topic, maps.Clone(next))
	if err != nil {
		return -1, 0
	}
	// A group reads only up to the last stable offset. If that is unknown, the records count as readable.
	stableEnds, _ := listed(kadm.NewClient(t.client).ListCommittedOffsets(ctx, topic))
	var firsts []brokers.KafkaWaiting
	for number, at := range times {
		end, known := stableEnds.Lookup(topic, number)
		firsts = append(firsts, brokers.KafkaWaiting{Since: at, InTransaction: known && next[number].EpochOffset().Offset >= end.Offset})
	}
	return brokers.KafkaAges(firsts)
}

func (t *kafkaTransport) countMembers(ctx context.Context, topic, group string) (int, error) {
	described, err := t.describeMembers(ctx, group)
	if err != nil {
		return 0, err
	}
	return t.countReaders(ctx, topic, described)
}

func (t *kafkaTransport) countReaders(ctx context.Context, topic string, described kadm.DescribedGroup) (n int, _ error) {
	for _, m := range described.Members {
		if joined, ok := m.Join.AsConsumer(); described.State != stable || !ok || slices.Contains(joined.Topics, topic) {
			n++
		}
	}
	if errors.Is(described.Err, kerr.GroupIDNotFound) {
		return t.countNewMembers(ctx, topic, described.Group)
	}
	return n, nil
}

// countNewMembers is countMembers for a group with the protocol of Kafka 4, which DescribeGroups does not find.
// One such member converts the whole group. Only that version answers GROUP_ID_NOT_FOUND.
func (t *kafkaTransport) countNewMembers(ctx context.Context, topic, group string) (n int, _ error) {
	groups, err := kadm.NewClient(t.client).DescribeConsumerGroups(ctx, group)
	err = errors.Join(err, groups[group].Err)
	if err != nil && !errors.Is(err, kerr.GroupIDNotFound) && !errors.Is(err, kerr.UnsupportedVersion) { // the protocol may be turned off
		return 0, err
	}
	for _, m := range groups[group].Members {
		if slices.Contains(m.SubscribedTopics, topic) || m.TargetAssignment[topic] != nil {
			n++
		}
	}
	return n, nil
}

// stable is the state of a group between two rebalances. Only then does Kafka name the members' topics.
const stable = "Stable"

func (t *kafkaTransport) describeMembers(ctx context.Context, group string) (kadm.DescribedGroup, error) {
	groups, err := kadm.NewClient(t.client).DescribeGroups(ctx, group)
	if err = errors.Join(err, groups[group].Err); err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return kadm.DescribedGroup{}, err
	}
	return groups[group], nil
}

// Members returns the client ID of each member that reads the topic; see package roster.
func (t *kafkaTransport) Members(ctx context.Context, topic, group string) (found []string, _ error) {
	var described kadm.DescribedGroup
	err := t.reach(ctx, func() error {
		ctx, cancel := context.WithTimeout(ctx, requestTimeout)
		defer cancel()
		return persist(ctx, 0, func() (err error) { // a new cluster has no coordinator yet
			described, err = t.describeMembers(ctx, t.cfg.names().Group(group))
			return err
		})
	})
	if err != nil {
		return nil, fmt.Errorf("kafka: list the members of %q: %w", group, err)
	}
	rebalancing := described.State != stable && len(described.Members) > 0
	for _, m := range described.Members {
		if joined, ok := m.Join.AsConsumer(); rebalancing || ok && slices.Contains(joined.Topics, t.cfg.names().Topic(topic)) {
			found = append(found, m.ClientID)
		}
	}
	if rebalancing {
		return found, roster.ErrRebalancing
	}
	return found, nil
}

// SessionTimeout returns how long a killed member stays in its group; see package roster.
func (t *kafkaTransport) SessionTimeout() time.Duration { return t.cfg.SessionTimeout }

// timesAt returns the times of the records at these offsets. It empties next.
func (t *kafkaTransport) timesAt(ctx context.Context, topic string, next map[int32]kgo.Offset) (map[int32]time.Time, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	client, err := kgo.NewClient(append(t.cfg.common(), kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: maps.Clone(next)}),
		kgo.KeepControlRecords(), kgo.FetchMaxPartitionBytes(64<<10), kgo.FetchMaxWait(fetchWait), kgo.DisableFetchSessions())...)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	times := make(map[int32]time.Time)
	for len(next) > 0 {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return nil, err
		}
		for rec := range fetches.RecordsAll() {
			if _, first := next[rec.Partition]; !first {
				continue
			}
			times[rec.Partition] = rec.Timestamp
			delete(next, rec.Partition)
			client.PauseFetchPartitions(map[string][]int32{topic: {rec.Partition}})
		}
	}
	return times, nil
}
