package bus_test

import (
	"context"
	"database/sql"
	"errors"
	"slices"
	"strconv"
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
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
	"github.com/seambus/seambus/transport/route"
)

type lateEvent struct{ ID string }

func (lateEvent) EventType() string      { return "late.event" }
func (e lateEvent) PartitionKey() string { return e.ID }

// lateBroker accepts messages at once, but subscriptions only after back is set.
type lateBroker struct {
	transport.Transport
	back    atomic.Bool
	failed  atomic.Int64
	members atomic.Int64 // subscribers that are not closed
}

func newLateBroker(t *testing.T) *lateBroker {
	t.Helper()
	b := &lateBroker{Transport: memory.New()}
	t.Cleanup(func() { _ = b.Close() })
	return b
}

func (b *lateBroker) Capabilities() transport.Capabilities {
	caps := b.Transport.Capabilities()
	caps.Durable = true
	return caps
}

func (b *lateBroker) Subscriber(cfg transport.SubscriberConfig) (transport.Subscriber, error) {
	s, err := b.Transport.Subscriber(cfg)
	b.members.Add(1)
	return lateSubscriber{s, b}, err
}

type lateSubscriber struct {
	transport.Subscriber
	of *lateBroker
}

func (s lateSubscriber) Subscribe(ctx context.Context, topic string) (<-chan *message.Message, error) {
	if !s.of.back.Load() {
		s.of.failed.Add(1)
		return nil, transport.ErrUnreachable
	}
	return s.Subscriber.Subscribe(ctx, topic)
}

func (s lateSubscriber) Close() error {
	s.of.members.Add(-1)
	return s.Subscriber.Close()
}

// runLate runs a bus with an outbox, an inbox and one subscription, until the end of the test.
func runLate(t *testing.T, tr transport.Transport, topic *event.Topic) (*bus.Bus, *outbox.Outbox, <-chan lateEvent) {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	db := dialecttest.SQLite(t).Migrated(t, dialect.SetOutbox, dialect.SetInbox)
	box, err := outbox.New(db, tr)
	check(err)
	in, err := inbox.New(db)
	check(err)
	b, err := bus.New(tr, bus.WithOutbox(box), bus.WithInbox(in), bus.WithLateSubscriptions())
	check(err)
	handled := make(chan lateEvent, 1000)
	bus.Handle(b, topic, "billing", func(_ context.Context, e lateEvent) error {
		handled <- e
		return nil
	})
	ended := make(chan error, 1)
	go func() { ended <- b.Run(t.Context()) }()
	t.Cleanup(func() { check(await.Receive(t, "the end of Run", ended)) })
	return b, box, handled
}

// On SNS a new group gets only what is published after it has subscribed.
func TestOnlyTheTopicOfAWaitingSubscriptionIsHeld(t *testing.T) {
	t.Parallel()
	broker, topic, other := newLateBroker(t), event.NewTopic("late", lateEvent{}), event.NewTopic("other", lateEvent{})
	b, box, handled := runLate(t, broker, topic)
	record := func(topic *event.Topic, id string) {
		t.Helper()
		if err := box.InTx(t.Context(), func(tx *sql.Tx) error { return box.Record(t.Context(), tx, topic, lateEvent{id}) }); err != nil {
			t.Fatal(err)
		}
	}
	record(topic, "1")
	await.That(t, "the relay has tried the row", func() bool { return box.Stats().Paused || box.Failing() != nil || box.Stats().Published > 0 })
	if s := box.Stats(); s.Paused || s.Published > 0 {
		t.Fatalf("the relay has stopped all topics, or has published before the group subscribed: %+v", s)
	}
	record(other, "2")
	await.That(t, "the other topic is published", func() bool { return box.Stats().Published == 1 })
	await.That(t, "the bus runs", func() bool {
		return !slices.ContainsFunc(b.Health(t.Context()), func(p bus.Problem) bool { return p.Part == "bus" })
	})
	if found := b.Health(t.Context()); len(found) != 1 || !errors.Is(found[0].Err, transport.ErrUnreachable) {
		t.Errorf("want one problem for the broker, got %v", found)
	}
	if err := b.Publish(t.Context(), topic, lateEvent{"3"}); !errors.Is(err, transport.ErrUnreachable) {
		t.Errorf("Publish returned %v before the group subscribed", err)
	}
	if err := b.Publish(t.Context(), other, lateEvent{"4"}); err != nil {
		t.Error(err)
	}
	broker.back.Store(true)
	await.Receive(t, "the event", handled)
}

func TestRowsLeaveAtOnceWhenTheirSubscriptionOpens(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const events = 300
		broker, topic := newLateBroker(t), event.NewTopic("late", lateEvent{})
		b, box, handled := runLate(t, broker, topic)
		for i := range events {
			e := lateEvent{[]string{"", "hot", strconv.Itoa(i)}[i%3]}
			if err := box.InTx(t.Context(), func(tx *sql.Tx) error { return box.Record(t.Context(), tx, topic, e) }); err != nil {
				t.Fatal(err)
			}
		}
		await.Virtual(70 * time.Second)
		broker.back.Store(true)
		<-b.Ready()
		await.Virtual(time.Second)
		if s := box.Stats(); s.Published != events || s.Attempts != events || box.Failing() != nil {
			t.Errorf("want %d rows with one attempt each, got %+v and %v", events, s, box.Failing())
		}
		for range events {
			await.Receive(t, "an event", handled)
		}
	})
}

func TestFailedAttemptsLeaveNoMemberOnTheOtherBrokerOfAChange(t *testing.T) {
	t.Parallel()
	old, next := newLateBroker(t), newLateBroker(t)
	next.back.Store(true)
	tr, err := route.New(map[string]transport.Transport{"old": old, "next": next}, "old", map[string]route.Topic{"late": {Transport: "next", From: "old"}})
	if err != nil {
		t.Fatal(err)
	}
	b, _, _ := runLate(t, tr, event.NewTopic("late", lateEvent{}))
	await.That(t, "two attempts have failed", func() bool { return old.failed.Load() >= 2 })
	old.back.Store(true)
	await.Receive(t, "Ready", b.Ready())
	if onOld, onNext := old.members.Load(), next.members.Load(); onOld != 1 || onNext != 1 {
		t.Errorf("got %d and %d members, want one on each broker", onOld, onNext)
	}
}
