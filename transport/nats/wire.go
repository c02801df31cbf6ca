package nats

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"net/url"
	"strings"

	"github.com/ThreeDotsLabs/watermill/message"
	natsgo "github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/seambus/seambus/event"
)

const (
	// uuidHeader is the header in which watermill-nats stores a message's UUID.
	uuidHeader = "_watermill_message_uuid"
	// escapedHeader has the metadata that a header would not carry unchanged, as the query of a URL.
	escapedHeader = "Seambus-Escaped"
)

func encode(msg *message.Message) *natsgo.Msg {
	header, escaped := make(natsgo.Header, len(msg.Metadata)+1), url.Values{}
	set := func(name, value string) {
		if plainName(name) && !strings.ContainsAny(value, "\r\n") && strings.TrimSpace(value) == value {
			header.Set(name, value)
		} else {
			escaped.Set(name, value)
		}
	}
	for name, value := range msg.Metadata {
		set(name, value)
	}
	set(uuidHeader, msg.UUID)
	if len(escaped) > 0 {
		header.Set(escapedHeader, escaped.Encode())
	}
	return &natsgo.Msg{Header: header, Data: msg.Payload}
}

// plainName reports whether name is a valid header without a meaning for server or client.
// Nats-Rollup, for example, would delete messages.
func plainName(name string) bool {
	odd := func(r rune) bool { return r <= ' ' || r > '~' || strings.ContainsRune(`"(),/:;<=>?@[\]{}`, r) }
	return name != "" && name != "Status" && name != escapedHeader && !strings.HasPrefix(name, "Nats-") && !strings.ContainsFunc(name, odd)
}

// size returns the bytes that count against the server's max_payload.
func size(msg *message.Message) int { return encode(msg).Size() }

// record is a message of a stream.
type record struct {
	seq      uint64
	id       string
	metadata message.Metadata
	payload  []byte
	bytes    int
}

// decode accepts any message.
func decode(raw *jetstream.RawStreamMsg) *record {
	r := &record{seq: raw.Sequence, metadata: make(message.Metadata, len(raw.Header)), payload: raw.Data, bytes: len(raw.Data)}
	for name, values := range raw.Header {
		r.metadata[name] = values[0]
		r.bytes += len(name) + len(values[0])
	}
	if escaped, err := url.ParseQuery(r.metadata[escapedHeader]); err == nil {
		delete(r.metadata, escapedHeader)
		for name, values := range escaped {
			r.metadata[name] = values[0]
		}
	}
	if r.id = cmp.Or(r.metadata[uuidHeader], r.metadata[event.MetaID]); r.id == "" {
		r.id = fmt.Sprintf("nats:%d:%d", raw.Sequence, raw.Time.UnixNano()) // the same at every delivery
	}
	delete(r.metadata, uuidHeader)
	return r
}

func (r *record) key() string { return r.metadata[event.MetaPartitionKey] }

// message copies everything that a handler could change, because r may be delivered again.
func (r *record) message() *message.Message {
	msg := message.NewMessage(r.id, bytes.Clone(r.payload))
	msg.Metadata = maps.Clone(r.metadata)
	return msg
}
