package bus_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/internal/testkit/await"
)

// passOnly returns a middleware that skips the events for which passes is false.
func passOnly(passes func(*message.Message) bool) message.HandlerMiddleware {
	return func(next message.HandlerFunc) message.HandlerFunc {
		return func(msg *message.Message) ([]*message.Message, error) {
			if !passes(msg) {
				return nil, nil
			}
			return next(msg)
		}
	}
}

func TestMiddlewareSkipsOnlyEventsThatHaveNotFailed(t *testing.T) {
	t.Parallel()
	errTax, errMinor := errors.New("the tax service answers 503"), errors.New("minor")
	deduplicator := func() message.HandlerMiddleware {
		var seen sync.Map
		return passOnly(func(msg *message.Message) bool { _, known := seen.LoadOrStore(msg.UUID, true); return !known })
	}
	filter := func() message.HandlerMiddleware { return passOnly(func(*message.Message) bool { return false }) }
	ignoreMinor := func() message.HandlerMiddleware {
		return func(next message.HandlerFunc) message.HandlerFunc {
			return func(msg *message.Message) ([]*message.Message, error) {
				if _, err := next(msg); !errors.Is(err, errMinor) {
					return nil, err
				}
				return nil, nil
			}
		}
	}
	for name, c := range map[string]struct {
		middleware func() message.HandlerMiddleware
		results    []error // of the expected calls
		dead       int
	}{
		"a retry":                       {deduplicator, []error{errTax}, 1},
		"a retry that costs no attempt": {deduplicator, []error{bus.Unavailable(errTax)}, 1},
		"a retry from the inbox":        {deduplicator, []error{bus.RetryAfter(errTax, time.Minute)}, 1},
		"a copy of a handled event":     {deduplicator, []error{nil}, 0},
		"a first attempt":               {filter, nil, 0},
		"an error that is ignored":      {ignoreMinor, []error{errTax, errMinor}, 0},
	} {
		for place, with := range map[string]func(...message.HandlerMiddleware) bus.SharedOption{"outer": bus.WithMiddleware, "inner": bus.WithInnerMiddleware} {
			t.Run(name+"/"+place, func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) {
					f := newFlow(t)
					var calls atomic.Int32
					b := newBus(t, f.tr, bus.WithInbox(f.in), with(c.middleware()))
					bus.Handle(b, f.topic, "billing", func(context.Context, placed) error {
						return append(slices.Clone(c.results), nil)[calls.Add(1)-1]
					}, bus.Ignore[delivered]())
					r := start(t, b)
					must(t, b.Publish(t.Context(), f.topic, placedEvent(1, 1)))
					await.Virtual(2 * time.Minute)
					if slices.Equal(c.results, []error{nil}) {
						must(t, b.Publish(t.Context(), f.topic, placedEvent(1, 1)))
						await.Virtual(time.Second)
					}
					r.mustStop(t)
					var dead int
					must(t, f.db.QueryRow(`SELECT count(*) FROM seambus_parked WHERE state = 'dead'`).Scan(&dead))
					if int(calls.Load()) != len(c.results) || dead != c.dead {
						t.Errorf("%d calls and %d dead letters, want %d and %d", calls.Load(), dead, len(c.results), c.dead)
					}
				})
			})
		}
	}
}
