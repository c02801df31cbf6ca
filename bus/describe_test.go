package bus_test

import (
	"context"
	"slices"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/google/go-cmp/cmp"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/wiring"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport/memory"
)

func audited(next message.HandlerFunc) message.HandlerFunc { return next }

// The description must match what runs: the handlers, the order of the middleware, and the settings
// by name, which override those in the code.
func TestBusDescribesItself(t *testing.T) {
	t.Parallel()
	db, tr := openDB(t), newMemory(t, memory.WithStrict(memory.Kafka))
	in, err := inbox.New(db)
	if err != nil {
		t.Fatal(err)
	}
	box, err := outbox.New(db, tr, outbox.WithName("shop"), outbox.WithTablePrefix("shop_"))
	if err != nil {
		t.Fatal(err)
	}
	b := newBus(t, tr, bus.WithSource("shop"), bus.WithInbox(in), bus.WithOutbox(box),
		bus.WithSubscription("orders", "billing", bus.WithConcurrency(3)), bus.WithSubscription("stock", "billing", bus.WithTimeout(0)))
	bus.Handle(b, orders(), "billing", func(context.Context, placed) error { return nil }, bus.Ignore[delivered](), bus.WithMiddleware(audited),
		bus.WithOnDead(bus.HoldKey))
	d := b.Describe()
	if d.Service != "shop" || d.Transport != "memory/kafka" || len(d.Inbox.Tables) != 16 ||
		!cmp.Equal(d.Outboxes[0].Tables[:2], []string{"shop_outbox", "shop_outbox_leases"}) || d.Outboxes[0].Name != "shop" {
		t.Errorf("got %+v", d)
	}
	want := []wiring.Subscription{
		{
			Topic: "orders", Group: "billing", Handled: []string{"order.placed"}, Ignored: []string{"order.delivered"},
			Middleware: []string{
				"recover", "envelope", "trace", "long delays", "dead letter", "retry", "attempts", "recover", "bus_test.audited", "inbox transaction", "timeout", "recover",
			},
			Concurrency: 3, Timeout: "30s", Attempts: 10, LongestDelay: "2m8s", DeadLetters: "the inbox", OnDead: "hold",
		},
		{
			Topic: "stock", Group: "billing",
			Middleware:  []string{"recover", "envelope", "trace", "long delays", "dead letter", "retry", "attempts", "inbox transaction", "recover"},
			Concurrency: 64, Timeout: "0s", Attempts: 10, LongestDelay: "2m8s", DeadLetters: "the inbox", OnDead: "hold",
		},
	}
	if diff := cmp.Diff(want, d.Subscriptions); diff != "" {
		t.Error(diff)
	}
}

func TestDescriptionSaysWhereDeadLettersGo(t *testing.T) {
	t.Parallel()
	tr := newMemory(t)
	b := newBus(t, tr)
	for group, opts := range map[string][]bus.SubscribeOption{
		"own": {bus.WithDeadLetters(middleware.PublishDeadLetters(tr.Publisher(), "lost"))}, "rule": nil,
	} {
		bus.Subscribe(b, orders(), group, opts...)
	}
	var to []string
	for _, s := range b.Describe().Subscriptions {
		to = append(to, s.Group+": "+s.DeadLetters)
	}
	slices.Sort(to)
	if diff := cmp.Diff([]string{"own: topic lost", "rule: topic orders_rule_dead"}, to); diff != "" {
		t.Error(diff)
	}
}
