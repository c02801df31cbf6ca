package middleware

import (
	"errors"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/events/header"
)

// Decrypt returns a handler for a standalone Watermill router that calls h with a decrypted copy of
// each encrypted event. Other messages reach h unchanged. For its errors, see
// [event.Envelope.Decrypt]. The messages of h's errors and panics are hidden; see [event.Disclose].
//
// Decrypt wraps a handler rather than being middleware, because the inbox and [DeadLetter] must
// never see the decrypted message. Only h's return value matters, so calling Ack or Nack on the
// copy has no effect.
func Decrypt(keys event.Keys, h message.NoPublishHandlerFunc) message.NoPublishHandlerFunc {
	if h == nil {
		return func(*message.Message) error { return errors.New("middleware: decrypt: handler is nil") }
	}
	recovered := Recover()(func(msg *message.Message) ([]*message.Message, error) { return nil, h(msg) })
	return func(msg *message.Message) error {
		if outer := (event.Envelope{ContentType: msg.Metadata[header.ContentType], Data: msg.Payload}); !outer.Encrypted() {
			return h(msg)
		}
		env, err := event.Of(msg)
		if err == nil {
			env, err = env.Decrypt(msg.Context(), keys)
		}
		if err != nil {
			return err
		}
		plain := env.Message()
		plain.UUID = msg.UUID
		plain.SetContext(msg.Context())
		event.Attach(plain, func(*message.Message) (*event.Envelope, error) { return env, nil })
		_, err = recovered(plain)
		return consume.Conceal(consume.Single(err))
	}
}
