package consume

import (
	"errors"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/events/header"
)

// IsTombstone reports whether msg has no payload, and neither its headers nor its decoder gave it a
// type. env is the envelope of msg.
func IsTombstone(msg *message.Message, env *event.Envelope) bool {
	return env.Type == "" && header.IsTombstone(msg.Metadata, msg.Payload)
}

// PassTombstones returns a decoder for a subscription that accepts unknown types. If decode refuses
// a tombstone, as most decoders do, the result reads it as an event without a type.
func PassTombstones(decode event.Decoder) event.Decoder {
	if decode == nil {
		return nil
	}
	return func(msg *message.Message) (env *event.Envelope, err error) {
		if !header.IsTombstone(msg.Metadata, msg.Payload) {
			return decode(msg)
		}
		defer func() {
			_ = recover() // a decoder may index the empty payload
			usable := err == nil && env != nil && env.ID != ""
			if typed := env != nil && env.Type != ""; !usable && !typed && !errors.Is(err, event.ErrUnavailable) {
				env, err = event.FromMessage(msg)
			}
		}()
		return decode(msg)
	}
}
