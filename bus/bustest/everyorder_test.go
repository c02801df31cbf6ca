package bustest_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/saga"
)

// note is an event of the scenarios below.
type note struct{ Key, Text string }

func (note) EventType() string      { return "note" }
func (n note) PartitionKey() string { return n.Key }

var (
	payments = event.NewTopic("payments", note{})
	stock    = event.NewTopic("stock", note{})
)

type handler = func(context.Context, note) error

// wantOrders compares the orders in which EveryOrder calls the handlers that the scenario has wrapped.
func wantOrders(t *testing.T, want string, scenario func(k *bustest.Kit, noting func(suffix string, h handler) handler)) {
	t.Helper()
	var got []string
	bustest.EveryOrder(t, func(_ *testing.T, k *bustest.Kit) {
		var mu sync.Mutex
		calls := ""
		scenario(k, func(suffix string, h handler) handler {
			return func(ctx context.Context, n note) error {
				mu.Lock()
				calls += n.Text + suffix
				mu.Unlock()
				if h == nil {
					return nil
				}
				return h(ctx, n)
			}
		})
		k.Settle()
		got = append(got, calls)
	})
	if slices.Sort(got); strings.Join(got, " ") != want {
		t.Errorf("the orders are %q, want %q", got, want)
	}
}

func TestEveryOrderKeepsOnlyTheOrderOfAKeyInATopic(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	wantOrders(t, "abcd abdc acbd acdb adbc adcb cabd cadb cdab dabc dacb dcab", func(k *bustest.Kit, noting func(string, handler) handler) {
		bus.Handle(k.Bus(), payments, "shop", noting("", nil))
		bus.Handle(k.Bus(), stock, "shop", noting("", nil))
		bus.Handle(k.Bus(), orders, "shop", done, bus.Ignore[shipped]())
		k.Start()
		key := event.NewID()
		k.Record(payments, note{key, "a"}, note{key, "b"}, note{event.NewID(), "c"})
		k.Publish(stock, note{key, "d"})
		k.Record(orders, shipped{1})
	})
}

func TestEveryOrderLetsAFollowUpEventOvertakeItsCause(t *testing.T) {
	t.Parallel()
	wantOrders(t, "a1a2b2 a1b2a2 a2a1b2", func(k *bustest.Kit, noting func(string, handler) handler) {
		bus.Handle(k.Bus(), stock, "bank", noting("1", func(ctx context.Context, n note) error {
			return k.Outbox().Record(ctx, inbox.Tx(ctx), payments, note{n.Key, "b"})
		}))
		bus.Handle(k.Bus(), stock, "shop", noting("2", nil))
		bus.Handle(k.Bus(), payments, "shop", noting("2", nil))
		k.Start()
		k.Record(stock, note{"7", "a"})
	})
}

func TestEveryOrderContinuesDuringRetriesAndStopsAtSettle(t *testing.T) {
	t.Parallel()
	wantOrders(t, "acabd cabd", func(k *bustest.Kit, noting func(string, handler) handler) {
		bus.Handle(k.Bus(), payments, "shop", noting("", func(context.Context, note) error {
			if k.Handled().Topic("stock").Len() == 0 {
				return errors.New("too early")
			}
			return nil
		}))
		bus.Handle(k.Bus(), stock, "shop", noting("", nil))
		k.Start()
		k.Duplicate(1)
		k.Publish(payments, note{"7", "a"}, note{"7", "b"}) // a relay might publish the other topic first
		k.Record(stock, note{"7", "c"})
		k.Settle()
		k.Record(stock, note{"8", "d"})
	})
}

// checkout reads and writes an order, and ships it when it has both answers.
func checkout(lock string) func(*testing.T, *bustest.Kit) {
	return func(t *testing.T, k *bustest.Kit) {
		for _, s := range []string{`CREATE TABLE orders (id INTEGER PRIMARY KEY, paid INTEGER, reserved INTEGER)`, `INSERT INTO orders VALUES (7, 0, 0)`} {
			if _, err := k.DB().Exec(s); err != nil {
				t.Fatal(err)
			}
		}
		answer := func(ctx context.Context, n note) error {
			var answers int
			if err := inbox.Tx(ctx).QueryRowContext(ctx, `SELECT paid + reserved FROM orders WHERE id = 7`+lock).Scan(&answers); err != nil {
				return err
			}
			if _, err := inbox.Tx(ctx).ExecContext(ctx, `UPDATE orders SET `+n.Text+` = 1 WHERE id = 7`); err != nil || answers == 0 {
				return err
			}
			return k.Outbox().Record(ctx, inbox.Tx(ctx), orders, shipped{7})
		}
		bus.Handle(k.Bus(), payments, "checkout", answer)
		bus.Handle(k.Bus(), stock, "checkout", answer)
		answerAndShip(k)
	}
}

func answerAndShip(k *bustest.Kit) {
	k.Start()
	k.Record(payments, note{"7", "paid"})
	k.Record(stock, note{"7", "reserved"})
	k.Settle()
	k.Recorded().Type("order.shipped").Want(1)
}

func onEachServer(t *testing.T, test func(*testing.T, []bustest.Option)) {
	t.Helper()
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		test(t, patient(bustest.WithDatabase(d.Driver, d.DSN)))
		if tables := query(t, d.Open(t), `SELECT table_name FROM information_schema.tables WHERE table_schema = '`+d.Schema()+`'`); tables != "" {
			t.Errorf("the kit has created tables outside its own schema: %s", tables)
		}
	})
}

// failure runs a test that must fail in another process, and returns the output.
func failure(t *testing.T, test func()) string {
	t.Helper()
	const variable = "BUSTEST_FAILING"
	if os.Getenv(variable) != "" {
		test()
		t.SkipNow()
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+strings.ReplaceAll(t.Name(), "/", "$/^")+"$")
	cmd.Env = append(os.Environ(), variable+"=1")
	out, err := cmd.CombinedOutput()
	if err == nil {
		t.Errorf("the test has passed:\n%s", out)
	}
	return string(out)
}

func TestRacyCheckoutFailsAndTheOrderIsShown(t *testing.T) {
	onEachServer(t, func(t *testing.T, database []bustest.Option) {
		wantSaid(t, failure(t, func() { bustest.EveryOrder(t, checkout(""), database...) }),
			"recorded of type order.shipped: 0, want 1", "fails with this order of deliveries",
			"1. payments note key=7 group=checkout", "concurrently, before that commits: stock note key=7 group=checkout")
	})
}

func TestCheckoutWithALockPassesEveryOrder(t *testing.T) {
	onEachServer(t, func(t *testing.T, database []bustest.Option) {
		runs := 0
		bustest.EveryOrder(t, func(t *testing.T, k *bustest.Kit) {
			runs++
			checkout(" FOR UPDATE")(t, k)
		}, database...)
		if runs != 4 {
			t.Errorf("%d runs, want two orders and two overlaps", runs)
		}
	})
}

func TestCheckoutAsASagaPassesEveryOrder(t *testing.T) {
	answer := func(ctx context.Context, o *saga.Instance[int], _ note) error {
		if o.State++; o.State < 2 {
			return nil
		}
		return o.Record(ctx, orders, shipped{7})
	}
	s := saga.Saga[int]{Name: "checkout", Steps: []saga.Step[int]{saga.Start(payments, note.PartitionKey, answer), saga.Start(stock, note.PartitionKey, answer)}}
	onEachServer(t, func(t *testing.T, database []bustest.Option) {
		bustest.EveryOrder(t, func(t *testing.T, k *bustest.Kit) {
			if err := s.Register(k.Bus(), k.Outbox()); err != nil {
				t.Fatal(err)
			}
			answerAndShip(k)
		}, database...)
	})
}

func TestEveryOrderReportsAScenarioThatChanges(t *testing.T) {
	t.Parallel()
	wantSaid(t, failure(t, func() {
		runs := 0
		bustest.EveryOrder(t, func(_ *testing.T, k *bustest.Kit) {
			bus.Handle(k.Bus(), stock, "shop", func(context.Context, note) error { return nil })
			k.Start()
			if k.Record(stock, note{Key: "7"}); runs == 0 {
				k.Record(stock, note{Key: "8"})
			}
			runs++
		})
	}), "is not deterministic", "1. stock note key=8 group=shop")
}

func TestKitDropsItsDatabasesAndSurvivesACrashOnAServer(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		current := map[string]string{"pgx": "current_schema()", "mysql": "database()"}[d.Driver]
		var names []any
		t.Run("kit", func(t *testing.T) {
			bustest.Rehearse(t, bustest.Handled, func(t *testing.T, k *bustest.Kit) {
				names = []any{query(t, k.DB(), "SELECT "+current), query(t, k.NewDB(), "SELECT "+current)}
				bus.Handle(k.Bus(), orders, "shop", done, bus.Ignore[shipped]())
				k.Start()
				k.Record(orders, placed{OrderID: 7})
				k.Settle()
				k.Handled().Want(1)
			}, patient(bustest.WithDatabase(d.Driver, d.DSN))...)
		})
		left := query(t, d.Open(t), fmt.Sprintf(`SELECT schema_name FROM information_schema.schemata WHERE schema_name IN ('%s', '%s')`, names...))
		if left != "" || names[0] == names[1] {
			t.Errorf("the kit had the databases %q, and has left %q", names, left)
		}
	})
}

func TestMistakesWithADatabaseAreNamed(t *testing.T) {
	t.Parallel()
	try := func(t *testing.T, driver, dsn, want string) {
		t.Helper()
		tb := new(fakeTB)
		wantSaid(t, tb.run(func() { bustest.New(tb, bustest.WithDatabase(driver, dsn)) }), want)
	}
	try(t, "sqlite", "", "the data source name is empty")
	try(t, "oracle", "x", "forgotten import")
	try(t, "sqlite", ":memory:", "omit the option to use SQLite")
	synctest.Test(t, func(t *testing.T) { try(t, "sqlite", ":memory:", "remove synctest.Test") })
}
