package event

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/events/metadata"
)

// Decoder returns next, extended by what t knows about the messages of other producers: the names of
// [Topic.WithCQRS], and the type and version in a body. A nil Decoder stands for [FromMessage].
func (internals) Decoder(t *Topic, next Decoder) Decoder {
	if t == nil {
		return next
	}
	if _, describes := t.codecs[0].(selfDescribing); !describes && t.cqrs.wires == nil && t.versioned == nil {
		return next
	}
	if next == nil {
		next = FromMessage
	}
	return func(msg *message.Message) (*Envelope, error) {
		env, err := next(msg)
		if err != nil || env == nil {
			return env, err
		}
		if env, err = t.withPayloadType(t.cqrs.typed(env)); err != nil {
			return nil, err
		}
		return t.withVersion(env, msg)
	}
}

// withPayloadType returns env with the type that the codec finds in its payload, if env has none.
func (t *Topic) withPayloadType(env *Envelope) (*Envelope, error) {
	codec, ok := t.codecs[0].(selfDescribing)
	if !ok || env.Type != "" || !isFramed(env.Data) {
		return env, nil
	}
	wire, err := codec.PayloadType(env.Data)
	if err != nil {
		return nil, unreadable(fmt.Errorf("event: decode: %w", err))
	}
	own := *env // a decoder may share its envelope
	own.Type, own.ContentType = wire, t.codecs[0].ContentType()
	return &own, nil
}

// withVersion returns env with the version in its body, if env has none and its type is [Versioned].
// Versions are compared within a key. So a message without a key also gets that of the body. One with another
// key, from the decoder or the broker, gets no version: several aggregates may share that key and its order.
func (t *Topic) withVersion(env *Envelope, msg *message.Message) (*Envelope, error) {
	if env.HasVersion || !t.versioned[env.Type] || env.Encrypted() || headersDecide(msg.Metadata) || headersDecide(env.Metadata) {
		return env, nil
	}
	e, err := t.Decode(env)
	if errors.Is(err, ErrUnavailable) {
		return nil, err
	}
	// The decoding for the handler reports other errors. Zero is what a body without the field gives.
	v, ok := e.(Versioned)
	if !ok || v.AggregateVersion() == 0 {
		return env, nil
	}
	key := metadata.KeyText(e.PartitionKey())
	if key == "" || key != cmp.Or(env.PartitionKey, metadata.KeyText(msg.Metadata[MetaPartitionKey]), key) {
		return env, nil
	}
	own := *env // a decoder may share its envelope
	own.Version, own.HasVersion, own.PartitionKey = v.AggregateVersion(), true, key
	return &own, nil
}

// headersDecide reports whether a message's version is that of its header, or none. That is so if it has the
// header, which a decoder may leave out on purpose. It is also so if it has all attributes that Seambus gives to
// its own events: a scheduled event has no version, so that it is never stale.
func headersDecide(md map[string]string) bool {
	has := func(name string) bool { return md[name] != "" }
	recorded := has(header.Source) && has(header.Subject) && has(header.Time) && has(header.CorrelationID) && !has(header.Inserted)
	return recorded || has(header.AggregateVersion)
}
