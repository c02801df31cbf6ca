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

func TestOnlyASubscriptionWithMiddlewareGetsACopyOfThePayload(t *testing.T) {
	t.Parallel()
	passOn := func(h message.HandlerFunc) message.HandlerFunc { return h }
	for name, opts := range map[string][]bus.Option{"none": nil, "outer": {bus.WithMiddleware(passOn)}, "inner": {bus.WithInnerMiddleware(passOn)}} {
		synctest.Test(t, func(t *testing.T) {
			tr := memory.New()
			defer tr.Close()
			b, err := bus.New(tr, opts...)
			must(t, err)
			var payloads []*byte // of each attempt
			bus.Subscribe(b, event.NewTopic("orders"), "audit", bus.OnAny(func(_ context.Context, e *event.Envelope) error {
				if payloads = append(payloads, &e.Data[0]); len(payloads) == 1 {
					return errors.New("the first attempt fails")
				}
				return nil
			}))
			ended := make(chan error)
			go func() { ended <- b.Run(t.Context()) }()
			<-b.Ready()
			must(t, tr.Publisher().Publish("orders", (&event.Envelope{ID: "1", Source: "shop", Type: "order.placed", Data: []byte("{}")}).Message()))
			await.Virtual(time.Minute)
			must(t, errors.Join(b.Shutdown(t.Context()), <-ended))
			if len(payloads) != 2 || (payloads[0] == payloads[1]) != (opts == nil) {
				t.Errorf("middleware %s: the attempts have got the payloads at %v", name, payloads)
			}
		})
	}
}
