package partition

// shards is the number of shards of an outbox. Each relay leases ranges of them. A shard number is
// 10 bits of the key's hash.
const shards = 1024

// hashOf returns the hash that Kafka's Java client uses to choose a partition: 32-bit MurmurHash2 of
// the key with the client's seed, and the sign bit cleared. Producers in other languages that use
// the same hash choose the same partition.
//
// The algorithm is Austin Appleby's MurmurHash2, in the public domain. The seed and the masking are
// Kafka's.
func hashOf(key string) uint32 { return murmur2(key) & 0x7fffffff }

// Of returns the partition, from 0 to n-1, that Kafka's Java client chooses for key. It panics if n
// is less than 1.
func Of(key string, n int) int {
	if n < 1 {
		panic("partition: number of partitions must be at least 1")
	}
	return int(hashOf(key)) % n // the hash has 31 bits, so the result is never negative
}

// Shard returns the shard of key, from 0 to 1023. It uses the upper bits of the hash and [Of]
// the lower ones. The keys of one shard are therefore spread over all partitions, unless there are
// very many.
func Shard(key string) int { return int(hashOf(key)>>16) % shards }

func murmur2(key string) uint32 {
	const (
		seed = 0x9747b28c
		m    = 0x5bd1e995
		r    = 24
	)
	h := uint32(seed) ^ uint32(len(key))
	for ; len(key) >= 4; key = key[4:] {
		k := uint32(key[0]) | uint32(key[1])<<8 | uint32(key[2])<<16 | uint32(key[3])<<24
		k *= m
		k ^= k >> r
		k *= m
		h *= m
		h ^= k
	}
	switch len(key) {
	case 3:
		h ^= uint32(key[2]) << 16
		fallthrough
	case 2:
		h ^= uint32(key[1]) << 8
		fallthrough
	case 1:
		h ^= uint32(key[0])
		h *= m
	}
	h ^= h >> 13
	h *= m
	h ^= h >> 15
	return h
}
