package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/seambus/seambus/internal/flow/follow"
	"github.com/seambus/seambus/transport"
)

var (
	_ transport.Peeker = (*kafkaTransport)(nil)
	_ follow.Follower  = (*kafkaTransport)(nil)
)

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
	client, err := t.directClient(topic, from)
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

// directClient returns a client that reads partitions without a group.
func (t *kafkaTransport) directClient(topic string, from map[int32]kgo.Offset, more ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(slices.Concat(t.cfg.common(), more, []kgo.Opt{
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: from}),
		kgo.KeepControlRecords(), // a range may end with one
		kgo.FetchMaxWait(fetchWait),
		kgo.FetchMaxBytes(fetchBytes),
		kgo.BrokerMaxReadBytes(int32(max(100<<20, 2*(t.cfg.MaxMessageBytes+batchRoom)))),
	})...)
}

// Follow reads the committed records from the end of the topic on, for `seambus tail`. A partition ends
// before an open transaction, because its records are not published until it commits.
func (t *kafkaTransport) Follow(ctx context.Context, topic string) (next follow.Next, stop func(), err error) {
	f := &follower{transport: t, topic: t.cfg.names().Topic(topic), next: make(map[int32]int64), listed: time.Now()}
	ends, err := listed(kadm.NewClient(t.client).ListCommittedOffsets(ctx, f.topic))
	if err == nil {
		f.client, err = t.directClient(f.topic, f.add(ends), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	}
	if err != nil {
		return nil, nil, f.failed(err)
	}
	return f.read, f.client.Close, nil
}

// follower is one call of Follow.
type follower struct {
	transport *kafkaTransport
	client    *kgo.Client
	topic     string          // on the cluster
	next      map[int32]int64 // the offset after the last record that was read
	listed    time.Time       // when the partitions were last listed
}

// add notes the partitions that f does not read yet, and returns their offsets.
func (f *follower) add(offsets kadm.ListedOffsets) map[int32]kgo.Offset {
	added := make(map[int32]kgo.Offset)
	for number, o := range offsets[f.topic] {
		if _, known := f.next[number]; !known {
			f.next[number], added[number] = o.Offset, kgo.NewOffset().At(o.Offset)
		}
	}
	return added
}

func (f *follower) read(ctx context.Context) (messages []*message.Message, missed bool, err error) {
	interval := cmp.Or(f.transport.cfg.watchInterval, watchInterval)
	if time.Since(f.listed) >= interval {
		if err := f.findPartitions(ctx); err != nil {
			return nil, false, f.failed(err)
		}
	}
	poll, cancel := context.WithTimeout(ctx, interval)
	defer cancel()
	f.client.PollFetches(poll).EachPartition(func(p kgo.FetchTopicPartition) {
		if _, truncated := errors.AsType[*kgo.ErrDataLoss](p.Err); truncated { // the client goes on by itself
			missed = true
		} else if p.Err != nil && !errors.Is(p.Err, poll.Err()) {
			err = f.failed(p.Err)
		}
		for _, rec := range p.Records {
			// A gap alone shows no loss, because an aborted transaction leaves one too.
			missed = missed || f.next[p.Partition] < min(rec.Offset, p.LogStartOffset)
			f.next[p.Partition] = rec.Offset + 1
			if !rec.Attrs.IsControl() {
				messages = append(messages, decode(rec))
			}
		}
	})
	return messages, missed, err
}

// findPartitions begins new partitions at their first record. It fails if the cluster or the topic is
// gone, which a poll does not report.
func (f *follower) findPartitions(ctx context.Context) error {
	starts, err := listed(kadm.NewClient(f.transport.client).ListStartOffsets(ctx, f.topic))
	f.listed = time.Now()
	if kerr.IsRetriable(err) && !isUnknownTopic(err) { // a partition is changing its leader
		return nil
	}
	if added := f.add(starts); err == nil && len(added) > 0 {
		f.client.AddConsumePartitions(map[string]map[int32]kgo.Offset{f.topic: added})
	}
	return err
}

func (f *follower) failed(err error) error {
	return fmt.Errorf("kafka: follow topic %q: %w", f.topic, classify(err))
}
