package sqs

import (
	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/aws/aws-sdk-go-v2/aws"

	"github.com/seambus/seambus/transport/internal/brokers"
)

// ClientOf returns t's SQS client.
func ClientOf(t *Transport) Client { return t.client }

// Crash ends t's members of a group without a shutdown, as if their process were killed.
func Crash(t *Transport, group string) {
	for _, s := range t.subscribers.List() {
		if s.Group() == group {
			s.Crash()
		}
	}
}

const (
	AttrUUID       = attrUUID
	AttrMore       = attrMore
	AttrHeaders    = attrHeaders
	AttrPayload    = attrPayload
	PackingReserve = brokers.SQSPackingReserve
)

// Pack returns the body that is sent, and each attribute's value as text.
func Pack(msg *message.Message) (string, map[string]string) {
	p := pack(msg, false)
	attrs := make(map[string]string)
	for name, a := range p.attrs {
		attrs[name] = aws.ToString(a.StringValue) + string(a.BinaryValue)
	}
	return p.body, attrs
}

// Repack packs and unpacks msg.
func Repack(msg *message.Message) *message.Message {
	p := pack(msg, false)
	return unpack(p.body, p.attrs)
}

// UnpackHeaders unpacks a message whose packed headers are b.
func UnpackHeaders(b []byte) *message.Message {
	attrs := make(attributes)
	attrs.addBinary(attrHeaders, b)
	return unpack("body", attrs)
}

// PackedSize returns the size of msg as SQS counts it.
func PackedSize(msg *message.Message) int { return pack(msg, false).size() }

// IDs returns the message group and deduplication ids.
func IDs(key, id, generation string) (group, dedup string) {
	return groupID(key, id), dedupID(id, generation)
}

// Hash returns the deduplication id that SQS gives to a body with content-based deduplication.
func Hash(s string) string { return hash(s) }

const FanoutMessageBytes = fanoutMessageBytes

const DefaultLease = defaultLease
