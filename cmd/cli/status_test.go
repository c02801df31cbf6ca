package cli

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// awaitStatus waits until the exit code and the only group are as wanted.
func awaitStatus(t *testing.T, file, want string) {
	t.Helper()
	await.Success(t, want, func() error {
		code, out, errOut := call(t, "status", "--json", "--config", file)
		var r struct{ Groups []map[string]any }
		if json.Unmarshal([]byte(out), &r) == nil && len(r.Groups) == 1 {
			g := r.Groups[0]
			age, _ := g["oldest_waiting_seconds"].(float64)
			if fmt.Sprintf("exit %d, %v waiting, %v members, age %v", code, g["waiting"], g["members"], age > 0) == want {
				return nil
			}
		}
		return fmt.Errorf("exit %d: %s%s", code, out, errOut)
	})
}

func TestStatusSeesAStoppedConsumerOnEachTransport(t *testing.T) {
	t.Parallel()
	for name, database := range map[string]func(testing.TB) dialecttest.Database{
		"sql/sqlite": dialecttest.SQLite, "sql/postgres": dialecttest.Postgres, "sql/mysql": dialecttest.MySQL,
		"kafka/postgres": dialecttest.Postgres, "sqs/postgres": dialecttest.Postgres, "memory/mysql": dialecttest.MySQL,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			must := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			broker, _, _ := strings.Cut(name, "/")
			d := database(t)
			d.Migrated(t, dialect.SetOutbox, dialect.SetInbox, dialect.SetLog)
			text, err := os.ReadFile(configOf(t, d, "shop"))
			must(err)
			link := fmt.Sprintf("%q\nsubscriptions: {orders/shipping: {}}", layout{log: "main"}.transport(t, broker))
			file := writeConfig(t, strings.Replace(string(text), "memory", link, 1))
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
			must(box.InTx(t.Context(), func(tx *sql.Tx) error {
				return box.Record(t.Context(), tx, orders, moved{Order: 1}, moved{Order: 2}, moved{Order: 3})
			}))
			if broker != "memory" {
				runEach(t, box.Run)
			}
			awaitStatus(t, file, "exit 6, 3 waiting, 0 members, age true")
			_, out, errOut := call(t, "metrics", "--config", file)
			wantText(t, out+errOut, `problem="stopped"`, "seambus_status_level 3", `seambus_group_members{group="shipping",service_name="/shop",topic="orders"} 0`)
		})
	}
}

func TestCommandsThatChangeNothingRepairNoSequence(t *testing.T) {
	t.Parallel()
	d := dialecttest.Postgres(t)
	db := d.Migrated(t, dialect.SetOutbox, dialect.SetInbox)
	_, err := db.Exec(`INSERT INTO seambus_outbox (seq, event_id, topic, type) VALUES (7, '1', 'orders', 'order.placed');
INSERT INTO seambus_inbox (seq, grp, source, event_id, topic, partition_key, handled_at) VALUES (7, 'mail', 'shop', '1', 'orders', '', now())`)
	if err != nil {
		t.Fatal(err)
	}
	file, other := configOf(t, d, "shop"), configOf(t, d, "billing")
	repaired := func(args ...string) (n int, out string) {
		_, out, errOut := call(t, append(args, "--config", file)...)
		if err := db.QueryRow(`SELECT count(*) FROM pg_sequences WHERE schemaname = current_schema() AND last_value = 7`).Scan(&n); err != nil {
			t.Fatal(err)
		}
		return n, out + errOut
	}
	for _, command := range []string{"status", "verify", "metrics", "check"} {
		n, out := repaired(command, "--config", other)
		if n > 0 {
			t.Fatalf("%s has repaired %d sequences:\n%s", command, n, out)
		}
		if command == "check" {
			wantText(t, out, "the sequence of seambus_outbox is behind", "the sequence of seambus_inbox is behind")
		}
	}
	if n, out := repaired("verify", "--repair", "--by", "kim", "--why", "restore"); n != 2 {
		t.Errorf("a repair has repaired %d sequences, want 2:\n%s", n, out)
	}
}

func TestStatusOfWhatCannotBeReachedIsUnknown(t *testing.T) {
	t.Parallel()
	c, err := kfake.NewCluster(kfake.NumBrokers(1))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	wire, db := newWire(t, c.ListenAddrs()[0]), filepath.Join(t.TempDir(), "shop.db")
	wire.cut()
	file := writeConfig(t, fmt.Sprintf(`{version: 1, transport: "kafka://%s", databases: {main: {url: "sqlite://%s"}},
  outboxes: {default: {}}, inbox: {}, subscriptions: {orders/mail: {}}}`, wire.address, db))
	code, out, errOut := call(t, "status", "--config", file)
	wantText(t, out+errOut, "The broker cannot be read", "The inbox and outbox cannot be read", "unknown  unknown  unknown")
	if _, err := os.Stat(db); code != exitWrong || err == nil {
		t.Errorf("exit %d; the file must not be created: %v", code, err)
	}
	if code, _, errOut := call(t, "status", "--config", file, "--retired", "mail"); code != exitUsage {
		t.Errorf("exit %d: %s", code, errOut)
	}
}

func TestMetricsOfSeveralServicesCountRowsOfPlainSQL(t *testing.T) {
	t.Parallel()
	args := []string{"metrics"}
	for _, name := range []string{"a", "b"} {
		d := dialecttest.SQLite(t)
		_, err := d.Migrated(t, dialect.SetOutbox, dialect.SetInbox).Exec(`INSERT INTO seambus_outbox (event_id, topic, type) VALUES ('1', 'orders', 'order.placed')`)
		if err != nil {
			t.Fatal(err)
		}
		args = append(args, "--config", configOf(t, d, name))
	}
	_, out, errOut := call(t, args...)
	const age = `seambus_outbox_oldest_unpublished_seconds{outbox="a",service_name="/a"} `
	wantText(t, out+errOut, age, `seambus_inbox_reader_up{service_name="/a"} 1`, `seambus_inbox_reader_up{service_name="/b"} 1`)
	if strings.Contains(out, age+"0\n") {
		t.Errorf("the row has no age:\n%s", out)
	}
	checkMetrics(t, out)
}
