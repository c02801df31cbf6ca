package bus_test

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/jackc/pgx/v5"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/pgxbus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/flow/subscribing"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
)

// The sick process loses its database between the two steps of a call. The partition must not wait for the
// second step, although that has an hour.
func TestHealthyProcessTakesOverFromOneWithoutItsDatabase(t *testing.T) {
	t.Parallel()
	d := dialecttest.Postgres(t)
	db := d.Migrated(t, dialect.SetInbox)
	withEffects(t, db)
	through, proxy := dialecttest.Behind(t, d)
	routed := through.Open(t)
	routed.SetMaxIdleConns(0) // so that the first error is that of a new connection
	own, err := inbox.New(routed)
	if err != nil {
		t.Fatal(err)
	}
	in, err := inbox.New(db)
	if err != nil {
		t.Fatal(err)
	}
	f := &flow{db: db, in: in, tr: newMemory(t, memory.WithStrict(memory.Kafka), memory.WithLease(time.Hour)), topic: orders()}
	var log await.Buffer
	oneAttempt := bus.WithRetry(middleware.RetryPolicy{MaxAttempts: 1})
	sick := &carrier{during: func(_ context.Context, e placed) error {
		if name(e) == "1.1" {
			proxy.Cut()
		}
		return nil
	}}
	b := newBus(t, f.tr, bus.WithInbox(own), oneAttempt, bus.WithDrainTimeout(time.Hour), bus.WithLogger(slog.New(slog.NewTextHandler(&log, nil))))
	// The standby must also reach a subscription that is not the first.
	bus.Handle(b, event.NewTopic("archive", placed{}), "audit", func(context.Context, placed) error { return nil })
	bus.Subscribe(b, f.topic, "labels", bus.Call(sick.buy, sick.store), bus.Ignore[delivered]())
	first := start(t, b)
	began := time.Now()
	first.send(t, f, placedEvent(1, 1), placedEvent(1, 2))
	await.That(t, "the process is on standby", func() bool { return strings.Contains(log.String(), "process on standby") })
	await.NotEarly(t, "the standby", began, time.Now(), 15*time.Second)

	healthy := new(carrier)
	second := healthy.serve(t, f, oneAttempt)
	settled(t, f)
	healthy.want(t, "1.1 1.2")
	second.mustStop(t)

	proxy.Restore()
	first.send(t, f, placedEvent(1, 3))
	settled(t, f)
	first.mustStop(t)
	sick.want(t, "1.1 1.3")
	wantEffects(t, f, "1.1 1.2 1.3")
}

// stickySpy notes the groups that subscribe as sticky.
type stickySpy struct {
	transport.Transport
	groups *sync.Map
}

type stickySubscriber struct {
	transport.Subscriber
	note func(sticky bool)
}

func (s stickySpy) Subscriber(cfg transport.SubscriberConfig) (transport.Subscriber, error) {
	sub, err := s.Transport.Subscriber(cfg)
	return stickySubscriber{sub, func(sticky bool) { s.groups.Store(cfg.Group, sticky) }}, err
}

func (s stickySubscriber) Subscribe(ctx context.Context, topic string) (<-chan *message.Message, error) {
	s.note(subscribing.From(ctx).Sticky)
	return s.Subscriber.Subscribe(ctx, topic)
}

// After an outage, a transport waits for the former process of an event only if its subscription is sticky.
func TestFirstStepsAndDurableAttemptsMakeASubscriptionSticky(t *testing.T) {
	t.Parallel()
	in, err := inbox.New(dialecttest.Postgres(t).Migrated(t, dialect.SetInbox))
	if err != nil {
		t.Fatal(err)
	}
	spy, c, topic := stickySpy{newMemory(t), new(sync.Map)}, new(carrier), event.NewTopic("orders", placed{})
	b, plain := newBus(t, spy, bus.WithInbox(in)), func(context.Context, placed) error { return nil }
	bus.Handle(b, topic, "plain", plain)
	bus.Handle(b, topic, "durable", plain, bus.WithDurableAttempts())
	bus.Subscribe(b, topic, "calls", bus.Call(c.buy, c.store))
	bus.Subscribe(b, topic, "writes", pgxbus.Writes(func(context.Context, placed, *pgx.Batch) error { return nil }))
	start(t, b).mustStop(t)
	for group, want := range map[string]bool{"plain": false, "durable": true, "calls": true, "writes": false} {
		if got, _ := spy.groups.Load(group); got != want {
			t.Errorf("group %s: sticky is %v, want %v", group, got, want)
		}
	}
}
