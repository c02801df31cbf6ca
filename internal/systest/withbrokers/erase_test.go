package withbrokers_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/erase"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/kafka"
)

// moved has the name "a2" if it is version 2 of key a.
type moved struct{ Name, Address string }

func (moved) EventType() string          { return "moved" }
func (e moved) EventID() string          { return e.Name }
func (e moved) PartitionKey() string     { return e.Name[:1] }
func (e moved) AggregateVersion() uint64 { return uint64(e.Name[1] - '0') }

func TestEventThatOnlyKafkaHasIsFoundAndNeverStored(t *testing.T) {
	t.Parallel()
	const address = "ElmStreetSeventeen"
	brokers := testlevel.Server(t, "SEAMBUS_TEST_KAFKA_BROKERS")
	ctx, customers := t.Context(), event.NewTopic("customers", moved{})
	db := dialecttest.SQLite(t).Migrated(t, dialect.SetInbox)
	in, err := inbox.New(db)
	must(t, err)
	settings := kafka.Driver().(*kafka.Settings)
	settings.Brokers = strings.Split(brokers, ",")
	settings.Prefix = rand.Text() + "-"
	settings.Create = &kafka.TopicSettings{Partitions: 1}
	broker, err := settings.Open(ctx, transport.Needs{})
	must(t, err)
	t.Cleanup(func() { broker.Close() })
	var log await.Buffer
	b, err := bus.New(broker, bus.WithInbox(in), bus.WithLogger(slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug}))))
	must(t, err)
	must(t, b.Publish(ctx, customers, moved{"a1", address}))
	await.Success(t, "a new broker has a coordinator for the group", func() error {
		return broker.(transport.Peeker).Peek(ctx, customers.Name(), "billing", func(*message.Message) {})
	})

	billing := erase.Service{Name: "billing", Inbox: db, Transport: broker, Subscriptions: []transport.Subscription{{Topic: "customers", Group: "billing"}}}
	r, err := erase.Events(ctx, []erase.Service{billing}, erase.Order{Keys: []string{"a"}, Unhandled: true, By: "ada", Why: "request 7"})
	must(t, err)
	var erased []string
	for _, item := range r.Items {
		if item.Result == erase.Erased {
			erased = append(erased, item.ID)
		}
	}
	if !r.Complete || strings.Join(erased, " ") != "a1" || !strings.Contains(fmt.Sprint(r.Brokers), ": the broker still has") {
		t.Fatalf("got %+v", r)
	}

	must(t, b.Publish(ctx, customers, moved{Name: "a8"}))
	bus.Handle(b, customers, "billing", func(context.Context, moved) error { return bus.Permanent(os.ErrInvalid) })
	ended := make(chan error, 1)
	go func() { ended <- b.Run(ctx) }()
	t.Cleanup(func() { must(t, <-ended) })
	await.Success(t, "only the later event is stored", func() error {
		var stored string
		const query = `SELECT coalesce(group_concat(event_id || ':' || state), '') FROM seambus_parked WHERE class <> 'erased'`
		must(t, db.QueryRowContext(ctx, query).Scan(&stored))
		if stored != "a8:dead" {
			return fmt.Errorf("got %q, want a8:dead", stored)
		}
		return nil
	})
	if found := dialecttest.Search(t, db, address); len(found) > 0 {
		t.Errorf("personal data is left in %s", found)
	}
	if dialecttest.Contains([]byte(log.String()), address) {
		t.Errorf("the log has the address:\n%s", &log)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
