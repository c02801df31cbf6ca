package kafka

import (
	"fmt"
	"hash/fnv"
	"strconv"
	"strings"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/events/metadata"
	"github.com/seambus/seambus/transport"
)

// uuidHeader is the header in which watermill-kafka stores a message's UUID.
const uuidHeader = "_watermill_message_uuid"

// encode returns the record of msg. The record shares no memory with msg, because the client may
// still send it after Publish has returned an error.
func encode(topic string, msg *message.Message) (*kgo.Record, error) {
	if _, taken := msg.Metadata[uuidHeader]; taken {
		return nil, fmt.Errorf("%w: metadata %q is reserved for the message's UUID", transport.ErrRefused, uuidHeader)
	}
	key := transport.Key(msg)
	size := len(msg.UUID) + len(key) + len(msg.Payload)
	for _, v := range msg.Metadata {
		size += len(v)
	}
	buf := make([]byte, 0, size) // has room for everything, so the slices that are taken from it stay valid
	cut := func(s string) []byte {
		start := len(buf)
		buf = append(buf, s...)
		return buf[start:len(buf):len(buf)]
	}
	rec := &kgo.Record{Topic: topic, Headers: make([]kgo.RecordHeader, 1, 1+len(msg.Metadata))}
	rec.Headers[0] = kgo.RecordHeader{Key: uuidHeader, Value: cut(msg.UUID)}
	for k, v := range msg.Metadata {
		if k == event.MetaPartitionKey && metadata.KeyText(v) != v {
			continue // only the record's key holds it, because CloudEvents attributes are text
		}
		rec.Headers = append(rec.Headers, kgo.RecordHeader{Key: k, Value: cut(v)})
	}
	if key != "" {
		rec.Key = cut(key)
	}
	start := len(buf)
	buf = append(buf, msg.Payload...)
	rec.Value = buf[start:len(buf):len(buf)] // never nil, because a nil value is a tombstone
	return rec, nil
}

// recordBytes returns the maximum size of a batch that contains only rec.
func recordBytes(rec *kgo.Record) int {
	const batchHeader, perRecord, perHeader = 61, 26, 10
	n := batchHeader + perRecord + len(rec.Key) + len(rec.Value)
	for _, h := range rec.Headers {
		n += perHeader + len(h.Key) + len(h.Value)
	}
	return n
}

// decode returns a message for any record. It shares the payload.
func decode(rec *kgo.Record) *message.Message {
	msg := message.NewMessage("", rec.Value)
	values, ours := headerValues(rec), false
	for _, h := range rec.Headers {
		value := values[:len(h.Value)]
		values = values[len(h.Value):]
		if h.Key == uuidHeader {
			msg.UUID, ours = value, true
			continue
		}
		msg.Metadata[h.Key] = value
	}
	if !ours {
		addProperties(msg.Metadata, rec)
	}
	if msg.UUID == "" {
		msg.UUID = msg.Metadata[event.MetaID]
	}
	if msg.UUID == "" {
		msg.UUID = position(rec)
	}
	if len(rec.Key) > 0 && msg.Metadata[event.MetaPartitionKey] == "" {
		msg.Metadata[event.MetaPartitionKey] = string(rec.Key)
	}
	return msg
}

// published returns when the broker got rec, or zero. Another producer may give a new record an old
// timestamp, as Kafka Streams does, unless the topic has message.timestamp.type=LogAppendTime.
func published(rec *kgo.Record) time.Time {
	const logAppendTime = 1
	ours := len(rec.Headers) > 0 && rec.Headers[0].Key == uuidHeader
	if rec.Timestamp.Unix() > 0 && (ours || rec.Attrs.TimestampType() == logAppendTime) {
		return rec.Timestamp
	}
	return time.Time{}
}

// addProperties adds what a record of another producer has besides its headers, for a decoder. A header
// of the same name stays.
func addProperties(md message.Metadata, rec *kgo.Record) {
	add := func(name, value string) {
		if _, taken := md[name]; value != "" && !taken {
			md[name] = value
		}
	}
	if md[event.MetaPartitionKey] != "" { // otherwise the record's key becomes the partition key
		add("kafka_key", string(rec.Key))
	}
	add("kafka_partition", strconv.Itoa(int(rec.Partition)))
	add("kafka_offset", strconv.FormatInt(rec.Offset, 10))
	add("kafka_timestamp", rec.Timestamp.UTC().Format(time.RFC3339Nano))
}

// headerValues returns the values of all headers as one string. The values are parts of it, which
// saves an allocation for each header.
func headerValues(rec *kgo.Record) string {
	n := 0
	for _, h := range rec.Headers {
		n += len(h.Value)
	}
	var all strings.Builder
	all.Grow(n)
	for _, h := range rec.Headers {
		all.Write(h.Value)
	}
	return all.String()
}

// position returns an id for a record that has none. It is the same at every delivery, and short
// enough for an id. It contains the record's time, because a topic that was deleted and created
// again uses the same offsets for other records.
func position(rec *kgo.Record) string {
	topic := rec.Topic
	if len(topic) > 200 {
		h := fnv.New64a()
		_, _ = h.Write([]byte(topic))
		topic = fmt.Sprintf("%s~%x", topic[:180], h.Sum64())
	}
	return fmt.Sprintf("%s:%d:%d:%d", topic, rec.Partition, rec.Offset, rec.Timestamp.UnixMilli())
}

// orderKey returns the key that rec is ordered by: the record's key, or the key that a producer set
// only in a header.
func orderKey(rec *kgo.Record) []byte {
	if len(rec.Key) > 0 {
		return rec.Key
	}
	for _, h := range rec.Headers {
		if h.Key == event.MetaPartitionKey {
			return h.Value
		}
	}
	return nil
}
