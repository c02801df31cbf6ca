package bus_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport/memory"
)

func TestRetryGetsThePayloadThatAnAttemptHasOverwritten(t *testing.T) {
	t.Parallel()
	const payload = `{"order": "41"}`
	for _, by := range []string{"middleware", "inner middleware", "decoder", "raw handler"} {
		synctest.Test(t, func(t *testing.T) {
			var got []string
			overwrite := func(data []byte) error {
				got = append(got, string(data))
				clear(data)
				return bus.Unavailable(errors.New("the attempt fails"))
			}
			middleware := func(message.HandlerFunc) message.HandlerFunc {
				return func(msg *message.Message) ([]*message.Message, error) { return nil, overwrite(msg.Payload) }
			}
			typed := bus.On(func(context.Context, placed) error { return nil })
			opts := map[string][]bus.SubscribeOption{
				"middleware":       {typed, bus.WithMiddleware(middleware)},
				"inner middleware": {typed, bus.WithInnerMiddleware(middleware)},
				"decoder":          {typed, bus.WithDecoder(func(msg *message.Message) (*event.Envelope, error) { return nil, overwrite(msg.Payload) })},
				"raw handler":      {bus.OnAny(func(_ context.Context, e *event.Envelope) error { return overwrite(e.Data) })},
			}
			tr := memory.New()
			defer tr.Close()
			b, err := bus.New(tr)
			must(t, err)
			bus.Subscribe(b, event.NewTopic("orders", placed{}), "audit", opts[by]...)
			ended := make(chan error)
			go func() { ended <- b.Run(t.Context()) }()
			<-b.Ready()
			must(t, tr.Publisher().Publish("orders", (&event.Envelope{ID: "1", Source: "shop", Type: placed{}.EventType(), Data: []byte(payload)}).Message()))
			await.Virtual(time.Minute)
			must(t, errors.Join(b.Shutdown(t.Context()), <-ended))
			if len(got) < 2 || got[len(got)-1] != payload {
				t.Errorf("after a change by the %s, the attempts have got %q", by, got)
			}
		})
	}
}
