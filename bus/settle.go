package bus

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"sync"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/metrics"
)

// errNoVerdict is the error of a delivery that ended by a panic or runtime.Goexit, so its outcome
// is unknown. The event is delivered again.
var errNoVerdict = errors.New("bus: the delivery ended without a result")

// settle is the middleware that decides whether a delivery is acknowledged. An event is
// acknowledged only if its handler returned nil, or if an inner middleware has noted another
// outcome in the delivery's [consume.State]: duplicate, stale, ignored, held, delayed or dead. If
// a user's middleware drops an event without noting an outcome, the outcome is "skipped". settle
// counts each outcome and logs unexpected ones.
//
// settle also reads the envelope, once for the whole chain. If the lease of the message was lost
// before it arrives here, no attempt is counted.
func (b *Bus) settle(s *subscription) message.HandlerMiddleware {
	var m *metrics.Subscription
	if b.meters != nil {
		m = b.measures(s)
	}
	log := &surprises{log: b.config.logger, sub: s}
	return func(next message.HandlerFunc) message.HandlerFunc {
		return func(msg *message.Message) (out []*message.Message, err error) {
			if ctx := msg.Context(); ctx.Err() != nil {
				return nil, context.Cause(ctx)
			}
			event.Attach(msg, s.decoder)
			outer := msg.Context()
			became := consume.Of(msg)
			became.Outcome = consume.Skipped
			if m != nil {
				m.Taken(outer, 1)
			}
			err = errNoVerdict
			defer func() {
				final := became.Final(err)
				if m != nil {
					m.Taken(outer, -1)
					count(m, msg, became, final)
				}
				log.tell(msg, final)
				msg.SetContext(outer)
			}()
			if env, envErr := event.Of(msg); envErr == nil && s.ignores(env) {
				consume.Note(msg, consume.Ignored)
				return nil, nil
			}
			out, err = next(msg)
			return out, err
		}
	}
}

const (
	surpriseEvery = time.Minute
	maxSurprises  = 100 // maximum number of outcomes and types that are logged per minute; a foreign producer may send any number of types
)

// surprises logs events that were acknowledged without a handler call when a user may not expect
// this. It logs each combination of outcome and type once per surpriseEvery.
type surprises struct {
	log *slog.Logger
	sub *subscription

	mu   sync.Mutex
	told map[[2]string]time.Time
}

func (l *surprises) tell(msg *message.Message, final string) {
	if final != consume.Stale && final != consume.Ignored && final != consume.Skipped {
		return
	}
	env, err := event.Of(msg)
	if err != nil {
		env = &event.Envelope{ID: msg.UUID}
	}
	if _, listed := l.sub.handlers[env.Type]; final == consume.Ignored && listed || !l.due(final, env.Type) {
		return
	}
	l.log.LogAttrs(msg.Context(), slog.LevelWarn, "event acknowledged without its handler", slog.String("outcome", final),
		slog.String("topic", l.sub.topic.Name()), slog.String("group", l.sub.group), slog.String("event_type", env.Type),
		slog.String("event_id", env.ID))
}

func (l *surprises) due(final, eventType string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	now, what := time.Now(), [2]string{final, eventType}
	maps.DeleteFunc(l.told, func(_ [2]string, at time.Time) bool { return now.Sub(at) >= surpriseEvery })
	if _, recent := l.told[what]; recent || len(l.told) >= maxSurprises {
		return false
	}
	if l.told == nil {
		l.told = make(map[[2]string]time.Time)
	}
	l.told[what] = now
	return true
}
