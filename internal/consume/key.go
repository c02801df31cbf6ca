package consume

import (
	"context"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/transport"
)

// Key identifies an event within a group. It converts to middleware.Key.
type Key struct{ Group, Source, ID, Topic string }

// KeyOf returns the key of msg. If msg has no valid envelope, the ID is its UUID, which may be empty.
func KeyOf(msg *message.Message) Key {
	if s := Find(msg); s != nil && s.attempt.Key.ID != "" {
		return s.attempt.Key
	}
	k := Key{ID: msg.UUID}
	k.Topic, k.Group = Origin(msg.Context())
	if env, err := event.Of(msg); err == nil {
		k.Source, k.ID = env.Source, Find(msg).InboxID(env.ID)
	}
	return k
}

// Origin returns the topic and group of a delivery. In a plain router the group is the name of the
// handler.
func Origin(ctx context.Context) (topic, group string) {
	if d, ok := transport.FromContext(ctx); ok {
		return d.Topic, d.Group
	}
	return message.SubscribeTopicFromCtx(ctx), message.HandlerNameFromCtx(ctx)
}

// Deliveries returns how often the broker has delivered the message of ctx, or 1 if it does not say.
func Deliveries(ctx context.Context) int {
	if d, ok := transport.FromContext(ctx); ok {
		return max(d.Deliveries, 1)
	}
	return 1
}
