package consume

import (
	"context"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
)

// InPlainRouter reports whether ctx belongs to a handler of a Watermill router that is not a bus's.
func InPlainRouter(ctx context.Context) bool {
	if s := From(ctx); s != nil && s.InBus {
		return false
	}
	return message.HandlerNameFromCtx(ctx) != "" || message.SubscribeTopicFromCtx(ctx) != ""
}

// publishPatience limits the wait for a message that is never settled, such as a middleware's copy.
const publishPatience = time.Minute

// AwaitPublished reports whether the router has published the messages that the handler of msg has
// returned. A router does so after all middleware has returned, and then acknowledges msg. The
// context of msg is of no use here, because a middleware may cancel it before.
func AwaitPublished(msg *message.Message) bool {
	select {
	case <-msg.Acked():
		return true
	case <-msg.Nacked():
	case <-time.After(publishPatience):
	}
	return false
}
