package kafka

import (
	"context"
	"errors"
	"hash/crc32"
	"hash/fnv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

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

// partitionerCheck has the result of checkPartitioner for one topic.
type partitionerCheck struct {
	turn chan struct{} // a token guards the other fields
	done bool
	err  error
}

const (
	// These limit what checkPartitioner reads.
	sampledPartitions = 8
	sampledRecords    = 50 // of each partition
	sampleTimeout     = 3 * time.Second
	// leastKeys is the number of keys that hardly fit a partitioner by chance.
	leastKeys = 10
)

var errPlacedBySarama = topicUnavailable(errors.New("the latest keys of the topic were placed by sarama, as watermill-kafka does, " +
	"and the default would put them into other partitions: set partitioner: sarama, or partitioner: java to move the keys"))

// checkPartitioner returns an error if the setting partitioner is missing, and the topic's records show
// that its default is wrong. It reads them once, before the first publish.
func (t *kafkaTransport) checkPartitioner(ctx context.Context, name string, info *topicInfo) error {
	if t.cfg.Partitioner != "" || info.partitions < 2 || !info.allows(rightRead) {
		return nil
	}
	c := info.partitioner
	select {
	case c.turn <- struct{}{}:
		defer func() { <-c.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if c.done {
		return c.err
	}
	keys := t.latestKeys(ctx, name)
	if err := ctx.Err(); err != nil {
		return err
	}
	fit := func(place kgo.PartitionerHasher) bool {
		for key, number := range keys {
			if place([]byte(key), info.partitions) != int(number) {
				return false
			}
		}
		return true
	}
	if c.done = true; len(keys) >= leastKeys && fit(placeLikeSarama) && !fit(placeLikeJava) {
		c.err = errPlacedBySarama
	}
	return c.err
}

// latestKeys returns the partition of some recent keys. After an error it returns those that it has read,
// because a publisher need not be able to read.
func (t *kafkaTransport) latestKeys(ctx context.Context, name string) map[string]int32 {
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
		if first := max(starts[name][number].Offset, end.Offset-sampledRecords); first < end.Offset && len(to) < sampledPartitions {
			from[number], to[number] = kgo.NewOffset().At(first), end.Offset
		}
	}
	if len(to) == 0 {
		return nil
	}
	keys := make(map[string]int32)
	_ = t.peekRanges(ctx, name, from, to, func(rec *kgo.Record) {
		if len(rec.Key) > 0 {
			keys[string(rec.Key)] = rec.Partition
		}
	})
	return keys
}
