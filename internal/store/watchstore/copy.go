package watchstore

import (
	"bytes"
	"encoding/json"
	"time"
	"unicode/utf8"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/events/metadata"
)

// Copy is a message of the broker.
type Copy struct {
	UUID      string
	Key       string // on the broker
	Metadata  map[string]string
	Payload   []byte
	Published time.Time // zero if it is unknown
	Event     Event
}

// Event names the event of a copy for package erase, which does not have the program's decoder.
type Event struct {
	Source string `json:"source"`
	ID     string `json:"id"`
	Key    string `json:"key"`
	Type   string `json:"type"`
}

// header is the column header. The first format has only the first four fields.
type header struct {
	UUID      string            `json:"uuid"`
	Key       string            `json:"key"`
	Metadata  map[string]string `json:"metadata"`
	Event     Event             `json:"event"`
	Published int64             `json:"published,omitzero"`
	NoPayload bool              `json:"no_payload,omitzero"` // nil and not empty, as in a tombstone of Kafka
	Exact     *exact            `json:"exact,omitzero"`
}

// exact has the first three fields of a header again, if JSON may have damaged them.
type exact struct {
	UUID     []byte         `json:"uuid"`
	Key      []byte         `json:"key"`
	Metadata metadata.Pairs `json:"metadata"`
}

func (c *Copy) header() ([]byte, error) {
	h := header{UUID: c.UUID, Key: c.Key, Metadata: c.Metadata, Event: c.Event, Published: dialect.Micros(c.Published), NoPayload: c.Payload == nil}
	text, err := json.Marshal(h)
	if err != nil || !damaged(text) {
		return text, err
	}
	h.Exact = &exact{[]byte(c.UUID), []byte(c.Key), metadata.PairsOf(c.Metadata)}
	return json.Marshal(h)
}

// damaged reports whether JSON may have replaced a byte that is not UTF-8. Go 1.26 writes an escape for
// such a byte. Go 1.27 writes the character U+FFFD, as it does for that character itself.
func damaged(text []byte) bool {
	escape := []byte(`\ufffd`)
	return bytes.ContainsRune(text, utf8.RuneError) ||
		bytes.Contains(text, escape) && bytes.Contains(bytes.ReplaceAll(text, []byte(`\\`), nil), escape)
}

// readHeader completes c, which has its payload.
func (c *Copy) readHeader(text []byte) error {
	var h header
	if err := json.Unmarshal(text, &h); err != nil {
		return err
	}
	c.UUID, c.Key, c.Metadata, c.Event, c.Published = h.UUID, h.Key, h.Metadata, h.Event, dialect.Time(h.Published)
	if h.NoPayload {
		c.Payload = nil
	} else if c.Payload == nil { // drivers differ
		c.Payload = []byte{}
	}
	if h.Exact != nil {
		c.UUID, c.Key, c.Metadata = string(h.Exact.UUID), string(h.Exact.Key), h.Exact.Metadata.Map()
	}
	return nil
}
