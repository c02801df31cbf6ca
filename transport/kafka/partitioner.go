package kafka

import (
	"hash/fnv"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/seambus/seambus/partition"
)

// The values of the setting partitioner.
const (
	likeJava   = "java"
	likeSarama = "sarama"
)

// place returns the function that chooses the partition of a key. All publishers of a topic must use
// the same one, or the events of a key lose their order.
func (s *Settings) place() kgo.PartitionerHasher {
	if s.Partitioner == likeSarama {
		return placeLikeSarama
	}
	return placeLikeJava
}

func placeLikeJava(key []byte, partitions int) int { return partition.Of(string(key), partitions) }

var placeLikeSarama = kgo.SaramaCompatHasher(func(key []byte) uint32 {
	h := fnv.New32a()
	_, _ = h.Write(key)
	return h.Sum32()
})
