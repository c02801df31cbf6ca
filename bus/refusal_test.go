package bus_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/flow/roster"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/transport"
)

// refusingBroker may list a member with another inbox, or refuse subscriptions. Its subscribers
// need ten seconds to drain, so a test can ask for the health between a failure and the end of Run.
type refusingBroker struct {
	*lateBroker
	shared, down, denied atomic.Bool
}

func (b *refusingBroker) Capabilities() transport.Capabilities {
	caps := b.lateBroker.Capabilities()
	caps.Name = "refusing" // the bus does not look for other members on the memory transport
	return caps
}

func (b *refusingBroker) Members(context.Context, string, string) ([]string, error) {
	switch {
	case b.down.Load():
		return nil, transport.ErrUnreachable
	case b.shared.Load():
		return []string{roster.Label("another inbox", "shop")}, nil
	}
	return nil, nil
}

func (b *refusingBroker) Subscriber(cfg transport.SubscriberConfig) (transport.Subscriber, error) {
	s, err := b.lateBroker.Subscriber(cfg)
	return refusingSubscriber{s, b}, err
}

type refusingSubscriber struct {
	transport.Subscriber
	of *refusingBroker
}

func (s refusingSubscriber) Subscribe(ctx context.Context, topic string) (<-chan *message.Message, error) {
	if s.of.denied.Load() {
		return nil, errors.New("access denied")
	}
	return s.Subscriber.Subscribe(ctx, topic)
}

func (s refusingSubscriber) Drain(ctx context.Context) error {
	pause(ctx, 10*time.Second)
	return s.Subscriber.Drain(ctx)
}

// inRefusal runs test in virtual time, ten seconds after the start of a bus.
func inRefusal(t *testing.T, shared bool, test func(*testing.T, *refusingBroker, *bus.Bus)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		broker := &refusingBroker{lateBroker: newLateBroker(t)}
		broker.back.Store(true)
		broker.shared.Store(shared)
		broker.down.Store(!shared)
		in, err := inbox.New(dialecttest.SQLite(t).Migrated(t, dialect.SetInbox))
		if err != nil {
			t.Fatal(err)
		}
		b := newBus(t, broker, bus.WithInbox(in), bus.WithSource("shop"), bus.WithLateSubscriptions())
		bus.Handle(b, event.NewTopic("late", lateEvent{}), "billing", func(context.Context, lateEvent) error { return nil })
		ended := make(chan error, 1)
		go func() { ended <- b.Run(t.Context()) }()
		t.Cleanup(func() { <-ended })
		await.Virtual(10 * time.Second)
		test(t, broker, b)
	})
}

func isReady(problems []bus.Problem) bool {
	return !slices.ContainsFunc(problems, func(p bus.Problem) bool { return p.Blocks })
}

// wantRefusal checks the health once per second until Run has returned.
func wantRefusal(t *testing.T, b *bus.Bus, reason string) {
	t.Helper()
	for ended := false; !ended; await.Virtual(time.Second) {
		ended, _ = b.Ended()
		if found := b.Health(t.Context()); isReady(found) || len(found) != 1 || !strings.Contains(fmt.Sprint(found), reason) {
			t.Fatalf("want only the blocking problem %q, got %v", reason, found)
		}
	}
}

func TestProcessThatIsRefusedForAnotherInboxIsNeverReady(t *testing.T) {
	t.Parallel()
	inRefusal(t, true, func(t *testing.T, _ *refusingBroker, b *bus.Bus) {
		err := b.Publish(t.Context(), event.NewTopic("late", lateEvent{}), lateEvent{"1"})
		if !errors.Is(err, transport.ErrUnreachable) || !strings.Contains(err.Error(), "another inbox") {
			t.Errorf("Publish returned %v, want a temporary error with the cause", err)
		}
		wantRefusal(t, b, "another inbox")
	})
}

func TestProcessIsUnreadyOnceALateSubscriptionHasFailed(t *testing.T) {
	t.Parallel()
	inRefusal(t, false, func(t *testing.T, broker *refusingBroker, b *bus.Bus) {
		if found := b.Health(t.Context()); !isReady(found) || len(found) != 1 {
			t.Errorf("want one non-blocking problem during the outage, got %v", found)
		}
		broker.denied.Store(true)
		broker.down.Store(false)
		await.Virtual(6 * time.Second)
		wantRefusal(t, b, "access denied")
	})
}

func TestConflictWithAnotherInboxEndsOnlyWhenTheSubscriptionOpens(t *testing.T) {
	t.Parallel()
	inRefusal(t, true, func(t *testing.T, broker *refusingBroker, b *bus.Bus) {
		broker.down.Store(true)
		await.Virtual(10 * time.Second)
		if found := b.Health(t.Context()); isReady(found) || len(found) != 2 {
			t.Errorf("want the conflict and the outage, got %v", found)
		}
		broker.shared.Store(false)
		broker.down.Store(false)
		<-b.Ready()
		if found := b.Health(t.Context()); len(found) > 0 {
			t.Errorf("the other member has left, but the problems are %v", found)
		}
	})
}
