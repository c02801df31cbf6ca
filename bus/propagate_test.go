package bus_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/transport/memory"
)

func TestFollowUpEventsInheritOnlyTheListedHeaders(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		parcels, arrivals := event.NewTopic("parcels", shipped{}), event.NewTopic("arrivals", arrived{})
		k := bustest.New(t, bustest.WithBus(bus.WithPropagatedHeaders("tenant", "absent")))
		attempts := 0
		bus.Handle(k.Bus(), parcels, "tracking", func(ctx context.Context, _ shipped) error {
			if attempts++; attempts == 1 { // the next attempt comes from the inbox
				return bus.RetryAfter(errors.New("busy"), time.Minute)
			}
			box, tx := k.Outbox(), inbox.Tx(ctx)
			return errors.Join(
				box.Record(ctx, tx, arrivals, arrived{"recorded"}),
				box.RecordAt(ctx, tx, arrivals, time.Now().Add(time.Hour), arrived{"scheduled"}),
				box.Record(event.WithHeader(ctx, "tenant", "zenith"), tx, arrivals, arrived{"overridden"}),
				box.Record(event.WithHeader(ctx, "tenant", ""), tx, arrivals, arrived{"omitted"}))
		})
		bus.Subscribe(k.Bus(), parcels, "calls", bus.Call(func(ctx context.Context, _ shipped) (struct{}, error) {
			return struct{}{}, k.Bus().Publish(ctx, arrivals, arrived{"published"})
		}, nil))
		k.Start()
		k.SetHeader("tenant", "acme")
		k.SetHeader("session", "secret")
		k.Record(parcels, shipped{Order: "7"})
		k.Settle()
		k.Advance(2 * time.Hour)
		k.Settle()
		sent := k.Published().Topic("arrivals")
		for key, tenant := range map[string]string{"recorded": "acme", "scheduled": "acme", "published": "acme", "overridden": "zenith", "omitted": ""} {
			sent.Key(key).Header("tenant", tenant).Header("session", "").Want(1)
		}
	})
}

func TestReservedHeaderCannotPropagate(t *testing.T) {
	t.Parallel()
	broker := memory.New()
	defer broker.Close()
	if _, err := bus.New(broker, bus.WithPropagatedHeaders("ce_id")); !errors.Is(err, bus.ErrConfig) || !strings.Contains(err.Error(), "reserved") {
		t.Errorf("got %v, want a configuration error about the reserved name", err)
	}
}

func TestBatchContextInheritsOnlyAHeaderThatAllItsEventsShare(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		k := bustest.New(t, bustest.WithBus(bus.WithPropagatedHeaders("tenant")))
		bus.HandleBatch(k.Bus(), hookedParcels, "g", func(ctx context.Context, all []shipped) (err error) {
			for _, e := range all {
				err = errors.Join(err, k.Outbox().Record(ctx, inbox.Tx(ctx), lostParcels, arrived{e.City}))
			}
			return err
		}, bus.WithBatchWait(time.Second))
		k.Start()
		for n, tenant := range []string{"a", "a", "b", "b"} {
			k.SetHeader("tenant", tenant)
			k.Publish(hookedParcels, shipped{Order: fmt.Sprint(n), City: tenant})
		}
		k.Settle()
		k.Recorded().Key("a").Header("tenant", "a").Want(2)
		k.Recorded().Key("b").Header("tenant", "b").Want(2)
	})
}
