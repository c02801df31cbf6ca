package kafka

import (
	"context"
	"fmt"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/seambus/seambus/transport"
)

var _ transport.Peeker = (*Transport)(nil)

// peekTimeout limits how long Peek waits for the next records.
const peekTimeout = time.Minute

// Peek reads the records between the group's commits and the end of the topic; see
// [transport.Peeker]. It does not join the group.
func (t *Transport) Peek(ctx context.Context, topic, group string, see func(*message.Message)) error {
	from, to, err := t.uncommitted(ctx, t.cfg.names().Topic(topic), t.cfg.names().Group(group))
	if err == nil && len(from) > 0 {
		err = t.peekRanges(ctx, t.cfg.names().Topic(topic), from, to, see)
	}
	if err != nil {
		return fmt.Errorf("kafka: peek at topic %q for group %q: %w", topic, group, classify(err))
	}
	return nil
}

// uncommitted returns the range of offsets of each partition in which the group is behind.
func (t *Transport) uncommitted(ctx context.Context, topic, group string) (from map[int32]kgo.Offset, to map[int32]int64, err error) {
	admin := kadm.NewClient(t.client)
	committed, err := t.committed(ctx, topic, group)
	if err != nil {
		return nil, nil, err
	}
	starts, err := listed(admin.ListStartOffsets(ctx, topic))
	if err != nil {
		return nil, nil, err
	}
	// The range includes open transactions of other producers, because events may wait behind them.
	ends, err := listed(admin.ListEndOffsets(ctx, topic))
	if err != nil {
		return nil, nil, err
	}
	from, to = make(map[int32]kgo.Offset), make(map[int32]int64)
	for number, end := range ends[topic] {
		first := starts[topic][number].Offset
		if c, ok := committed[number]; ok && c.At <= end.Offset { // a member whose commit is beyond the end begins at the start
			first = max(first, c.At)
		}
		if first < end.Offset {
			from[number], to[number] = kgo.NewOffset().At(first), end.Offset
		}
	}
	return from, to, nil
}

func (t *Transport) peekRanges(ctx context.Context, topic string, from map[int32]kgo.Offset, to map[int32]int64, see func(*message.Message)) error {
	client, err := kgo.NewClient(append(t.cfg.common(),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: from}),
		kgo.KeepControlRecords(), // a range may end with one
		kgo.FetchMaxWait(fetchWait),
		kgo.FetchMaxBytes(fetchBytes),
		kgo.BrokerMaxReadBytes(int32(max(100<<20, 2*(t.cfg.MaxMessageBytes+batchRoom)))),
	)...)
	if err != nil {
		return err
	}
	defer client.Close()
	for len(to) > 0 {
		poll, cancel := context.WithTimeout(ctx, peekTimeout)
		fetches := client.PollFetches(poll)
		cancel()
		if err := fetches.Err(); err != nil {
			return err
		}
		fetches.EachRecord(func(rec *kgo.Record) {
			if !rec.Attrs.IsControl() {
				see(decode(rec))
			}
			if end, open := to[rec.Partition]; open && rec.Offset+1 >= end {
				delete(to, rec.Partition)
				client.PauseFetchPartitions(map[string][]int32{topic: {rec.Partition}})
			}
		})
	}
	return nil
}
