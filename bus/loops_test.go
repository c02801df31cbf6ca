package bus_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/middleware"
)

func TestDeadLettersThatComeBackAreRefused(t *testing.T) {
	t.Parallel()
	tr := newMemory(t)
	to := func(topic string) bus.SubscribeOption {
		return bus.WithDeadLetters(middleware.PublishDeadLetters(tr.Publisher(), topic))
	}
	b := newBus(t, tr)
	for topic, dead := range map[string]string{"orders": "orders", "stock": "trouble", "trouble": "stock", "prices": "stock", "fine": "lost"} {
		bus.Subscribe(b, event.NewTopic(topic, placed{}), "g", bus.Ignore[placed](), to(dead))
	}
	err := b.Run(t.Context())
	if !errors.Is(err, bus.ErrConfig) {
		t.Fatal(err)
	}
	for name, refused := range map[string]bool{"orders/g": true, "stock/g": true, "trouble/g": true, "prices/g": false, "fine/g": false} {
		if strings.Contains(err.Error(), "subscription "+name+": its dead letters") != refused {
			t.Errorf("%s: refused should be %v: %v", name, refused, err)
		}
	}
}

// Each subscription has its own limit.
func TestConcurrencyIsBoundedForEachSubscription(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, topic := newBus(t, newMemory(t), bus.WithConcurrency(5)), orders()
		var mu sync.Mutex
		var running, most [2]int
		for i, opts := range [][]bus.SubscribeOption{nil, {bus.WithConcurrency(2)}} {
			bus.Handle(b, topic, []string{"billing", "stock"}[i], func(context.Context, placed) error {
				count := func(n int) {
					mu.Lock()
					defer mu.Unlock()
					running[i] += n
					most[i] = max(most[i], running[i])
				}
				count(1)
				defer count(-1)
				await.Work(time.Second)
				return nil
			}, append(opts, bus.Ignore[delivered]())...)
		}
		r := start(t, b)
		for order := range int64(40) {
			if err := b.Publish(t.Context(), topic, placed{OrderID: order}); err != nil {
				t.Fatal(err)
			}
		}
		await.Virtual(time.Minute)
		if err := r.stop(); err != nil {
			t.Error(err)
		}
		if most != [2]int{5, 2} {
			t.Errorf("%v handlers ran at once, want 5 and 2", most)
		}
	})
}
