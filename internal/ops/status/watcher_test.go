package status

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	_ "modernc.org/sqlite" // the driver

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/ops/fleet"
	"github.com/seambus/seambus/internal/private"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
)

// countOnly is a broker that knows as little as SQS.
type countOnly struct {
	transport.Transport

	lag  int64
	next []int64 // the answers before lag
	hang chan struct{}

	delay time.Duration // how old lag may be
}

func (c *countOnly) Capabilities() transport.Capabilities {
	return transport.Capabilities{Durable: true, LagDelay: c.delay}
}

// owned returns the broker that a program has given to its console.
func owned(i transport.Inspector) *fleet.Broker {
	return fleet.Service{}.WithBroker(broker.OfInspector(i)).Broker
}

func (c *countOnly) Inspect(context.Context, string, string) (transport.GroupState, error) {
	if c.hang != nil {
		<-c.hang
	}
	lag := c.lag
	if len(c.next) > 0 {
		lag, c.next = c.next[0], c.next[1:]
	}
	if lag == 0 {
		return transport.GroupState{Members: -1}, nil
	}
	return transport.GroupState{Lag: lag, Oldest: -1, Members: -1}, nil
}

// unsearchable is a broker with a healthy group. Its search for deleted parts fails.
type unsearchable struct{ err error }

func (unsearchable) Inspect(context.Context, string, string) (transport.GroupState, error) {
	return transport.GroupState{Members: 1}, nil
}

func (b unsearchable) FindMissing(context.Context, string, string) (string, error) { return "", b.err }

func TestAFailedSearchForDeletedPartsIsAWarning(t *testing.T) {
	t.Parallel()
	for err, want := range map[error]string{
		nil:                         "fine {0 0s 1}",
		context.DeadlineExceeded:    "warning unchecked {0 0s 1}",
		errors.New("access denied"): "warning unchecked {0 0s 1}",
	} {
		f := Facts{Declared: []transport.Subscription{mail}}
		f.Broker = new(Watcher).askBroker(t.Context(), &fleet.Service{Broker: owned(unsearchable{err})}, &f, nil)
		r := Judge([]Facts{f}, time.Now())
		if got := summary(r); got != want {
			t.Errorf("%v: got %q, want %q", err, got, want)
		} else if err != nil && !strings.Contains(r.Problems[0].Text, err.Error()) {
			t.Errorf("%q lacks the cause %q", r.Problems[0].Text, err)
		}
	}
}

func TestALagThatNeverFallsIsCriticalWithinFourMinutes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		broker := new(countOnly)
		w := NewWatcher([]fleet.Service{{Declared: []transport.Subscription{mail}, Broker: owned(broker)}})
		for range 14 {
			broker.lag++
			await.Virtual(Every)
			w.Look(t.Context())
		}
		if got := summary(w.Last()); got != "critical stalled {14 -1ns -1}" {
			t.Error(got)
		}
		broker.lag--
		if got := summary(w.Look(t.Context())); got != "unknown unknown {13 -1ns -1}" {
			t.Error(got)
		}
	})
}

func TestEventsThatWaitInTheInboxCountAsLag(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		in, err := inbox.New(dialecttest.SQLite(t).Migrated(t, dialect.SetInbox))
		tr := memory.New()
		if err != nil {
			t.Fatal(err)
		}
		defer tr.Close()
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		attachment, _, err := private.Of(in).Attach(in, "orders", transport.SubscriberConfig{Group: "mail"}, consume.Types{})
		must(t, err)
		go attachment.Inbox.Report(ctx, []consume.Reporter{{
			Monitor: consume.NewMonitor(), Topic: "orders", Group: "mail", Local: tr,
			Snapshot: func() consume.Snapshot { return consume.Snapshot{} },
		}})
		synctest.Wait()
		msg := (&event.Envelope{ID: "1", Source: "shop", Type: "order.placed", PartitionKey: "41"}).Message()
		msg.SetContext(transport.WithDelivery(ctx, &transport.Delivery{Topic: "orders", Group: "mail", Key: "41"}))
		if parked, err := in.Delay(msg, time.Hour); !parked {
			t.Fatal(err)
		}
		w := NewWatcher([]fleet.Service{{Inbox: fleet.InboxOf(in), InProcess: true}})
		after := func(d time.Duration, want string) {
			t.Helper()
			await.Virtual(d)
			synctest.Wait()
			if got := summary(w.Look(t.Context())); got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		}
		after(4*time.Minute, "warning retrying {1 4m0s 1}")
		if err := tr.Publisher().Publish("orders", message.NewMessage("2", nil)); err != nil {
			t.Fatal(err)
		}
		after(4*time.Minute, "critical stalled {2 8m0s 1}")
		_, err = in.DB().Exec(`CREATE TRIGGER killed BEFORE UPDATE ON seambus_rates BEGIN SELECT RAISE(FAIL, 'killed'); END`)
		must(t, err)
		after(90*time.Second, "critical stopped {1 9m30s 0}")
		stop()
		synctest.Wait()
	})
}

func TestOldAnswersDoNotCountWhileAReadingHangs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		broker := new(countOnly)
		w := NewWatcher([]fleet.Service{{Declared: []transport.Subscription{mail}, Broker: owned(broker)}})
		w.Look(t.Context())
		broker.hang = make(chan struct{})
		defer close(broker.hang)
		go w.Look(t.Context())
		await.Virtual(2 * time.Minute)
		if r := w.Glance(t.Context()); w.Last() != nil || r.Groups[0].Lag >= 0 {
			t.Error(summary(r))
		}
	})
}
