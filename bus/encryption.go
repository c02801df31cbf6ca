package bus

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/parts"
	"github.com/seambus/seambus/internal/seal"
)

// A message keeps its ciphertext during the whole delivery, so the inbox and the dead letters never get
// the plaintext. Only the text of an error could carry it there.

// WithEncryption applies [event.Topic.WithEncryption] to the topic with this name, for handlers and
// [Bus.Publish]. Use it for settings from a file; outboxes and the inbox then need their own option.
func WithEncryption(topic string, keys event.Keys) Option {
	return busOption(func(c *config) {
		c.errs = append(c.errs, parts.TopicKeys{topic: keys}.Check())
		c.shared.keys = c.shared.keys.With(topic, keys)
	})
}

// keys returns nil if the topic is not encrypted.
func (s *subscription) keys() event.Keys {
	if keys := s.shared.keys[s.topic.Name()]; keys != nil {
		return keys
	}
	return s.topic.Keys()
}

// addOverhead gives env the size that it has on the broker.
func (s *subscription) addOverhead(env *event.Envelope) {
	if s.keys() != nil {
		env.Data = append(env.Data, make([]byte, seal.Overhead(s.topic.ContentType(env.Type)))...)
		env.ContentType = seal.ContentType
	}
}

var errUndecodable = event.Disclose(errors.New("the decrypted payload cannot be decoded or is not valid"))

// open returns the event in env, which is the envelope of msg.
func (c *consumer) open(ctx context.Context, msg *message.Message, env *event.Envelope) (e event.Event, err error) {
	encrypted := env.Encrypted()
	if encrypted {
		if env, err = env.Decrypt(ctx, c.keys()); err != nil {
			return nil, err
		}
		consume.Of(msg).Decrypted = true
	} else if c.keys() != nil && !c.sawPlain.Swap(true) { // it may be old, or its producer may lack the setting
		c.log.Warn("plain event on an encrypted topic", "topic", c.topic.Name(), "source", env.Source, "event_id", env.ID, "recorded", env.Time)
	}
	if e, err = c.topic.Decode(env); err != nil && encrypted {
		return nil, fmt.Errorf("%w: %w", errUndecodable, err)
	}
	return e, err
}

func decrypted(msg *message.Message) bool { return consume.Of(msg).Decrypted }

// shareDecrypted marks all events of a batch if one was decrypted, because each may get the error of the
// batch.
func shareDecrypted(msgs []*message.Message) {
	if slices.ContainsFunc(msgs, decrypted) {
		for _, msg := range msgs {
			consume.Of(msg).Decrypted = true
		}
	}
}

// conceal hides the text of err if one of msgs was decrypted. Call it outside the inbox's transaction:
// the inbox reads the texts of errors, and the error of a commit may quote what the handler has written.
func conceal(err error, msgs ...*message.Message) error {
	if err != nil && slices.ContainsFunc(msgs, decrypted) {
		return consume.Conceal(err)
	}
	return err
}
