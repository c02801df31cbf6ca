package kafka

import (
	"bytes"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/seambus/seambus/internal/flow/readahead"
)

// A member's client buffers one fetch for each broker. Kafka limits a fetch by its compressed size, but
// the client decodes it at once. So a member measures how much its records grow, and sizes its fetches
// to fit its part of the budget. A broker always sends at least one batch, also above these limits.
const (
	// Limits of the compressed size of a fetch, and of a partition in it.
	fetchBytes          = 8 << 20
	fetchPartitionBytes = 1 << 20
	// firstFetchBytes applies until the member has seen records.
	firstFetchBytes = 32 << 10
	// minBufferBytes keeps the fetches of a process with many groups large enough for a distant broker.
	minBufferBytes = 256 << 10
	// headerBytes is the size of a kgo.RecordHeader. A record of a bus has about eventHeaders.
	headerBytes  = 40
	eventHeaders = 8
)

// cost returns the memory that rec needs while it waits. The name of its lane repeats the key.
func cost(rec *kgo.Record) int {
	n := readahead.Overhead + 2*len(rec.Key) + len(rec.Value)
	for _, h := range rec.Headers {
		n += headerBytes + len(h.Key) + len(h.Value)
	}
	return n
}

// detach returns a copy of rec. The client's records share the memory of their fetch, so one waiting
// record would keep all of it alive.
func detach(rec *kgo.Record) *kgo.Record {
	own := *rec
	own.Value, own.Headers = bytes.Clone(rec.Value), slices.Clone(rec.Headers)
	size := len(rec.Key)
	for _, h := range rec.Headers {
		size += len(h.Value)
	}
	all := append(make([]byte, 0, size), rec.Key...)
	if rec.Key != nil {
		own.Key = slices.Clip(all)
	}
	for i, h := range rec.Headers {
		all = append(all, h.Value...)
		own.Headers[i].Value = all[len(all)-len(h.Value):]
	}
	return &own
}

// fetchMeter is a hook of the client that measures the fetched batches.
type fetchMeter struct {
	mu      sync.Mutex
	brokers []int32 // that have sent records
	// Sums of the batches since the last call of read.
	compressed, decoded, largest int

	growth     float64 // decoded bytes for each compressed one
	batchBytes int     // compressed size of a large recent batch
}

// OnFetchBatchRead implements [kgo.HookFetchBatchRead].
func (f *fetchMeter) OnFetchBatchRead(broker kgo.BrokerMetadata, _ string, _ int32, batch kgo.FetchBatchMetrics) {
	const batchHeader = 61
	f.mu.Lock()
	defer f.mu.Unlock()
	if !slices.Contains(f.brokers, broker.NodeID) {
		f.brokers = append(f.brokers, broker.NodeID)
	}
	f.compressed += batchHeader + batch.CompressedBytes
	f.decoded += batch.UncompressedBytes + batch.NumRecords*(readahead.Overhead+eventHeaders*headerBytes)
	f.largest = max(f.largest, batchHeader+batch.CompressedBytes)
}

// read returns the estimates. They rise at once and fall slowly. growth is zero before the first batch.
func (f *fetchMeter) read() (growth float64, batchBytes, brokers int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.compressed > 0 {
		latest := max(1, float64(f.decoded)/float64(f.compressed))
		f.growth = max(latest, (f.growth+latest)/2)
		f.batchBytes = max(f.largest, (f.batchBytes+f.largest)/2)
		f.compressed, f.decoded, f.largest = 0, 0, 0
	}
	return f.growth, f.batchBytes, len(f.brokers)
}

// sizeFetches sets the size of the client's next fetches. It returns how many records the next poll may take.
func (m *member) sizeFetches() (records int) {
	m.mu.Lock()
	buffer, step, partitions := 0, 0, len(m.assigned)
	for _, st := range m.streams {
		buffer += st.account.ClientBytes()
	}
	for _, a := range m.assigned {
		messages, bytes := a.memory.Step()
		records, step = max(records, messages), max(step, bytes)
	}
	m.mu.Unlock()
	if growth, batchBytes, brokers := m.fetched.read(); growth > 0 {
		ofBroker := max(buffer, minBufferBytes) / max(1, min(brokers, partitions))
		total := max(1, min(int(float64(ofBroker)/growth), fetchBytes))
		// Only the first partition of an answer gets a batch that exceeds the limit of a partition.
		each := max(min(int(float64(2*step)/growth), fetchPartitionBytes), batchBytes+batchBytes/8)
		m.client.UpdateFetchMaxBytes(int32(total), int32(min(each, total)))
	}
	return max(1, records)
}
