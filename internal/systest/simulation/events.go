package simulation

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"sync/atomic"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/events/header"
)

// body is the content of each event. It tells handlers how to behave.
type body struct {
	Name, ID, Topic, Key string
	Version              uint64
	Script               script
	// SharedID replaces ID on the wire; see sharedids.go.
	SharedID string `json:",omitempty"`

	// Padding makes the event too large for the broker; see payloads.go.
	Padding string `json:",omitempty"`

	// original is lost in encoding, so that Validate fails only for consumers.
	original bool
	// named is not nil if the outbox must treat ID as generated; see EventID.
	named *atomic.Bool
}

// script makes the first Times calls of each group end with a failure.
type script struct {
	Failure string
	Times   int
	Work    time.Duration
	// Filtered makes a middleware drop the event.
	Filtered bool `json:",omitempty"`
	// NeedsRollout makes the older release refuse the event; see rollouts.go.
	NeedsRollout bool `json:",omitempty"`
	// Kills makes each call end its process.
	Kills bool `json:",omitempty"`

	// These two leave nothing to chance in a handler with two steps; see sharedbatches.go.
	FailsInCall     bool `json:",omitempty"`
	LosesConnection bool `json:",omitempty"` // once, after the call
}

// EventID returns an ID that the model knows. To reach the outbox's path for generated IDs, an event can
// reveal it only to the first caller, which is the encoder.
func (b body) EventID() string {
	if b.named != nil && b.named.Swap(true) {
		return ""
	}
	return cmp.Or(b.SharedID, b.ID)
}

func (b body) PartitionKey() string { return b.Key }
func (b body) content() body        { return b }

// showsVersion reports whether a consumer can take the version from the body.
func (b body) showsVersion() bool {
	return b.Version > 0 && b.Key != "" && b.Script.Failure != invalid && b.Script.Failure != validatePanic
}

// ownHeader has the id of its event. Each attempt must find it, whichever way the event has come.
const ownHeader = "scripted-id"

// An invalid event fails each time, so its script uses Times to say why. With other values Validate fails.
const (
	newerVersion = 2
	renamedField = 4 // if decode can rename a field; Times is that field, and so arrives as zero
)

func (b body) SchemaVersion() string {
	if b.original && b.Script.Failure == invalid && b.Script.Times == newerVersion {
		return "2"
	}
	return ""
}

func (b body) Validate() error {
	switch {
	case b.original:
	case b.Script.Failure == invalid && b.Script.Times != newerVersion && b.Script.Times != 0:
		return errScripted
	case b.Script.Failure == validatePanic:
		panic(errScripted)
	}
	return nil
}

var errScripted = errors.New("scripted failure")

// Two event types can have different styles of handlers. Each exists with and without a version.
type (
	placed          struct{ body }
	paid            struct{ body }
	versionedPlaced struct{ placed }
	versionedPaid   struct{ paid }
)

func (placed) EventType() string                   { return "placed" }
func (paid) EventType() string                     { return "paid" }
func (e versionedPlaced) AggregateVersion() uint64 { return e.Version }
func (e versionedPaid) AggregateVersion() uint64   { return e.Version }

type scripted interface {
	event.Event
	content() body
}

func (p *Plan) event(kind int, b body) event.Event {
	b = p.pad(b)
	b.original = true
	if p.has("encryption") && b.Script.Failure == invalid { // decryptBody knows no schema versions
		b.Script.Times = 1
	}
	if p.has("versions") {
		return []event.Event{versionedPlaced{placed{b}}, versionedPaid{paid{b}}}[kind]
	}
	return []event.Event{placed{b}, paid{b}}[kind]
}

func (p *Plan) topics() []string {
	if p.has("two-topics") {
		return []string{"orders", "returns"}
	}
	return []string{"orders"}
}

func bodyOf(payload []byte) (b body) {
	_ = json.Unmarshal(payload, &b) //nolint:musttag // the same type has written it
	return b
}

// foreignType is the header for the type in plans with decoders. Only decode can read such messages.
const foreignType = "kind"

func decode(msg *message.Message) (*event.Envelope, error) {
	switch bodyIn(msg).Script.Failure {
	case decoderError:
		return nil, errScripted
	case decoderPanic:
		panic(errScripted)
	}
	msg = msg.Copy()
	if s := bodyOf(msg.Payload).Script; s.Failure == invalid && s.Times == renamedField {
		msg.Payload = bytes.Replace(msg.Payload, []byte(`"Times"`), []byte(`"Count"`), 1)
	}
	if kind := msg.Metadata[foreignType]; kind != "" {
		msg.Metadata[header.Type] = kind
	}
	return event.FromMessage(msg)
}
