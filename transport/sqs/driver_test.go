package sqs_test

import (
	"context"
	"database/sql"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	_ "modernc.org/sqlite" // registers the driver sqlite

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/fakeaws"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqs"
)

type shipped struct {
	OrderID string `json:"orderId"`
}

func (shipped) EventType() string      { return "order.shipped" }
func (e shipped) PartitionKey() string { return e.OrderID }

// driver is sqs.Driver with a fake broker in this process.
func driver(b *fakeaws.Broker) transport.Driver {
	return func() transport.Settings {
		s := sqs.Driver().(*sqs.Settings)
		s.Client, s.TopicClient = b, fakeaws.SNS{Broker: b}
		return s
	}
}

func stack(t *testing.T, b *fakeaws.Broker, text string) *config.Stack {
	t.Helper()
	c, err := config.Parse("seambus.yaml", []byte("version: 1\n"+text), config.WithEnvironment(nil), config.WithDrivers(driver(b)))
	if err != nil {
		t.Fatal(err)
	}
	s, err := config.Open(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return s
}

// An event that is recorded in SQLite reaches every group, with each kind of configuration.
func TestConfiguredStackFromEndToEnd(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		settings string
		groups   []string
		queues   []string
	}{
		"one subscription": {"sqs: {create: true, long_poll: 1s, queues: {orders/fulfillment: {}}}", []string{"fulfillment"}, []string{"orders_fulfillment.fifo"}},
		"fan-out":          {"sqs://eu-west-1?fanout=sns&create=true&long_poll=1s", []string{"billing", "fulfillment"}, []string{"orders_billing.fifo", "orders_fulfillment.fifo"}},
		"sole group":       {"sqs: {create: true, long_poll: 1s, sole_group: fulfillment}", []string{"fulfillment"}, []string{"orders_fulfillment.fifo"}},
		"own queue": {
			"sqs: {create: true, long_poll: 1s, queues: {orders/fulfillment: {name: legacy.fifo, allow_native_redrive: true}}}", []string{"fulfillment"}, []string{"legacy.fifo"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := fakeaws.New()
			text := "transport: \n  " + c.settings + "\ndatabases: {main: {url: \"sqlite://" + filepath.Join(t.TempDir(), "x.db") + "\"}}\noutboxes: {default: {}}\ninbox: {}\nsubscriptions:\n"
			for _, g := range c.groups {
				text += "  orders/" + g + ": {}\n"
			}
			s := stack(t, b, text)
			topic, handled := event.NewTopic("orders", shipped{}), make(chan string, 2)
			for _, g := range c.groups {
				bus.Handle(s.Bus(), topic, g, func(context.Context, shipped) error { handled <- g; return nil })
			}
			ctx, stop := context.WithCancel(t.Context())
			defer stop()
			ended := make(chan error, 1)
			go func() { ended <- s.Run(ctx) }()
			<-s.Bus().Ready()
			box := s.Outbox("default")
			if err := box.InTx(ctx, func(tx *sql.Tx) error { return box.Record(ctx, tx, topic, shipped{"7"}) }); err != nil {
				t.Fatal(err)
			}
			var got []string
			for range c.groups {
				got = append(got, await.Receive(t, "each group handles the event", handled))
			}
			stop()
			if err := <-ended; err != nil {
				t.Fatal(err)
			}
			slices.Sort(got)
			if queues := b.Queues(); !slices.Equal(got, c.groups) || !slices.Equal(queues, c.queues) {
				t.Errorf("handled by %v, queues are %v", got, queues)
			}
		})
	}
}

// Without an inbox, dead letters have their own queue. With SNS they must not go to a topic,
// because no group subscribes to it.
func TestConfiguredDeadLettersAreKept(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ transport, dead, want string }{
		{"sqs: {create: true, long_poll: 1s, queues: {orders/fulfillment: {}}}", "", "orders_fulfillment_dead.fifo"},
		{"sqs: {create: true, long_poll: 1s, queues: {orders/fulfillment: {}}}", "trouble", "trouble.fifo"},
		{"sqs: {create: true, long_poll: 1s, sole_group: fulfillment}", "", "orders_fulfillment_dead.fifo"},
		{"sqs: {create: true, long_poll: 1s, fanout: sns}", "", "orders_fulfillment_dead.fifo"},
		{"sqs: {create: true, long_poll: 1s, fanout: sns}", "trouble", "trouble.fifo"},
	} {
		b := fakeaws.New()
		text := "inbox: none\ntransport: {" + c.transport + "}\nsubscriptions: {orders/fulfillment: {retry: {max_attempts: 1}"
		if c.dead != "" {
			text += ", dead_letter_topic: " + c.dead
		}
		s := stack(t, b, text+"}}\n")
		topic := event.NewTopic("orders", shipped{})
		bus.Handle(s.Bus(), topic, "fulfillment", func(context.Context, shipped) error { return context.DeadlineExceeded })
		ctx, stop := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- s.Run(ctx) }()
		<-s.Bus().Ready()
		if err := s.Bus().Publish(ctx, topic, shipped{"7"}); err != nil {
			t.Fatal(err)
		}
		if !await.Until(func() bool { return slices.Contains(b.Queues(), c.want) && len(b.Left(c.want)) == 1 }) {
			t.Errorf("%s: no letter in %s: %v", c.transport, c.want, b.Queues())
		}
		stop()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}
}

func TestConfigurationProblemsAreReported(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"sqs: {queues: {orders/a: {}, orders/b: {}}}":                                      `has the groups "a" and "b", and needs SNS: use WithFanout, or fanout in the configuration`,
		"sqs: {queues: {orders/a: {name: x.fifo}, stock/a: {name: x.fifo}}}":               "each needs its own queue",
		"sqs: {fanout: sns, message_bytes: 2MiB}":                                          `seambus.yaml:2: transport.sqs.message_bytes: "2MiB" is too large`,
		"sqs: {fanout: sns, message_bytes: 4KiB}":                                          `seambus.yaml:2: transport.sqs.message_bytes: "4KiB" is too small`,
		"sqs: {sole_group: \"A B\"}":                                                       "sole group",
		"sqs: {fanout: sns, fanout_topics: [stock], queues: {orders/a: {}, orders/b: {}}}": "needs SNS",
	} {
		_, err := config.Parse("seambus.yaml", []byte("version: 1\ntransport: {"+text+"}\n"), config.WithEnvironment(nil), config.WithDrivers(sqs.Driver))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", text, err, want)
		}
	}
	_, err := config.Parse("seambus.yaml", []byte("version: 1\ntransport: sqs\nsubscriptions: {orders/a: {}, orders/b: {}}\n"),
		config.WithEnvironment(nil), config.WithDrivers(sqs.Driver))
	if err == nil || !strings.Contains(err.Error(), `seambus.yaml:3: subscriptions.orders/b: too many groups: transport "sqs" supports 1`) {
		t.Error(err)
	}
	const partly = "version: 1\ntransport: {sqs: {fanout: sns, fanout_topics: [stock]}}\nsubscriptions: {orders/a: {}, orders/b: {}}\n"
	c, err := config.Parse("seambus.yaml", []byte(partly), config.WithEnvironment(nil), config.WithDrivers(driver(fakeaws.New())))
	if err != nil {
		t.Fatal(err)
	}
	if _, err = config.Open(t.Context(), c); err == nil || !strings.Contains(err.Error(), "seambus.yaml:2: transport: ") || !strings.Contains(err.Error(), "needs SNS") {
		t.Error(err)
	}
}

// The clients come from the SDK's standard chain, with the region and endpoint of the file.
func TestDriverMakesItsClients(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "x")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "x")
	t.Setenv("AWS_REGION", "")
	t.Setenv("AWS_DEFAULT_REGION", "")
	t.Setenv("AWS_CONFIG_FILE", filepath.Join(t.TempDir(), "none"))
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	open := func(settings string) error {
		c, err := config.Parse("seambus.yaml", []byte("version: 1\ntransport: "+settings+"\n"), config.WithEnvironment(nil), config.WithDrivers(sqs.Driver))
		if err != nil {
			return err
		}
		s, err := config.Open(t.Context(), c)
		if err != nil {
			return err
		}
		settingsOf, ok := c.Transport.Settings.(*sqs.Settings)
		if !ok || settingsOf.Client != nil {
			t.Error("Open changed the configuration")
		}
		return s.Close()
	}
	if err := open("sqs://eu-west-1?fanout=sns&endpoint=http://127.0.0.1:1"); err != nil {
		t.Error(err)
	}
	if err := open("sqs"); err == nil || !strings.Contains(err.Error(), "no region: set region") {
		t.Error(err)
	}
}
