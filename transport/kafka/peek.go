package kafka

import (
	"context"
	"fmt"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/seambus/seambus/transport"
)

var _ transport.Peeker = (*kafkaTransport)(nil)

// peekTimeout limits how long Peek waits for the next records.
const peekTimeout = time.Minute

// Peek reads the records between the group's commits and the end of the topic; see
// [transport.Peeker]. It does not join the group.
func (t *kafkaTransport) Peek(ctx context.Context, topic, group string, see func(*message.Message)) error {
	from, to, err := t.uncommitted(ctx, t.cfg.names().Topic(topic), t.cfg.names().Group(group))
	if err == nil && len(from) > 0 {
		err = t.peekRanges(ctx, t.cfg.names().Topic(topic), from, to, func(rec *kgo.Record) { see(decode(rec)) })
	}
	if err != nil {
		return fmt.Errorf("kafka: peek at topic %q for group %q: %w", topic, group, classify(err))
	}
	return nil
}

func (t *kafkaTransport) peekRanges(ctx context.Context, topic string, from map[int32]kgo.Offset, to map[int32]int64, see func(*kgo.Record)) error {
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
				see(rec)
			}
			if end, open := to[rec.Partition]; open && rec.Offset+1 >= end {
				delete(to, rec.Partition)
				client.PauseFetchPartitions(map[string][]int32{topic: {rec.Partition}})
			}
		})
	}
	return nil
}
