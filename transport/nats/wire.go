package nats

import (
	"cmp"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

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

func (s *Settings) encode(msg *message.Message) *natsgo.Msg {
	header, values := make(natsgo.Header, len(msg.Metadata)+1), make([]string, 0, len(msg.Metadata)+1)
	s.eachHeader(msg, func(name, value string) {
		values = append(values, value)
		header[name] = slices.Clip(values[len(values)-1:])
	})
	return &natsgo.Msg{Header: header, Data: msg.Payload}
}

// size returns the bytes that count against the server's max_payload.
func (s *Settings) size(msg *message.Message) int {
	n := len("NATS/1.0\r\n\r\n") + len(msg.Payload)
	s.eachHeader(msg, func(name, value string) { n += len(name) + len(": \r\n") + len(value) })
	return n
}

// eachHeader calls set for the headers that carry the UUID and the metadata of msg.
func (s *Settings) eachHeader(msg *message.Message, set func(name, value string)) {
	escaped := url.Values{}
	add := func(name, value string) {
		if plainName(name) && !strings.Contains(value, "\r") && !strings.Contains(value, "\n") && strings.TrimSpace(value) == value {
			set(name, value)
		} else {
			escaped.Set(name, value)
		}
	}
	binding := s.CloudEventsPrefix == bindingPrefix && msg.Metadata[event.MetaSpecVersion] != ""
	for name, value := range msg.Metadata {
		if !binding {
			add(name, value)
		} else if header, ok := bindingHeader(name); ok {
			set(header, encodeValue(value))
		} else if _, reserved := cutBindingPrefix(name); reserved { // a reader would take it for an attribute
			escaped.Set(name, value)
		} else {
			add(name, value)
		}
	}
	if contentType := msg.Metadata[contentTypeHeader]; binding && contentType != "" {
		set(bindingContentType, encodeValue(contentType))
	}
	add(uuidHeader, msg.UUID)
	if len(escaped) > 0 {
		set(escapedHeader, escaped.Encode())
	}
}

// plainName reports whether name is a valid header without a meaning for server or client.
// Nats-Rollup, for example, would delete messages.
func plainName(name string) bool {
	odd := func(r rune) bool {
		return (r < '^' || r > 'z') && (r <= ' ' || r > '~' || strings.ContainsRune(`"(),/:;<=>?@[\]{}`, r)) // most are lower case
	}
	return name != "" && name != "Status" && name != escapedHeader && !strings.HasPrefix(name, "Nats-") && !strings.ContainsFunc(name, odd)
}

// record is a message of a stream. Thousands wait in memory, so it has no map.
type record struct {
	seq       uint64
	published int64 // Unix time
	id, key   string
	metadata  [][2]string
	payload   []byte
	bytes     int
}

// pairBytes is the size of an element of a record's metadata.
const pairBytes = 32

// decode accepts any message. It changes raw's header.
func decode(raw *jetstream.RawStreamMsg) *record {
	header := raw.Header
	readBinding(header)
	if query := header.Get(escapedHeader); query != "" {
		if escaped, err := url.ParseQuery(query); err == nil {
			header.Del(escapedHeader)
			maps.Copy(header, escaped)
		}
	}
	if _, ours := header[uuidHeader]; !ours {
		header = withProperties(raw)
	}
	r := &record{
		seq: raw.Sequence, published: raw.Time.Unix(), id: cmp.Or(header.Get(uuidHeader), header.Get(event.MetaID)), key: header.Get(event.MetaPartitionKey),
		metadata: make([][2]string, 0, len(header)), payload: raw.Data, bytes: len(raw.Data),
	}
	if r.id == "" {
		r.id = fmt.Sprintf("nats:%d:%d", raw.Sequence, raw.Time.UnixNano()) // the same at every delivery
	}
	for name, values := range header {
		if name != uuidHeader {
			r.metadata = append(r.metadata, [2]string{name, values[0]})
			r.bytes += pairBytes + len(name) + len(values[0])
		}
	}
	return r
}

// withProperties returns the headers of another producer's message, and what it has besides them, for a
// decoder. A header of the same name stays.
func withProperties(raw *jetstream.RawStreamMsg) natsgo.Header {
	header := natsgo.Header{
		"nats_subject":   {raw.Subject},
		"nats_sequence":  {strconv.FormatUint(raw.Sequence, 10)},
		"nats_timestamp": {raw.Time.UTC().Format(time.RFC3339Nano)},
	}
	maps.Copy(header, raw.Header)
	return header
}

// message returns a new message, because r may be delivered again.
func (r *record) message() *message.Message {
	msg := message.NewMessage(r.id, r.payload)
	msg.Metadata = make(message.Metadata, len(r.metadata))
	for _, pair := range r.metadata {
		msg.Metadata[pair[0]] = pair[1]
	}
	return msg
}
