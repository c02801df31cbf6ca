package bus_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport"
)

// unsubscribable is a broker at which no group can subscribe. The group "slow" notices this late.
type unsubscribable struct{ transport.Transport }

type failingSubscriber struct {
	transport.Subscriber
	slow bool
}

func (u unsubscribable) Subscriber(cfg transport.SubscriberConfig) (transport.Subscriber, error) {
	s, err := u.Transport.Subscriber(cfg)
	return failingSubscriber{s, cfg.Group == "slow"}, err
}

func (f failingSubscriber) Subscribe(context.Context, string) (<-chan *message.Message, error) {
	if f.slow {
		await.Virtual(time.Minute)
	}
	return nil, errors.New("no such queue")
}

func TestBackfillWaitsUntilTheBrokerHasTheSubscription(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFlow(t)
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() {
			_, err := f.in.Backfill(ctx, inbox.Backfill{
				Group: "search", Topic: f.topic.Name(), History: func(context.Context, string, func(*message.Message, string) error) error { return nil },
			})
			done <- err
		}()
		await.Virtual(time.Second)
		b := newBus(t, unsubscribable{f.tr}, bus.WithInbox(f.in))
		for _, group := range []string{"search", "slow"} {
			bus.Subscribe(b, f.topic, group, bus.Ignore[placed](), bus.Ignore[delivered]())
		}
		if err := b.Run(ctx); err == nil {
			t.Error("the bus runs without subscriptions")
		}
		if s, found, err := f.in.BackfillStatus(ctx, "search", f.topic.Name()); err != nil || !found || s.Subscribed || !s.Finished.IsZero() {
			t.Errorf("%+v, %t, %v", s, found, err)
		}
		cancel()
		if err := <-done; !errors.Is(err, context.Canceled) {
			t.Error(err)
		}
	})
}

// The letter of a message that the decoder cannot read has another source than the parked event.
func TestAnUnreadablePastEventHoldsItsKeyAtItsOwnPlace(t *testing.T) {
	t.Parallel()
	onEachDatabase(t, func(t *testing.T, f *flow, _ dialect.Name) {
		var corrected atomic.Bool
		b, got := newBus(t, f.tr, bus.WithInbox(f.in), bus.WithOnDead(bus.HoldKey)), new(numbers)
		bus.Handle(b, event.NewTopic("things", changed{}), "g", func(_ context.Context, e changed) error { got.add(e.N); return nil },
			bus.WithDecoder(func(msg *message.Message) (*event.Envelope, error) {
				if msg.UUID == "m1" && !corrected.Load() {
					return nil, errors.New("garbled")
				}
				return event.FromMessage(msg)
			}))
		r := start(t, b)
		history := func(_ context.Context, _ string, add func(*message.Message, string) error) error {
			return errors.Join(add(foreign("k", 1, `{"n":1}`), "1"), add(foreign("k", 2, `{"n":2}`), "2"))
		}
		_, err := f.in.Backfill(t.Context(), inbox.Backfill{Group: "g", Topic: "things", History: history})
		must(t, err)
		await.That(t, "the first event is a dead letter", func() bool {
			n, err := f.in.CountParked(t.Context(), inbox.Filter{State: inbox.StateDead})
			return err == nil && n == 1
		})
		corrected.Store(true)
		_, err = f.in.Redrive(t.Context(), inbox.Order{By: "ada", Why: "corrected"})
		must(t, err)
		await.That(t, "both are handled", func() bool { return f.in.Stats().Handled == 2 })
		must(t, r.stop())
		got.want(t, 1, 2)
	})
}

// The live message is not in the history. Its letter has its place among the live events.
func TestAnUnreadableLiveEventHoldsOnlyTheLiveEventsOfABackfill(t *testing.T) {
	t.Parallel()
	onEachDatabase(t, func(t *testing.T, f *flow, _ dialect.Name) {
		b, got := newBus(t, f.tr, bus.WithInbox(f.in), bus.WithOnDead(bus.HoldKey)), new(numbers)
		call := func(_ context.Context, e changed) (int, error) { got.add(e.N); return e.N, nil }
		bus.Subscribe(b, event.NewTopic("things", changed{}), "g", bus.Call(call, nil),
			bus.WithDecoder(func(msg *message.Message) (*event.Envelope, error) {
				if msg.UUID == "m1" {
					return nil, errors.New("garbled")
				}
				return event.FromMessage(msg)
			}))
		r := start(t, b)
		oneIs := func(s string) bool {
			n, err := f.in.CountParked(t.Context(), inbox.Filter{State: s})
			return err == nil && n == 1
		}
		history := func(_ context.Context, _ string, add func(*message.Message, string) error) error {
			must(t, f.tr.Publisher().Publish("things", foreign("k", 1, `{"n":1}`), foreign("k", 3, `{"n":3}`)))
			await.That(t, "a live event waits behind a dead letter", func() bool { return oneIs(inbox.StateDead) && oneIs(inbox.StateHeld) })
			return add(foreign("k", 2, `{"n":2}`), "2")
		}
		_, err := f.in.Backfill(t.Context(), inbox.Backfill{Group: "g", Topic: "things", History: history})
		must(t, err)
		await.That(t, "the past event is handled", func() bool { return f.in.Stats().Handled > 0 })
		must(t, r.stop())
		got.want(t, 2)
		if !oneIs(inbox.StateDead) || !oneIs(inbox.StateHeld) {
			t.Error("the live event does not wait behind the dead letter any more")
		}
	})
}
