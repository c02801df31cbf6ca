package bus_test

import (
	"context"
	"database/sql"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
)

type priceInCents struct {
	ID    string `json:"id"`
	Cents int    `json:"cents"`
}

func (priceInCents) EventType() string      { return "price.changed" }
func (e priceInCents) PartitionKey() string { return e.ID }
func (e priceInCents) EventID() string      { return e.ID }

type priceWithCurrency struct {
	ID    string `json:"id"`
	Price string `json:"price"`
}

func (priceWithCurrency) EventType() string      { return "price.changed" }
func (e priceWithCurrency) PartitionKey() string { return e.ID }
func (priceWithCurrency) SchemaVersion() string  { return "2" }

// A program of the old version leaves a dead letter, and an event in its outbox. The new program
// handles both as events of the current type.
func TestOldOutboxRowsAndDeadLettersAreUpgraded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFlow(t)
		old := event.NewTopic("prices", priceInCents{})
		record := func(e event.Event) {
			t.Helper()
			if err := f.box.InTx(t.Context(), func(tx *sql.Tx) error { return f.box.Record(t.Context(), tx, old, e) }); err != nil {
				t.Fatal(err)
			}
		}
		before := newBus(t, f.tr, bus.WithOutbox(f.box), bus.WithInbox(f.in))
		bus.Handle(before, old, "shop", func(context.Context, priceInCents) error { return bus.Permanent(errors.New("no such article")) })
		r := start(t, before)
		record(priceInCents{"dead", 700})
		f.settle(t)
		if err := r.stop(); err != nil {
			t.Fatal(err)
		}
		record(priceInCents{"waiting", 800})

		f.reopen(t)
		current := event.NewTopic("prices", priceWithCurrency{}).WithUpgrades(event.Upgrade(func(old priceInCents) priceWithCurrency {
			return priceWithCurrency{old.ID, map[int]string{700: "7 EUR", 800: "8 EUR"}[old.Cents]}
		}))
		after := newBus(t, f.tr, bus.WithOutbox(f.box), bus.WithInbox(f.in))
		handled := make(chan priceWithCurrency, 2)
		bus.Handle(after, current, "shop", func(_ context.Context, e priceWithCurrency) error { handled <- e; return nil })
		r = start(t, after)
		f.settle(t)
		if out, err := f.in.Redrive(t.Context(), operator); err != nil || out.Done != 1 {
			t.Fatalf("redrive: %+v, %v", out, err)
		}
		await.That(t, "both events are handled", func() bool { return len(handled) == 2 })
		got := []priceWithCurrency{<-handled, <-handled}
		if want := []priceWithCurrency{{"waiting", "8 EUR"}, {"dead", "7 EUR"}}; !slices.Equal(got, want) {
			t.Errorf("handled %v, want %v", got, want)
		}
		if err := r.stop(); err != nil {
			t.Error(err)
		}
	})
}

func TestHandlerOfAnOldVersionIsToldTheCurrentType(t *testing.T) {
	t.Parallel()
	prices := event.NewTopic("prices", priceV2{}).WithUpgrades(event.Upgrade(func(e priceV1) priceV2 { return priceV2{e.Euros * 100} }))
	b := newBus(t, newMemory(t))
	bus.Handle(b, prices, "shop", func(context.Context, priceV1) error { return nil })
	const want = `this old version of "price.changed" is upgraded before it is handled: accept bus_test.priceV2`
	if err := b.Run(t.Context()); !errors.Is(err, event.ErrUnknownType) || !strings.Contains(err.Error(), want) {
		t.Errorf("Run = %v, want %s", err, want)
	}
}
