package sqs_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/doctest"
	"github.com/seambus/seambus/internal/testkit/fakeaws"
	"github.com/seambus/seambus/transport/sqs"
)

// filesOfManual returns the configuration files in docs/reference/sqs.md.
func filesOfManual(t *testing.T) (production, producer, consumer string) {
	t.Helper()
	files := doctest.Blocks(t, "../../docs/reference/sqs.md", "yaml")
	if len(files) != 3 {
		t.Fatalf("the page has %d files, want 3", len(files))
	}
	return files[0], files[1], files[2]
}

func TestProductionFileOfTheManualGoesThroughSNS(t *testing.T) {
	t.Parallel()
	file, _, _ := filesOfManual(t)
	env := []string{"DATABASE_URL=sqlite://main.db"}
	c, err := config.Parse("seambus.yaml", []byte(file), config.WithEnvironment(env), config.WithDrivers(sqs.Driver))
	if err != nil {
		t.Fatal(err)
	}
	if s, ok := c.Transport.Settings.(*sqs.Settings); !ok || s.Fanout != "sns" || s.Endpoint != "" {
		t.Errorf("want SNS at the endpoint of AWS in\n%s", file)
	}
}

// parsed reads a file whose service has a new database.
func parsed(t *testing.T, b *fakeaws.Broker, text string) *config.Config {
	t.Helper()
	env := []string{"DATABASE_URL=sqlite://" + t.TempDir() + "/main.db", "SEAMBUS_TRANSPORT_SQS_LONG_POLL=1s"}
	c, err := config.Parse("seambus.yaml", []byte(text), config.WithEnvironment(env), config.WithDrivers(driver(b)))
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// The files work without SNS as the page shows them, and behind SNS.
func TestProducerAndConsumerOfTheManualRun(t *testing.T) {
	t.Parallel()
	for name, settings := range map[string]string{"direct": "", "behind SNS": "    fanout: sns\n"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := fakeaws.New()
			_, producer, consumer := filesOfManual(t)
			with := strings.NewReplacer("  sqs:\n", "  sqs:\n"+settings)
			configs := []*config.Config{parsed(t, b, with.Replace(producer)), parsed(t, b, with.Replace(consumer))}
			if found, err := config.Examine(t.Context(), configs[0]); err != nil || !strings.Contains(fmt.Sprint(found.Warnings), "does not exist") ||
				strings.Contains(fmt.Sprint(found.Seen), "is ready") {
				t.Errorf("check of the producer before create: %v, %v", found.Warnings, err)
			}
			for _, c := range configs {
				if found, err := config.Create(t.Context(), c); err != nil || len(found.Seen) != 1 {
					t.Fatalf("create: %v, %v", found, err)
				}
			}
			var stacks []*config.Stack
			for _, c := range configs {
				if found, err := config.Examine(t.Context(), c); err != nil || found.Warnings != nil {
					t.Errorf("check: %v, %v", found.Warnings, err)
				}
				s, err := config.Open(t.Context(), c)
				if err != nil {
					t.Fatal(err)
				}
				defer s.Close()
				stacks = append(stacks, s)
			}
			orders, results := event.NewTopic("orders", shipped{}), make(chan error, 3)
			bus.Handle(stacks[1].Bus(), orders, "billing", func(context.Context, shipped) error { results <- nil; return nil })
			for _, s := range stacks {
				go func() { results <- fmt.Errorf("Run has ended: %v", s.Run(t.Context())) }()
			}
			if err := recordShipped(t, stacks[0].Outbox(""), orders); err != nil {
				t.Fatal(err)
			}
			if err := await.Receive(t, "the consumer has the event", results); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestCheckWarnsOfAProducerThatListsASubscription(t *testing.T) {
	t.Parallel()
	const text = "version: 1\ntransport: {sqs: {create: true}}\ndatabases: {main: {url: \"${env:DATABASE_URL}\"}}\n" +
		"outboxes: {default: {}}\nsubscriptions: {orders/billing: {}}\n"
	for more, want := range map[string]bool{"": true, "inbox: {}\n": false} {
		b := fakeaws.New()
		b.MustCreate("orders_billing.fifo", nil)
		found, err := config.Examine(t.Context(), parsed(t, b, text+more))
		if err != nil || strings.Contains(fmt.Sprint(found.Warnings), "move the entry from subscriptions to queues") != want {
			t.Errorf("with %q: %v, %v", more, found.Warnings, err)
		}
	}
}

// The transport creates neither an external queue nor one that is named by its URL.
func TestCheckAndCreateFailForAQueueThatIsNeverCreated(t *testing.T) {
	t.Parallel()
	for _, q := range []string{"{name: theirs.fifo, external: true}", "{name: 'http://127.0.0.1/000000000000/theirs.fifo'}"} {
		c := parsed(t, fakeaws.New(), "version: 1\ntransport: {sqs: {create: true, queues: {orders/billing: "+q+"}}}\nsubscriptions: {orders/billing: {}}\n")
		_, err := config.Examine(t.Context(), c)
		wantError(t, err, `"theirs.fifo"`)
		_, err = config.Create(t.Context(), c)
		wantError(t, err, `"theirs.fifo"`)
	}
}
