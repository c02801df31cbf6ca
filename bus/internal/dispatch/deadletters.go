package dispatch

import (
	"context"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/events/metadata"
	"github.com/seambus/seambus/middleware"
)

// DeadLetterTopic returns the topic for a subscription's dead letters if the bus has no inbox.
func DeadLetterTopic(topic, group string) string { return topic + "_" + group + "_dead" }

func (h *Host) deadLetters(s *Subscription) event.DeadLetters {
	switch {
	case s.OwnLetters():
		return s.Settings.DeadLetters
	case s.Settings.Inbox != nil:
		return inboxDeadLetters{sub: s}
	default:
		return middleware.PublishDeadLetters(h.config.Publisher, DeadLetterTopic(s.Topic.Name(), s.Group))
	}
}

// inboxDeadLetters stores the dead letters of a subscription in its inbox.
type inboxDeadLetters struct {
	sub  *Subscription
	hook consume.Hook // may be nil
}

func (l inboxDeadLetters) Put(ctx context.Context, letter *event.DeadLetter) error {
	return l.sub.Attached.Letters(l.sub.blocksKey(letter.Message, letter.Key), l.hook).Put(ctx, letter)
}

// HoldsKeys reports whether the subscription's dead letters block later events with the same key.
func (s *Subscription) HoldsKeys() bool {
	o := &s.Settings
	return o.Holds || !o.Passes && !o.AnyOrder && !o.Unversioned && o.Inbox != nil && !s.OwnLetters()
}

// blocksKey is HoldsKeys for one message. By default, a schedule's tick does not block its key, because
// one failed run would stop all later ones. A message without a key never does.
func (s *Subscription) blocksKey(msg *message.Message, key string) bool {
	return key != metadata.SharedKey && (s.Settings.Holds || s.HoldsKeys() && msg.Metadata[header.Schedule] == "")
}

// Read implements [consume.Read]. A type that only ignore_unknown covers is not readable, because
// otherwise a rollback would drop the stored events of the newer release.
func (s *Subscription) Read(msg *message.Message) (err error) {
	defer recoverPanic(&err)
	if err := s.Payloads.Load(msg.Context(), msg); err != nil {
		return err
	}
	event.Attach(msg, s.EnvelopeReader())
	env, err := event.Of(msg)
	if err != nil {
		return err
	}
	_, named := s.Handlers[env.Type]
	switch h := s.handlerOf(env.Type); {
	case h == nil && !named:
		return event.ErrUnknownType
	case h != nil && (h.raw != nil || h == s.Copier): // these receive the payload as it is
		return nil
	}
	if env, err = env.Decrypt(msg.Context(), s.Keys()); err == nil {
		_, err = s.Topic.Decode(env)
	}
	return err
}
