package bus

import (
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/transport"
)

// parkLongDelays moves an event into the inbox if the delay before its next attempt is too long for
// the broker. Later events of its key wait behind it in the inbox. When the delay is over, the inbox
// delivers them in order.
func (b *Bus) parkLongDelays(s *subscription) message.HandlerMiddleware {
	caps := b.transport.Capabilities()
	return func(next message.HandlerFunc) message.HandlerFunc {
		return func(msg *message.Message) ([]*message.Message, error) {
			out, err := next(msg)
			d, ok := transport.FromContext(msg.Context())
			if err == nil || !ok || msg.Context().Err() != nil || !tooLong(err, d.Delay(), caps) {
				return out, err
			}
			parked, parkErr := s.shared.inbox.Delay(msg, d.Delay())
			switch {
			case parkErr != nil:
				d.SetDelay(min(d.Delay(), caps.MaxDelay)) // the event may arrive too early, and is then delayed again
				return nil, errors.Join(err, parkErr)
			case parked:
				consume.Note(msg, consume.Delayed)
				return nil, nil
			default:
				return nil, err
			}
		}
	}
}

// tooLong reports whether an event that failed with err should wait in the inbox. If the broker
// supports the delay, only a delay of [RetryAfter] counts. Delays of the retry policy stay on the
// broker: while a system that the handlers need is down, all events have them, and the broker stops
// delivering more. The inbox would store the whole topic.
func tooLong(err error, delay time.Duration, caps transport.Capabilities) bool {
	asked, _ := event.Delay(err)
	return delay > caps.MaxDelay || caps.LongDelay > 0 && asked > caps.LongDelay
}

var errNotYet = errors.New("bus: the delay before the next attempt is not over")

// enforceLongDelays is used without an inbox. If the transport delivers an event before the delay of
// its last attempt is over, the event is not handled but delayed again. The delays are kept in
// memory, so another process that receives the event handles it at once.
func (b *Bus) enforceLongDelays() message.HandlerMiddleware {
	var mu sync.Mutex
	due, most := make(map[string]time.Time), b.transport.Capabilities().MaxDelay
	return func(next message.HandlerFunc) message.HandlerFunc {
		return func(msg *message.Message) ([]*message.Message, error) {
			d, ok := transport.FromContext(msg.Context())
			if !ok || msg.UUID == "" {
				return next(msg)
			}
			mu.Lock()
			at, waits := due[msg.UUID]
			mu.Unlock()
			if waits && time.Now().Before(at) {
				d.SetDelay(time.Until(at))
				return nil, errNotYet
			}
			out, err := next(msg)
			if err != nil && d.Delay() > most {
				now := time.Now()
				mu.Lock()
				defer mu.Unlock()
				maps.DeleteFunc(due, func(_ string, at time.Time) bool { return at.Before(now) })
				due[msg.UUID] = now.Add(d.Delay())
			}
			return out, err
		}
	}
}
