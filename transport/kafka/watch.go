package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/seambus/seambus/transport"
)

// watchInterval is how often the transport checks its topics, and a member its partitions.
const watchInterval = 5 * time.Second

// wholeTopic stands for all partitions in the map of faults.
const wholeTopic = -1

const replayRemedy = "publish the events again with seambus outbox replay"

var errCreatedAgain = errors.New("the topic was deleted and recreated, so its unhandled records are lost; " + replayRemedy)

var _ transport.Reporter = (*kafkaTransport)(nil)

// Incidents implements [transport.Reporter]. A stall means that publishing, reading or committing
// fails. A loss means that unread records were deleted, that a log was truncated, or that a topic
// was created again. A disorder means that a topic got more partitions after this transport had
// published to it, and that the transport cannot see the topic's groups.
func (t *kafkaTransport) Incidents() []transport.Incident { return t.board.Incidents() }

// regularly calls fn at each watch interval until ctx ends.
func (c *config) regularly(ctx context.Context, fn func(context.Context)) {
	ticker := time.NewTicker(cmp.Or(c.watchInterval, watchInterval))
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			fn(ctx)
		}
	}
}

// watchTopics looks for changes that the client hides or does not recover from.
func (t *kafkaTransport) watchTopics(ctx context.Context) {
	var names []string
	for name := range t.topics.infos.Range {
		names = append(names, name.(string))
	}
	if len(names) > 0 {
		t.refresh(ctx, names)
	}
	if t.producers.outdated.Swap(false) {
		t.producers.renew()
	}
}

// refresh updates the information about known topics.
func (t *kafkaTransport) refresh(ctx context.Context, names []string) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	resp, err := metadataRequest(names...).RequestWith(ctx, t.client)
	if err != nil {
		return // Ping, publishers and members report a broker that does not answer
	}
	for i := range resp.Topics {
		topic := &resp.Topics[i]
		if topic.Topic == nil || !slices.Contains(names, *topic.Topic) {
			continue
		}
		t.topics.replacing.Lock()
		old := t.topics.known(*topic.Topic)
		if now := t.updated(ctx, old, topic); now != nil {
			t.replace(*topic.Topic, old, now)
		}
		t.topics.replacing.Unlock()
	}
}

// updated returns a copy of old with the broker's answer, or nil if the answer says nothing new.
func (t *kafkaTransport) updated(ctx context.Context, old *topicInfo, topic *kmsg.MetadataResponseTopic) *topicInfo {
	now := *old
	now.faults, now.absent = make(map[int32]error), make(map[int32]time.Time)
	// A new topic, or one on a broker that starts, is absent for a moment. Publishers wait for that.
	absent := func(number int32, err error) {
		now.absent[number] = cmp.Or(old.absent[number], time.Now())
		if time.Since(now.absent[number]) > unknownPatience {
			now.faults[number] = err
		}
	}
	switch err := kerr.ErrorForCode(topic.ErrorCode); {
	case errors.Is(err, kerr.UnknownTopicOrPartition):
		absent(wholeTopic, fmt.Errorf("it was deleted; create it again: %w", err))
		return &now
	case err != nil:
		return nil
	case topic.TopicID == old.id || topic.TopicID == noID || old.id == noID:
		if n := len(topic.Partitions); n > old.partitions && old.published.Load() {
			t.awaitGroups(ctx, *topic.Topic, &now, n)
		} else {
			now.partitions = max(old.partitions, n)
		}
	case topic.TopicID == old.formerID: // this broker is behind the others
		return nil
	default:
		now.id, now.formerID, now.partitions = topic.TopicID, old.id, len(topic.Partitions)
		now.growth = growth{}
	}
	degraded := slices.ContainsFunc(topic.Partitions, func(p kmsg.MetadataResponseTopicPartition) bool { return len(p.ISR) < len(p.Replicas) })
	if now.id != old.id || degraded && now.published.Load() {
		t.topics.readLimits(ctx, *topic.Topic, &now)
	}
	if now.id == old.id {
		now.maxBytes = old.maxBytes // the clients keep the limit that they have read first
	}
	for i := range topic.Partitions {
		switch p := &topic.Partitions[i]; {
		case p.Leader < 0:
			absent(p.Partition, fmt.Errorf("partition %d has no leader; start one of the brokers %v", p.Partition, p.Replicas))
		case len(p.ISR) < min(now.minInSync, len(p.Replicas)):
			now.faults[p.Partition] = fmt.Errorf("partition %d has %d of %d replicas in sync, and min.insync.replicas is %d: %w",
				p.Partition, len(p.ISR), len(p.Replicas), now.minInSync, kerr.NotEnoughReplicas)
		}
	}
	return &now
}

// replace stores the new information about a topic, and acts on what has changed.
func (t *kafkaTransport) replace(name string, old, now *topicInfo) {
	var fault error
	for number, err := range now.faults {
		if old.faults[number] == nil {
			fault = topicUnavailable(err)
		}
	}
	if fault != nil {
		now.calls, now.interrupt = context.WithCancelCause(context.Background())
		defer old.interrupt(fault)
	}
	if now.published.Load() && now.partitions != old.partitions {
		t.producers.renew() // first, because the old clients may not know the new partitions
	}
	t.topics.infos.Store(name, now)
	if now.published.Load() && now.id != old.id {
		t.producers.renew()
		t.board.Lost(t.cfg.ownTopic(name), "", errCreatedAgain)
	}
}

// fault returns the reason why the topic does not take a record with this key, or nil. A record
// without a key may go to any partition.
func (i *topicInfo) fault(key []byte, place kgo.PartitionerHasher) error {
	switch {
	case len(key) > 0 && i.growth.err != nil:
		return i.growth.err
	case len(i.faults) == 0:
		return nil
	case len(key) == 0 || i.faults[wholeTopic] != nil:
		return topicUnavailable(i.faults[slices.Min(slices.Collect(maps.Keys(i.faults)))])
	}
	return topicUnavailable(i.faults[int32(place(key, i.partitions))])
}

func topicUnavailable(cause error) error {
	if cause == nil {
		return nil
	}
	return fmt.Errorf("%w: %w", transport.ErrTopicUnavailable, cause)
}

func isUnknownTopic(err error) bool {
	return errors.Is(err, kerr.UnknownTopicID) || errors.Is(err, kerr.UnknownTopicOrPartition)
}
