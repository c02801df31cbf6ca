package bus

import (
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/metrics"
	"github.com/seambus/seambus/middleware"
)

func (b *Bus) traceOptions() []middleware.TraceOption {
	opts := []middleware.TraceOption{middleware.WithTransport(b.transport.Capabilities().Name)}
	if b.config.baggage {
		opts = append(opts, middleware.WithBaggage())
	}
	return opts
}

func (b *Bus) measures(s *subscription) *metrics.Subscription {
	return b.meters.Subscription(s.topic.Name(), s.group, s.topic.Types(), consume.Outcomes(), event.Classes())
}

// count reports the outcome of a delivery to the metrics. env.Time is from the clock of the process
// that recorded the event. If that clock is ahead, the time until now counts as zero.
func count(m *metrics.Subscription, msg *message.Message, became *consume.State, final string) {
	ctx, eventType := became.Context, metrics.Unknown
	env, envErr := event.Of(msg)
	if envErr == nil {
		eventType = env.Type
	}
	m.Delivered(ctx, eventType, final)
	switch {
	case final == consume.Dead:
		m.Dead(ctx, eventType, event.Class(became.Cause))
	case final == consume.Handled && envErr == nil && !env.Time.IsZero() && msg.Metadata[event.MetaGeneration] == "":
		m.Handled(ctx, eventType, max(time.Since(env.Time), 0))
	}
}

// timed measures each call of h, which decodes the event and calls the handler.
func (b *Bus) timed(s *subscription, h message.HandlerFunc) message.HandlerFunc {
	if b.meters == nil {
		return h
	}
	m := b.measures(s)
	return func(msg *message.Message) (out []*message.Message, err error) {
		began, ended := time.Now(), false
		defer func() { m.Called(msg.Context(), typeOf(msg), time.Since(began), ended && err == nil) }()
		out, err = h(msg)
		ended = true
		return out, err
	}
}

func typeOf(msg *message.Message) string {
	if env, err := event.Of(msg); err == nil {
		return env.Type
	}
	return metrics.Unknown
}
