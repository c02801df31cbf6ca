package watermillkafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/IBM/sarama"

	"github.com/seambus/seambus/internal/flow/together"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/brokers"
)

// Lag returns the number of offsets after those that the group has committed. It includes what waits
// behind another producer's open transaction. It is zero if no message is among these offsets.
func (c *cluster) Lag(ctx context.Context, topic, group string) (int64, error) {
	state, err := c.state(ctx, topic, group, func(topic string, all []backlog) []brokers.KafkaWaiting {
		for _, b := range all { // one message is enough
			if first := c.firstMessage(topic, b); first != nil {
				return first
			}
		}
		return nil
	})
	return state.Lag, err
}

// Inspect knows the lag and the age. A saga needs the age: while a transaction stops one partition, the
// deliveries from the others prove nothing.
func (c *cluster) Inspect(ctx context.Context, topic, group string) (transport.GroupState, error) {
	return c.state(ctx, topic, group, func(topic string, all []backlog) []brokers.KafkaWaiting {
		return slices.Concat(together.Each(all, func(b backlog) []brokers.KafkaWaiting { return c.firstMessage(topic, b) })...)
	})
}

// state describes a group. search returns first messages of its partitions.
func (c *cluster) state(ctx context.Context, topic, group string, search func(string, []backlog) []brokers.KafkaWaiting) (transport.GroupState, error) {
	var all []backlog
	var firsts []brokers.KafkaWaiting
	err := within(ctx, func() (err error) {
		all, err = c.backlogs(c.settings.topic(topic), c.settings.group(group))
		firsts = search(c.settings.topic(topic), all)
		return err
	})
	switch {
	case errors.Is(err, sarama.ErrOutOfBrokers):
		err = fmt.Errorf("%w: %w", transport.ErrUnavailable, err)
	case errors.Is(err, sarama.ErrGroupAuthorizationFailed), errors.Is(err, sarama.ErrTopicAuthorizationFailed):
		err = fmt.Errorf("%w: %w", errors.ErrUnsupported, err)
	}
	state := transport.GroupState{Members: -1}
	if err != nil {
		return state, fmt.Errorf("%s: lag of group %q on topic %q: %w", scheme, group, topic, err)
	}
	if len(firsts) == 0 {
		return state, nil
	}
	for _, b := range all {
		state.Lag += b.lag
	}
	state.Oldest, state.InTransaction = brokers.KafkaAges(firsts)
	return state, nil
}

// backlog is what waits for a group in one partition.
type backlog struct {
	partition int32
	committed bool
	next      int64 // the first offset that the group has not finished
	lag       int64
}

func (c *cluster) backlogs(topic, group string) (all []backlog, err error) {
	if err := c.find(topic); err != nil { // partitions and leaders may have changed
		return nil, err
	}
	partitions, err := c.client.Partitions(topic)
	if err != nil {
		return nil, err
	}
	admin, err := sarama.NewClusterAdminFromClient(c.client)
	if err != nil {
		return nil, err
	}
	committed, err := admin.ListConsumerGroupOffsets(group, map[string][]int32{topic: partitions})
	isNew := errors.Is(err, sarama.ErrGroupIDNotFound) // such a group has committed nothing
	if err != nil && !isNew {
		return nil, err
	}
	for _, p := range partitions {
		at := &sarama.OffsetFetchResponseBlock{Offset: -1}
		if !isNew {
			at = committed.GetBlock(topic, p)
		}
		if at == nil {
			return nil, sarama.ErrIncompleteResponse
		}
		if !errors.Is(at.Err, sarama.ErrNoError) {
			return nil, at.Err
		}
		first, firstErr := c.client.GetOffset(topic, p, sarama.OffsetOldest)
		end, endErr := c.client.GetOffset(topic, p, sarama.OffsetNewest) // the high watermark
		if err := cmp.Or(firstErr, endErr); err != nil {
			return nil, err
		}
		next := max(first, at.Offset)
		all = append(all, backlog{partition: p, committed: at.Offset >= 0, next: next, lag: max(end-next, 0)})
	}
	return all, nil
}

// The search for a message reads at most searchFetches times searchBytes of a partition.
const (
	searchBytes   = 64 << 10
	searchFetches = 32
)

// firstMessage returns the first message of a backlog, or nothing. If the search fails, it assumes one of
// unknown age. Sarama commits only the offsets of messages. So if a partition ends with the marker of a
// transaction or with aborted records, a group never passes them.
func (c *cluster) firstMessage(topic string, b backlog) []brokers.KafkaWaiting {
	next, end := b.next, b.next+b.lag
	for i := 0; i < searchFetches && next < end; i++ {
		block, err := c.fetch(topic, b.partition, next, c.config.Consumer.IsolationLevel)
		if err != nil {
			break
		}
		after := skipNonMessages(block, next)
		if after > next {
			next = after
			continue
		}
		inTransaction := len(block.RecordsSet) == 0
		if inTransaction {
			if block, err = c.fetch(topic, b.partition, next, sarama.ReadUncommitted); err != nil {
				break
			}
		}
		return []brokers.KafkaWaiting{{Since: timeAt(block, next), InTransaction: inTransaction}}
	}
	if next < end {
		return []brokers.KafkaWaiting{{}}
	}
	return nil
}

// fetch reads from an offset. It does not wait for records.
func (c *cluster) fetch(topic string, partition int32, offset int64, isolation sarama.IsolationLevel) (*sarama.FetchResponseBlock, error) {
	req := &sarama.FetchRequest{Version: 4, MaxBytes: searchBytes, Isolation: isolation, SessionEpoch: -1}
	if c.config.Version.IsAtLeast(sarama.V2_1_0_0) {
		req.Version = 10 // the first one that allows zstd
	}
	const anyLeaderEpoch = -1
	req.AddBlock(topic, partition, offset, searchBytes, anyLeaderEpoch)
	leader, err := c.client.Leader(topic, partition)
	if err != nil {
		return nil, err
	}
	resp, err := leader.Fetch(req)
	if err != nil {
		return nil, err
	}
	block := resp.GetBlock(topic, partition)
	if block == nil {
		return nil, sarama.ErrIncompleteResponse
	}
	if !errors.Is(block.Err, sarama.ErrNoError) {
		return nil, block.Err
	}
	return block, nil
}

// skipNonMessages returns the offset after the markers and aborted records with which a block begins.
func skipNonMessages(block *sarama.FetchResponseBlock, next int64) int64 {
	ended := make(map[int64]int64) // by producer: the offset after its latest marker
	for _, records := range block.RecordsSet {
		batch := records.RecordBatch
		if batch == nil || batch.PartialTrailingRecord {
			break
		}
		aborted := batch.IsTransactional && slices.ContainsFunc(block.AbortedTransactions, func(a *sarama.AbortedTransaction) bool {
			return a.ProducerID == batch.ProducerID && ended[a.ProducerID] <= a.FirstOffset && a.FirstOffset <= batch.FirstOffset
		})
		if !batch.Control && !aborted {
			break
		}
		next = max(next, batch.LastOffset()+1)
		if batch.Control {
			ended[batch.ProducerID] = next
		}
	}
	return next
}

// timeAt returns the time of a block's first record from offset on, or zero.
func timeAt(block *sarama.FetchResponseBlock, offset int64) time.Time {
	for _, records := range block.RecordsSet {
		batch := records.RecordBatch
		if batch == nil {
			break
		}
		for _, rec := range batch.Records {
			switch {
			case batch.FirstOffset+rec.OffsetDelta < offset:
			case batch.LogAppendTime:
				return batch.MaxTimestamp
			default:
				return batch.FirstTimestamp.Add(rec.TimestampDelta)
			}
		}
	}
	return time.Time{}
}
