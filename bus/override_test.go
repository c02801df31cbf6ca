package bus_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/middleware"
)

// Settings for a subscription by topic and group override the options in its registration. This
// also applies to a clone of the bus.
func TestSettingsByNameOverrideTheRegistration(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		tr, topic := newMemory(t), orders()
		b := newBus(t, tr, bus.WithSubscription("orders", "fulfillment", bus.WithTimeout(time.Hour), bus.WithRetry(middleware.RetryPolicy{MaxAttempts: 1})))
		left := make(chan time.Duration, 3)
		for _, group := range []string{"billing", "fulfillment"} {
			bus.Subscribe(b, topic, group, bus.Ignore[delivered](), bus.WithTimeout(time.Minute), bus.On(func(ctx context.Context, _ placed) error {
				deadline, _ := ctx.Deadline()
				if group == "fulfillment" {
					left <- time.Until(deadline)
				}
				return nil
			}))
		}
		if !b.Handles("orders", "billing") || b.Handles("orders", "support") || b.Handles("stock", "billing") {
			t.Error("Handles is wrong")
		}
		for range 2 {
			r := start(t, b)
			if err := b.Publish(t.Context(), topic, placed{OrderID: 1}); err != nil {
				t.Fatal(err)
			}
			if got := <-left; got != time.Hour {
				t.Errorf("the handler has %v, want an hour", got)
			}
			if err := r.stop(); err != nil {
				t.Fatal(err)
			}
			b = b.Clone()
		}
	})
}

func TestSettingsForAnUnknownSubscriptionAreRefused(t *testing.T) {
	t.Parallel()
	b := newBus(t, newMemory(t), bus.WithSubscription("orders", "fulfilment", bus.WithTimeout(time.Hour)),
		bus.WithSubscription("orders", "fulfillment", bus.WithConcurrency(0)))
	bus.Subscribe(b, orders(), "fulfillment", bus.Ignore[delivered](), bus.Ignore[placed]())
	err := b.Run(t.Context())
	if !errors.Is(err, bus.ErrConfig) || !errors.Is(err, bus.ErrUnknownSubscription) || !strings.Contains(err.Error(), "orders/fulfilment") ||
		!strings.Contains(err.Error(), "concurrency is 0") {
		t.Error(err)
	}
	if _, err := bus.New(newMemory(t), bus.WithSubscription("Orders", "")); !errors.Is(err, bus.ErrConfig) {
		t.Error(err)
	}
}
