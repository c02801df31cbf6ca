package bus_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
)

func passingOn(change func(*message.Message) *message.Message) message.HandlerMiddleware {
	return func(next message.HandlerFunc) message.HandlerFunc {
		return func(msg *message.Message) ([]*message.Message, error) { return next(change(msg)) }
	}
}

func TestKeyKeepsItsOrderIfAMiddlewarePassesOnACopyWithoutAContext(t *testing.T) {
	t.Parallel()
	copies := passingOn((*message.Message).Copy)
	renames := passingOn(func(msg *message.Message) *message.Message {
		other := msg.Copy()
		other.UUID = event.NewID()
		return other
	})
	rewrites := passingOn(func(msg *message.Message) *message.Message {
		msg.Metadata.Set("region", "eu")
		msg.Payload = append(bytes.Clone(msg.Payload), ' ')
		return msg
	})
	appends := passingOn(func(msg *message.Message) *message.Message { // the second pass of an event would change it again
		other := msg.Copy()
		other.Metadata.Set("region", msg.Metadata["region"]+"eu")
		return other
	})
	for name, c := range map[string]struct {
		with   bus.Option
		region string
	}{
		"outer":             {bus.WithMiddleware(copies), ""},
		"inner":             {bus.WithInnerMiddleware(copies), ""},
		"with another UUID": {bus.WithMiddleware(renames), ""},
		"changed":           {bus.WithMiddleware(appends), "eu"},
		"changed later":     {bus.WithMiddleware(copies, rewrites, copies), "eu"},
	} {
		synctest.Test(t, func(t *testing.T) {
			f, log := newFlow(t), new(await.Buffer)
			b := newBus(t, f.tr, bus.WithInbox(f.in), c.with, bus.WithLogger(slog.New(slog.NewTextHandler(log, nil))))
			var handled await.Buffer
			worksFrom := time.Now().Add(10 * time.Second)
			bus.Handle(b, f.topic, "kitchen", func(ctx context.Context, e placed) error {
				if env, ok := event.FromContext(ctx); !ok || env.Metadata["region"] != c.region || inbox.Tx(ctx) == nil {
					t.Errorf("%s: the handler lacks the copy's envelope, or its transaction", name)
				}
				if e.N == 1 && time.Now().Before(worksFrom) {
					return errors.New("not now")
				}
				_, err := fmt.Fprint(&handled, e.N, " ")
				return err
			}, bus.Ignore[delivered]())
			r := start(t, b)
			for n := range uint64(2) {
				must(t, b.Publish(t.Context(), f.topic, placed{OrderID: 1, N: n + 1}))
			}
			await.Virtual(3 * time.Minute)
			r.mustStop(t)
			if handled.String() != "1 2 " || strings.Contains(log.String(), "without calling its handler") {
				t.Errorf("%s: handled %q, want 1 and then 2, and no false warning:\n%.2000s", name, &handled, log)
			}
		})
	}
}
