package kafka

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"hash/fnv"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/flow/outboxhistory"
	"github.com/seambus/seambus/internal/flow/together"
	"github.com/seambus/seambus/partition"
)

// The values of the setting partitioner.
const (
	likeJava       = "java"
	likeSarama     = "sarama"
	likeLibrdkafka = "librdkafka"
)

// place returns the function that chooses the partition of a key. All publishers of a topic must use
// the same one, or the events of a key lose their order.
func (s *Settings) place() kgo.PartitionerHasher {
	switch s.Partitioner {
	case likeSarama:
		return placeLikeSarama
	case likeLibrdkafka:
		return placeLikeLibrdkafka
	}
	return placeLikeJava
}

func placeLikeJava(key []byte, partitions int) int { return partition.Of(string(key), partitions) }

// placeLikeLibrdkafka is that library's default, consistent_random.
func placeLikeLibrdkafka(key []byte, partitions int) int {
	return int(int64(crc32.ChecksumIEEE(key)) % int64(partitions))
}

var placeLikeSarama = kgo.SaramaCompatHasher(func(key []byte) uint32 {
	h := fnv.New32a()
	_, _ = h.Write(key)
	return h.Sum32()
})

// partitioner places keys among the partitions that the transport knows. A client may learn of more
// partitions earlier, and must not move keys before the groups are ready; see [growth].
type partitioner struct{ topics *topics }

func (p partitioner) ForTopic(name string) kgo.TopicPartitioner {
	place := p.topics.cfg.place()
	return kgo.StickyKeyPartitioner(func(key []byte, partitions int) int {
		if info := p.topics.known(name); info != nil && info.partitions > 0 {
			partitions = min(partitions, info.partitions)
		}
		return place(key, partitions)
	}).ForTopic(name)
}

// partitionerCheck caches what the records of one topic show about the placement of its keys.
type partitionerCheck struct {
	turn    chan struct{} // a token guards the other fields
	sampled bool
	resumed bool   // whether resumeGrowth has run
	client  string // empty if the default partitioner may be used
}

const (
	// These limit what checkPlacement reads.
	sampledPartitions = 8
	sampledRecords    = 50 // of each partition
	sampleTimeout     = 3 * time.Second
	// leastKeys is the number of keys that hardly fit a partitioner by chance.
	leastKeys = 10
)

var errOtherPartitioner = errors.New("the default partitioner would move its keys to other partitions, and break their ordering")

// checkPlacement keeps a new publisher from moving the keys of a topic's latest records. It returns an
// error if the partitioner setting is missing, and the records show that its default is wrong. It never
// chooses a partitioner itself, because replicas could sample different records and disagree.
//
// It looks for added partitions at the first Publish call. A sample from startup is too old for that,
// because a relay may take over much later.
func (t *kafkaTransport) checkPlacement(ctx context.Context, name string, info *topicInfo) error {
	if !info.allows(rightRead) {
		return nil
	}
	c := info.partitioner
	select {
	case c.turn <- struct{}{}:
		defer func() { <-c.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if err := t.samplePlacement(ctx, name, info); err != nil {
		return err
	}
	// An outbox that has published beside librdkafka has used the default, so a refusal would only stop
	// it. That does not hold for sarama, which the outbox may have used itself through watermill-kafka.
	if c.client == likeLibrdkafka {
		if before, err := outboxhistory.Published(ctx, t.cfg.ownTopic(name)); err != nil {
			return topicUnavailable(fmt.Errorf("ask the outbox whether it has published topic %q: %w", name, err))
		} else if before {
			c.client = ""
		}
	}
	if c.client == "" {
		return nil
	}
	return topicUnavailable(fmt.Errorf("the latest keys of topic %[1]q were placed by %[2]s: %[3]w: set partitioner: %[2]s, or partitioner: java to move the keys",
		name, c.client, errOtherPartitioner))
}

// samplePlacement reads the topic's latest keys if a check still needs them. The caller holds the turn.
func (t *kafkaTransport) samplePlacement(ctx context.Context, name string, info *topicInfo) error {
	c := info.partitioner
	resume := info.published.Load() && !c.resumed
	if c.sampled && !resume {
		return nil
	}
	var keys map[string]keyPosition
	if info.partitions > 1 {
		keys = t.latestKeys(ctx, name, sampledPartitions)
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	if !c.sampled && t.cfg.Partitioner == "" {
		c.client = placedBy(keys, info.partitions)
	}
	c.sampled = true
	if !resume {
		return nil
	}
	err := t.resumeGrowth(ctx, name, keys)
	c.resumed = err == nil
	return err
}

// placedBy returns the only partitioner that fits all keys. It returns "" if that is the default, or if
// none or several fit.
func placedBy(keys map[string]keyPosition, partitions int) string {
	fitting := slices.DeleteFunc([]string{likeJava, likeSarama, likeLibrdkafka}, func(client string) bool {
		return !fits(keys, (&Settings{Partitioner: client}).place(), partitions)
	})
	if len(keys) < leastKeys || len(fitting) != 1 || fitting[0] == likeJava {
		return ""
	}
	return fitting[0]
}

// fits reports whether each key is where place puts it among this number of partitions.
func fits(keys map[string]keyPosition, place kgo.PartitionerHasher, partitions int) bool {
	for key, at := range keys {
		if place([]byte(key), partitions) != int(at.partition) {
			return false
		}
	}
	return true
}

// checkPartitioners runs checkPlacement before anything is published. It skips the topics that it
// cannot check, because Publish checks them again.
func (t *kafkaTransport) checkPartitioners(ctx context.Context, topics []string) error {
	if t.cfg.Partitioner != "" {
		return nil
	}
	return errors.Join(together.Each(slices.Compact(slices.Sorted(slices.Values(topics))), func(topic string) error {
		name := t.cfg.names().Topic(topic)
		info, err := t.topics.get(ctx, name)
		if err == nil {
			err = t.checkPlacement(ctx, name, info)
		}
		if errors.Is(err, errOtherPartitioner) {
			return err
		}
		return nil
	})...)
}

// keyPosition identifies the last record of a key.
type keyPosition struct {
	partition int32
	offset    int64
	external  bool // no bus has published the record
}

// latestKeys returns the last record of some recent keys, from at most this number of partitions. After an
// error it returns those that it has read, because a publisher need not be able to read.
func (t *kafkaTransport) latestKeys(ctx context.Context, name string, partitions int) map[string]keyPosition {
	ctx, cancel := context.WithTimeout(ctx, sampleTimeout)
	defer cancel()
	admin := kadm.NewClient(t.client)
	starts, err := listed(admin.ListStartOffsets(ctx, name))
	if err != nil {
		return nil
	}
	ends, _ := listed(admin.ListEndOffsets(ctx, name))
	from, to := make(map[int32]kgo.Offset), make(map[int32]int64)
	for number, end := range ends[name] {
		if first := max(starts[name][number].Offset, end.Offset-sampledRecords); first < end.Offset && len(to) < partitions {
			from[number], to[number] = kgo.NewOffset().At(first), end.Offset
		}
	}
	if len(to) == 0 {
		return nil
	}
	keys := make(map[string]keyPosition)
	_ = t.peekRanges(ctx, name, from, to, func(rec *kgo.Record) {
		if len(rec.Key) > 0 {
			keys[string(rec.Key)] = keyPosition{rec.Partition, rec.Offset, !hasHeader(rec, uuidHeader) || !hasHeader(rec, event.MetaSpecVersion)}
		}
	})
	return keys
}

func hasHeader(rec *kgo.Record, key string) bool {
	return slices.ContainsFunc(rec.Headers, func(h kgo.RecordHeader) bool { return h.Key == key })
}
