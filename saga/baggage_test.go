package saga_test

import (
	"context"
	"database/sql"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.opentelemetry.io/otel/baggage"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/saga"
)

func userOf(ctx context.Context) string { return baggage.FromContext(ctx).Member("user").Value() }

func TestOneSettingCarriesBaggageThroughEarlyEventsDeadlinesAndBatches(t *testing.T) {
	t.Parallel()
	for want, opts := range map[string][]bus.Option{
		"due x by ada, due y by bob, record by , record+set x 1m by ada, record+set y 1m by bob": {bus.WithBaggage()},
		"due x by , due y by , record by , record+set x 1m by , record+set y 1m by ":             nil,
	} {
		synctest.Test(t, func(t *testing.T) {
			k := kit{bustest.New(t, bustest.WithBus(opts...))}
			unknown, err := outbox.New(k.DB(), k.Transport()) // to the bus
			must(t, err)
			s := saga.Saga[state]{Name: "test", Steps: []saga.Step[state]{saga.Start(starts, command.PartitionKey, obey), saga.On(answers, command.PartitionKey, obey)}}
			for _, name := range []string{"x", "y"} {
				s.Steps = append(s.Steps, saga.OnDeadline(name, func(ctx context.Context, in *instance) error {
					return in.Record(ctx, results, command{ID: name, Do: "due " + name})
				}))
			}
			must(t, s.Register(k.Bus(), k.Outbox()))
			bus.HandleBatch(k.Bus(), results, "forward", bus.Each(func(ctx context.Context, c command) error {
				return unknown.Record(ctx, inbox.Tx(ctx), rivals, c)
			}))
			var got []string
			bus.Handle(k.Bus(), rivals, "last", func(ctx context.Context, c command) error {
				got = append(got, c.Do+" by "+userOf(ctx))
				return nil
			}, bus.WithConcurrency(1))
			k.Start()
			send := func(bag string, topic *event.Topic, c command) {
				b, err := baggage.Parse(bag)
				must(t, err)
				ctx := baggage.ContextWithBaggage(t.Context(), b)
				must(t, k.Outbox().InTx(ctx, func(tx *sql.Tx) error { return k.Outbox().Record(ctx, tx, topic, c) }))
				k.Settle()
			}
			send("user=bob", answers, do("record+set y 1m"))
			send("", answers, do("record"))
			send("user=ada", starts, do("record+set x 1m"))
			k.wait(2 * time.Minute)
			if slices.Sort(got); strings.Join(got, ", ") != want {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}
