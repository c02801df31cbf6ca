package cli

import (
	"context"
	"database/sql"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

func TestCommandsWorkOnWatermillsPubSubs(t *testing.T) {
	testlevel.Nightly(t)
	t.Setenv("AWS_ACCESS_KEY_ID", "test")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "test")
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	for _, broker := range []string{"kafka", "sqs", "sql"} {
		t.Run(broker, func(t *testing.T) {
			t.Parallel()
			must := func(err error) {
				if t.Helper(); err != nil {
					t.Fatal(err)
				}
			}
			d := dialecttest.Postgres(t)
			d.Migrated(t, dialect.SetOutbox, dialect.SetInbox)
			text, err := os.ReadFile(configOf(t, d, "shop"))
			must(err)
			link := "watermill-" + strings.Replace(layout{log: "main?create=true"}.transport(t, broker), "&sole_group=shipping", "", 1)
			file := writeConfig(t, strings.Replace(string(text), "memory", fmt.Sprintf("%q\nsubscriptions: {orders/shipping: {}}", link), 1))
			_, out, errOut := call(t, "check", "--config", file)
			verdict := "does not exist: the service or `seambus create` creates it"
			if broker == "kafka" { // its cluster has the topic
				verdict = "watermill-kafka is ready"
			}
			wantText(t, out+errOut, verdict, "permissions and size limits on the broker are unknown")

			open := func() *config.Stack {
				cfg, err := (&configFlags{file: file}).load()
				must(err)
				stack, err := config.Open(t.Context(), cfg)
				must(err)
				t.Cleanup(func() { stack.Close() })
				return stack
			}
			consumer, orders := open(), event.NewTopic("orders", moved{})
			bus.Handle(consumer.Bus(), orders, "shipping", func(context.Context, moved) error { return nil })
			runEach(t, consumer.Bus().Run)
			awaitStatus(t, file, "exit 0, 0 waiting, 1 members, age false")
			<-consumer.Bus().Ready()
			must(consumer.Bus().Shutdown(t.Context()))

			box := open().Outbox("shop")
			must(box.InTx(t.Context(), func(tx *sql.Tx) error { return box.Record(t.Context(), tx, orders, moved{Order: 1}, moved{Order: 2}) }))
			runEach(t, box.Run)
			awaitStatus(t, file, "exit 6, 2 waiting, 0 members, age true")
			code, out, errOut := call(t, "verify", "--config", file)
			if code != exitUnknown || !strings.Contains(out, "orders/shipping: unknown") { // a count does not show which events wait
				t.Errorf("verify: exit %d: %s%s", code, out, errOut)
			}
		})
	}
}

func TestDescriptionsHaveTheNamesOfWatermillsTopics(t *testing.T) {
	t.Parallel()
	for link, want := range map[string]string{
		"watermill-kafka: {brokers: [a:1], prefix: test-, topics: {orders: shop.orders}}": "map[*:test-* orders:shop.orders]",
		"watermill-sqs: {prefix: test-, topics: {orders: shop.fifo}}":                     "map[*:test-*.fifo orders:shop.fifo]",
		"watermill-sql: {topics: {orders: shop_orders}}":                                  "map[*:* orders:shop_orders]",
	} {
		cfg, err := (&configFlags{file: writeConfig(t, "version: 1\ntransport: {"+link+"}\n")}).load()
		succeeds(t, err)
		d, err := cfg.Describe()
		succeeds(t, err)
		if got := fmt.Sprint(d.TopicNames); got != want {
			t.Errorf("%s: got %s, want %s", link, got, want)
		}
	}
}
