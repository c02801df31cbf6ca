package handling_test

import (
	"context"
	"errors"
	"log"
	"log/slog"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/doctest"
	"github.com/seambus/seambus/transport/sqllog"
)

const pageOfFailures = "../../../../docs/guide/failures.md"

var (
	ErrNoPaper     = errors.New("no paper")
	ErrOffline     = errors.New("printer is offline")
	ErrUnknownDish = errors.New("unknown dish")
)

type Kitchen struct {
	Print func(ctx context.Context, idempotencyKey, dish string) error
}

func (k Kitchen) OnPlaced(ctx context.Context, e OrderPlaced) error {
	err := k.Print(ctx, bus.IdempotencyKey(ctx), e.Dish)
	switch {
	case err == nil:
		log.Printf("order %s is printed", e.OrderID)
	case errors.Is(err, ErrNoPaper):
		return bus.RetryAfter(err, 2*time.Minute)
	case errors.Is(err, ErrOffline):
		return bus.Unavailable(err)
	case errors.Is(err, ErrUnknownDish):
		return bus.Permanent(err)
	}
	return err
}

func TestPageOfFailuresIsWhatRuns(t *testing.T) {
	doctest.Same(t, 1, pageOfFailures, "failures_test.go")
	logged := bustest.WithBus(bus.WithLogger(slog.Default()))
	doctest.Outputs(t, pageOfFailures,
		doctest.Lines(logOf(t, jamTwice, logged), "WARN|ERROR|printed"),
		doctest.Lines(logOf(t, failFor(time.Hour, errors.New("connection refused"), 20), logged), "outage"),
		doctest.Lines(logOf(t, orderUnknownDish, logged), "WARN|ERROR|printed"))
}

func TestSettingsOfFailuresAreValid(t *testing.T) {
	t.Parallel()
	for _, block := range doctest.Blocks(t, pageOfFailures, "yaml") {
		file := doctest.Read(t, "../adopting/seambus.yaml") + block
		if _, err := config.Parse("seambus.yaml", []byte(file), config.WithDrivers(sqllog.Driver)); err != nil {
			t.Error(err)
		}
	}
}

func TestOneKeyWaitsForAnUnavailablePrinter(t *testing.T) {
	logOf(t, failFor(5*time.Minute, ErrOffline, 1)) // longer than ten attempts take
}

func startKitchen(k *bustest.Kit, printer func(dish string) error) {
	kitchen := Kitchen{Print: func(_ context.Context, _, dish string) error { return printer(dish) }}
	bus.Handle(k.Bus(), Orders, "kitchen", kitchen.OnPlaced, bus.Ignore[OrderChanged]())
	k.Start()
}

func jamTwice(_ *testing.T, k *bustest.Kit) {
	var calls atomic.Int32
	startKitchen(k, func(string) error {
		if calls.Add(1) <= 2 {
			return errors.New("paper jam")
		}
		return nil
	})
	k.Record(Orders, OrderPlaced{"7", "soup"})
	k.Settle()
}

func failFor(d time.Duration, cause error, orders int) func(*testing.T, *bustest.Kit) {
	return func(_ *testing.T, k *bustest.Kit) {
		back := time.Now().Add(d)
		startKitchen(k, func(string) error {
			if time.Now().Before(back) {
				return cause
			}
			return nil
		})
		for n := range orders {
			k.Record(Orders, OrderPlaced{strconv.Itoa(n), "soup"})
		}
		await.Virtual(d)
		k.Settle()
		k.Handled().Want(orders)
		k.DeadLettered().Want(0)
	}
}

func orderUnknownDish(_ *testing.T, k *bustest.Kit) {
	startKitchen(k, func(string) error { return ErrUnknownDish })
	k.Record(Orders, OrderPlaced{"7", "unicorn"})
	k.Settle()
	k.DeadLettered().Want(1)
}

func RegisterKitchen(b *bus.Bus, kitchen Kitchen) {
	bus.Handle(b, Orders, "kitchen", kitchen.OnPlaced, bus.Ignore[OrderChanged](), bus.OnDeadLetter(markFailed))
}

func markFailed(ctx context.Context, e OrderPlaced, cause error) error {
	_, err := inbox.Tx(ctx).ExecContext(ctx, `UPDATE orders SET failure = $1 WHERE id = $2`, cause.Error(), e.OrderID)
	return err
}

func TestHookMarksAnOrderWithAnUnknownDishAsFailed(t *testing.T) {
	logOf(t, func(t *testing.T, k *bustest.Kit) {
		if _, err := k.DB().Exec(`CREATE TABLE orders (id TEXT, failure TEXT); INSERT INTO orders VALUES ('7', '')`); err != nil {
			t.Fatal(err)
		}
		RegisterKitchen(k.Bus(), Kitchen{Print: func(context.Context, string, string) error { return ErrUnknownDish }})
		k.Start()
		k.Record(Orders, OrderPlaced{"7", "unicorn"})
		k.Settle()
		var failure string
		if err := k.DB().QueryRow(`SELECT failure FROM orders`).Scan(&failure); err != nil || failure != "unknown dish" {
			t.Errorf("the order's failure is %q: %v", failure, err)
		}
	})
}
