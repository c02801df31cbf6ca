package event

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/ThreeDotsLabs/watermill/message"
)

const (
	frameBytes      = 5   // a zero byte and the schema's id
	maxFrameIndexes = 100 // one for each level of nested declarations in a .proto file
)

// Confluent returns a [Decoder] for JSON and protobuf messages written by Confluent Schema Registry
// serializers. It strips the Confluent framing, if present, and then reads the envelope with next,
// or with [FromMessage] if next is nil. An envelope without a type is assigned defaultType, unless
// the message is a tombstone, whose type remains unknown; see [Decoder].
//
// The decoder does not contact the registry, and leaves Avro to package avroevent. If a topic has
// several types and its messages have no ce_type header, next must set the type. It can read the framing's
// values from the metadata: "confluent_schema_id" and, for protobuf, "confluent_message_indexes"
// (for example, "0" or "1.0").
func Confluent(defaultType string, next Decoder) Decoder {
	if next == nil {
		next = FromMessage
	}
	return func(msg *message.Message) (*Envelope, error) {
		plain, err := unframe(msg)
		if err != nil {
			return nil, Contract(err)
		}
		env, err := next(plain)
		if err != nil || env == nil || env.Type != "" {
			return env, err
		}
		if msg != nil && len(msg.Payload) == 0 { // protobuf would read it as an event without fields
			return nil, Contract(fmt.Errorf("event: %w; pass that decoder to event.Confluent", errTombstone))
		}
		typed := *env // next may share its envelope
		typed.Type = defaultType
		return &typed, nil
	}
}

// isFramed is never true for JSON or a protobuf message, because neither begins with a zero byte.
func isFramed(data []byte) bool { return len(data) > frameBytes && data[0] == 0 }

// unframe returns a copy of msg without the framing.
func unframe(msg *message.Message) (*message.Message, error) {
	if msg == nil || !isFramed(msg.Payload) {
		return msg, nil
	}
	plain := msg.Copy()
	plain.SetContext(msg.Context())
	plain.Payload = msg.Payload[frameBytes:]
	plain.Metadata["confluent_schema_id"] = strconv.FormatUint(uint64(binary.BigEndian.Uint32(msg.Payload[1:])), 10)
	if json.Valid(trimMark(plain.Payload)) {
		return plain, nil
	}
	indexes, rest, ok := cutIndexes(plain.Payload)
	if !ok {
		return nil, errors.New("event: the payload has Confluent's framing, but neither valid JSON nor protobuf follows it (for Avro, use package avroevent instead of this decoder)")
	}
	plain.Metadata["confluent_message_indexes"], plain.Payload = indexes, rest
	return plain, nil
}

// cutIndexes reads the place of a message in its .proto file: a count and as many indexes, all as
// zigzag varints. The count zero is short for the first message.
func cutIndexes(data []byte) (indexes string, rest []byte, ok bool) {
	count, n := binary.Varint(data)
	if n <= 0 || count < 0 || count > maxFrameIndexes {
		return "", nil, false
	}
	if data = data[n:]; count == 0 {
		return "0", data, true
	}
	parts := make([]string, count)
	for i := range parts {
		index, n := binary.Varint(data)
		if n <= 0 || index < 0 {
			return "", nil, false
		}
		parts[i], data = strconv.FormatInt(index, 10), data[n:]
	}
	return strings.Join(parts, "."), data, true
}

// nameFraming adds the framing to err, if data seems to have one.
func nameFraming(err error, data []byte) error {
	if !isFramed(data) {
		return err
	}
	return fmt.Errorf("the payload seems to have the framing of Confluent's Schema Registry (read it with the decoder event.Confluent, or with package avroevent if it is Avro): %w", err)
}
