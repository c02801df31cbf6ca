package bustest_test

import (
	"bytes"
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport/memory"
)

// servers names what no test has. stores adds an outbox and an inbox.
const (
	servers = `version: 1
service: shop
transport: kafka://${env:KAFKA_BROKERS}
databases:
  main: {url: "postgres://shop:${file:/no/such/secret}@db.invalid/shop"}
`
	stores = servers + "outboxes: {default: {}}\ninbox: {}\n"
)

func saved(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "seambus.yaml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// withFile runs a test in a bubble, with a kit that has read text.
func withFile(t *testing.T, text string, test func(t *testing.T, k *bustest.Kit), opts ...bustest.Option) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) { test(t, bustest.New(t, append(opts, bustest.WithConfig(saved(t, text)))...)) })
}

func accept(context.Context, placed) error { return nil }

func failFirst(_ context.Context, e placed) error {
	if e.N == 1 {
		return errors.New("no stock")
	}
	return nil
}

func TestFileSetsRetriesAndHoldsKeysAlsoAfterARestart(t *testing.T) {
	t.Parallel()
	const rules = "defaults: {retry: {max_attempts: 2}, on_dead: pass}\nsubscriptions:\n  orders/billing: {on_dead: hold, retry: {max_attempts: 3}}\n  orders/other: {}"
	withFile(t, stores+rules, func(_ *testing.T, k *bustest.Kit) {
		bus.Handle(k.Bus(), orders, "billing", failFirst, bus.Ignore[shipped]())
		bus.Handle(k.Bus(), orders, "mail", failFirst, bus.Ignore[shipped]())
		for round := 1; round <= 2; round++ {
			k.Start()
			k.Record(orders, placed{OrderID: int64(round), N: 1}, placed{OrderID: int64(round), N: 2})
			k.Settle()
			k.Retried().Group("billing").Want(2 * round)
			k.Handled().Group("billing").Want(0)
			k.Retried().Group("mail").Want(round)
			k.Handled().Group("mail").Want(round)
			k.DeadLettered().Want(2 * round)
			k.Stop()
		}
	})
}

func TestFileSetsTimeoutsBatchesAndConcurrency(t *testing.T) {
	t.Parallel()
	const rules = "inbox: none\nsubscriptions:\n  orders/billing: {timeout: 7s, concurrency: 2}\n  orders/search: {batch_size: 3, batch_wait: 1s}"
	withFile(t, servers+rules, func(t *testing.T, k *bustest.Kit) {
		var mu sync.Mutex
		var running, most, largest int
		count := func(n int) {
			mu.Lock()
			defer mu.Unlock()
			running += n
			most = max(most, running)
		}
		bus.Handle(k.Bus(), orders, "billing", func(ctx context.Context, _ placed) error {
			if end, _ := ctx.Deadline(); time.Until(end) != 7*time.Second {
				t.Errorf("the timeout is %v, want 7s", time.Until(end))
			}
			count(1)
			defer count(-1)
			<-time.After(time.Second)
			return nil
		}, bus.Ignore[shipped]())
		bus.HandleBatch(k.Bus(), orders, "search", func(_ context.Context, all []placed) error {
			mu.Lock()
			defer mu.Unlock()
			largest = max(largest, len(all))
			return nil
		}, bus.Ignore[shipped]())
		k.Start()
		for id := range int64(6) {
			k.Record(orders, placed{OrderID: id, N: 1}) // the file has no outbox, so the kit has added one
		}
		k.Settle()
		k.Handled().Want(12)
		if most != 2 || largest != 3 {
			t.Errorf("%d calls at once and batches of %d, want 2 and 3", most, largest)
		}
	})
}

func TestFileRequiresATransaction(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]error{
		"outboxes: {events: {}}": outbox.ErrNoTx, "outboxes: {events: {require_tx: true}}": outbox.ErrNoTx, "outboxes: {events: {require_tx: false}}": nil,
	} {
		withFile(t, servers+text, func(t *testing.T, k *bustest.Kit) {
			if err := k.Outbox().Record(t.Context(), k.DB(), orders, placed{}); !errors.Is(err, want) {
				t.Errorf("%s: Record returns %v, want %v", text, err, want)
			}
		})
	}
}

// formattingTx puts the arguments into the text, as bun.Tx does.
type formattingTx struct{ *sql.Tx }

func (tx formattingTx) ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error) {
	for _, arg := range args {
		value, err := driver.DefaultParameterConverter.ConvertValue(arg)
		if err != nil {
			return nil, err
		}
		literal := fmt.Sprint(value)
		switch value.(type) {
		case nil:
			literal = "NULL"
		case string, []byte:
			literal = fmt.Sprintf("CAST(x'%x' AS TEXT)", value)
		}
		query = strings.Replace(query, "?", literal, 1)
	}
	return tx.Tx.ExecContext(ctx, query)
}

func TestKitAcceptsATransactionThatPutsArgumentsIntoTheText(t *testing.T) {
	t.Parallel()
	for _, file := range []bustest.Option{nil, bustest.WithConfig(saved(t, stores))} {
		box := bustest.New(t, file).Outbox()
		for _, record := range []func(*sql.Tx) error{
			func(tx *sql.Tx) error { return box.Record(t.Context(), formattingTx{tx}, orders, placed{}) },
			func(tx *sql.Tx) error {
				return box.RecordAt(t.Context(), formattingTx{tx}, orders, time.Now().Add(time.Hour), placed{})
			},
		} {
			if err := box.InTx(t.Context(), record); err != nil {
				t.Error(err)
			}
		}
	}
}

func TestFileAndCodeOverrideEachOtherAsInAService(t *testing.T) {
	t.Parallel()
	attempts := func(n int) bus.SharedOption { return bus.WithRetry(middleware.RetryPolicy{MaxAttempts: n}) }
	t.Run("without a key", func(t *testing.T) {
		withFile(t, stores, func(_ *testing.T, k *bustest.Kit) {
			bus.Handle(k.Bus(), orders, "billing", failFirst, bus.Ignore[shipped]())
			k.Start()
			k.Record(orders, placed{N: 1})
			k.Settle()
			k.Retried().Want(1)
		}, bustest.WithBus(attempts(2)))
	})
	synctest.Test(t, func(t *testing.T) {
		path := saved(t, stores+"defaults: {retry: {max_attempts: 3}}\nsubscriptions:\n  orders/file: {retry: {max_attempts: 5}}\n  orders/set: {retry: {max_attempts: 5}}")
		k := bustest.New(t, bustest.WithConfig(path, config.WithSet(config.Set{"subscriptions.orders/set.retry.max_attempts=6"})), bustest.WithBus(attempts(2)))
		bus.Handle(k.Bus(), orders, "defaults", failFirst, bus.Ignore[shipped]())
		for _, group := range []string{"code", "file", "set"} {
			bus.Handle(k.Bus(), orders, group, failFirst, bus.Ignore[shipped](), attempts(4))
		}
		k.Start()
		k.Record(orders, placed{N: 1})
		k.Settle()
		for group, n := range map[string]int{"defaults": 3, "code": 4, "file": 5, "set": 6} {
			k.Retried().Group(group).Want(n - 1)
		}
	})
	tb := &fakeTB{TB: t}
	wantSaid(t, tb.run(func() { bustest.New(tb, bustest.WithoutInbox(), bustest.WithConfig(saved(t, stores))) }), "WithoutInbox conflicts with the inbox setting")
	tb = &fakeTB{TB: t}
	wantSaid(t, tb.run(func() { bustest.New(tb).Stack() }), "Stack needs the service's file")
}

func TestKitReadsNoVariableOfTheProcess(t *testing.T) {
	t.Setenv("KAFKA_BROKERS", "a?b=%")
	t.Setenv("SEAMBUS_DEFAULTS_TIMEOUT", "never")
	path := saved(t, stores)
	bustest.New(t, bustest.WithConfig(path))
	tb := &fakeTB{TB: t}
	wantSaid(t, tb.run(func() { bustest.New(tb, bustest.WithConfig(path, config.WithEnvironment(os.Environ()))) }), "SEAMBUS_DEFAULTS_TIMEOUT")
}

func TestMistakesInTheFileGetTheErrorsOfAService(t *testing.T) {
	t.Parallel()
	const head = "version: 1\ntransport: memory\ndatabases: {main: {url: 'sqlite://shop.db'}}\n"
	for _, text := range []string{
		"", "version: 2", head + "a: [",
		head + "inbox: {database: mian}",
		head + "defaults: {timeout: 10, on_dead: keep, concurency: 2}",
		head + "defaults: {timeout: '${vault:timeout}'}",
		head + "subscriptions: {orders/billing: {on_dead: hold}, orders: {}}",
		head + "outboxes: {a: {}, b: {}}",
		head + "topics: {orders: {transport: kafka}}",
		"version: 1\ntransport: memory\ninbox: {}",
		"version: 1\ntransport: memory\ndatabases: {main: {url: 'postgres://shop:secret@db.invalid/shop'}}",
	} {
		path := saved(t, text)
		_, want := config.Load(path, config.WithDrivers(memory.Driver), config.WithEnvironment(nil))
		for _, drivers := range []config.Option{nil, config.WithDrivers(memory.Driver)} {
			tb := &fakeTB{TB: t}
			if said := tb.run(func() { bustest.New(tb, bustest.WithConfig(path, drivers)) }); want == nil || said != "bustest: "+want.Error() {
				t.Errorf("%s\nthe kit says %q, a service %v", text, said, want)
			}
		}
	}
	tb := &fakeTB{TB: t}
	path := saved(t, "version: 1\ntransport: memory://?bufer=1")
	wantSaid(t, tb.run(func() { bustest.New(tb, bustest.WithConfig(path, config.WithDrivers(memory.Driver))) }), `did you mean "buffer"?`)
	tb = &fakeTB{TB: t}
	wantSaid(t, tb.run(func() { bustest.New(tb, bustest.WithConfig("no-such.yaml")) }), "no-such.yaml")
}

func TestStartRefusesWhatAServiceRefusesExceptHandlersOutsideTheTest(t *testing.T) {
	t.Parallel()
	for text, want := range map[string][]string{
		"subscriptions: {orders/mail: {}}":                         nil,
		"subscriptions: {orders/billing: {}, orders/billings: {}}": nil,
		"watch: [prices]": nil,
		"subscriptions: {orders/biling: {on_dead: hold}}": {"subscriptions.orders/biling: is not handled by this program"},
		"retired: [orders/billing]":                       {`"orders/billing" is handled by this program`},
	} {
		synctest.Test(t, func(t *testing.T) {
			tb := &fakeTB{TB: t}
			wantSaid(t, tb.run(func() {
				k := bustest.New(tb, bustest.WithConfig(saved(t, stores+text)))
				bus.Handle(k.Bus(), orders, "billing", accept, bus.Ignore[shipped]())
				k.Start()
			}), want...)
		})
	}
}

// logTB keeps the test's log.
type logTB struct {
	testing.TB
	log strings.Builder
}

func (l *logTB) Logf(format string, args ...any) { fmt.Fprintf(&l.log, format+"\n", args...) }

func TestKitNamesEachSettingThatItCannotHonour(t *testing.T) {
	t.Parallel()
	path := saved(t, `version: 1
transport: ${env:BROKER_URL}
transports: {new: "nats://n.invalid"}
topics: {orders: {transport: new, from: kafka}}
require_broker: true
databases:
  main: {url: "postgres://shop@db.invalid/shop", max_open: 3, auth: rds_iam}
outboxes: {default: {relay: false, retention: 0s}}
inbox: {isolation: serializable}
defaults: {timeout: "${env:TIMEOUT}"}
encryption: {orders: {keys: "${env:KEYS}"}}
subscriptions:
  orders/billing: {concurrency: 4}
  orders/mail: {}
`)
	synctest.Test(t, func(t *testing.T) {
		tb := &logTB{TB: t}
		k := bustest.New(tb, bustest.WithConfig(path))
		bus.Handle(k.Bus(), orders, "billing", accept, bus.Ignore[shipped]())
		k.Start()
		k.Record(orders, placed{OrderID: 7, N: 1})
		k.Settle()
		k.Handled().Want(1)
		if data := k.Recorded().All()[0].Data; bytes.Contains(data, []byte("orderId")) {
			t.Errorf("the payload is not encrypted: %s", data)
		}
		want := []string{
			":2: transport: ", ":3: transports.new: ", ":4: topics: ", ":5: require_broker: ", ":7: databases.main.max_open: ", ":7: databases.main.auth: ",
			":8: outboxes.default.relay: ", ":8: outboxes.default.retention: ",
			":9: inbox.isolation: ", ":10: defaults.timeout: ", ":13: subscriptions.orders/billing.concurrency: ", ":14: subscriptions.orders/mail: ",
		}
		wantSaid(t, tb.log.String(), want...)
		if n := strings.Count(tb.log.String(), "\n"); n != len(want) {
			t.Errorf("the log has %d lines, want %d:\n%s", n, len(want), &tb.log)
		}
	})
}

// The kit shares the code of config.Open, except the code that connects and Stack.Run. A key that only
// those read would have no effect in a test, and the log would not say so.
func TestEachKeyOfTheFileAppliesInTheKitOrIsNamed(t *testing.T) {
	t.Parallel()
	applied := strings.Fields("version service outboxes schedules inbox defaults subscriptions watch retired unread encryption schema_registry propagate_headers baggage drain_timeout read_ahead")
	named := strings.Fields("transport transports topics require_broker databases payloads")
	for field := range reflect.TypeFor[config.Config]().Fields() {
		key, _, _ := strings.Cut(field.Tag.Get("config"), ",")
		if key != "" && !slices.Contains(applied, key) && !slices.Contains(named, key) {
			t.Errorf("the key %s is new: pass it on in config/parts.go or name it in config/kit.go, and list it here", key)
		}
	}
}

const threeOutboxes = servers + `  other: {url: "${env:OTHER_URL}"}
outboxes:
  bulk: {database: main, prefix: bulk_}
  default: {database: main}
  far: {database: other}
inbox: {database: main}
schedules: {daily: {outbox: bulk, cron: "@every 24h"}}
`

func TestKitFollowsEachOutboxOfTheFile(t *testing.T) {
	testlevel.Central(t)
	t.Parallel()
	scenario := func(t *testing.T, k *bustest.Kit) {
		stack := k.Stack()
		if k.Outbox() != stack.Outbox("default") || k.DB() != stack.DB("main") || k.DB() == stack.DB("other") || k.Inbox() != stack.Inbox() {
			t.Error("the kit's parts are not those of the file")
		}
		stack.Outbox("bulk").Every("daily", "@yearly", time.UTC, bells, func(time.Time) event.Event { return rang{} })
		bus.Handle(k.Bus(), orders, "billing", accept, bus.Ignore[shipped]())
		k.Start()
		for round := 1; round <= 2; round++ {
			for i, name := range []string{"bulk", "default", "far"} {
				box := stack.Outbox(name)
				k.Do(func(ctx context.Context) error {
					return box.InTx(ctx, func(tx *sql.Tx) error {
						return box.RecordAt(ctx, tx, orders, time.Now().Add(time.Hour), placed{OrderID: int64(i), N: uint64(round)})
					})
				})
			}
			k.Settle()
			k.Handled().Want(3 * (round - 1))
			k.Advance(24 * time.Hour)
			k.Handled().Want(3 * round)
			k.Recorded().Topic("orders").Want(3 * round)
			k.Published().Topic("bells").Want(round)
		}
	}
	t.Run("bubble", func(t *testing.T) { withFile(t, threeOutboxes, scenario) })
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		opts := patient(bustest.WithConfig(saved(t, threeOutboxes)))
		if d.Name != dialect.SQLite {
			opts = append(opts, bustest.WithDatabase(d.Driver, d.DSN))
		}
		scenario(t, bustest.New(t, opts...))
	})
}

func TestEveryCrashAndEveryOrderReadTheFile(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	scenario := func(_ *testing.T, k *bustest.Kit) {
		bus.Handle(k.Bus(), orders, "billing", func(ctx context.Context, e placed) error {
			if e.OrderID == 7 {
				return bus.Permanent(failFirst(ctx, e))
			}
			return nil
		}, bus.Ignore[shipped]())
		k.Start()
		k.Record(orders, placed{OrderID: 7, N: 1}, placed{OrderID: 7, N: 2}, placed{OrderID: 8, N: 1})
		k.Settle()
		k.DeadLettered().Want(1)
		k.Handled().Key("7").Want(0)
	}
	t.Run("crash", func(t *testing.T) { bustest.EveryCrash(t, scenario, bustest.WithConfig("testdata/seambus.yaml")) })
	t.Run("order", func(t *testing.T) { bustest.EveryOrder(t, scenario, bustest.WithConfig("testdata/seambus.yaml")) })
}
