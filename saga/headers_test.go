package saga_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/saga"
)

func TestDeadlinesAndEarlyEventsKeepTheHeadersOfTheirOwnCause(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		k := kit{bustest.New(t, bustest.WithBus(bus.WithPropagatedHeaders("user")))}
		s := saga.Saga[state]{Name: "test", Steps: []saga.Step[state]{saga.Start(starts, command.PartitionKey, obey), saga.On(answers, command.PartitionKey, obey)}}
		for _, name := range []string{"x", "y"} { // both are due at once, so one runs in the other's delivery
			s.Steps = append(s.Steps, saga.OnDeadline(name, func(ctx context.Context, in *instance) error {
				return in.Record(ctx, rivals, command{ID: name})
			}))
		}
		must(t, s.Register(k.Bus(), k.Outbox()))
		k.Start()
		k.SetHeader("user", "bob")
		k.Record(answers, do("record+set y 1m")) // it waits for the start
		k.Settle()
		k.SetHeader("user", "ada")
		k.Record(starts, do("record+set x 1m"))
		k.Settle()
		k.wait(2 * time.Minute)
		for deadline, user := range map[string]string{"x": "ada", "y": "bob"} {
			k.Published().Topic(rivals.Name()).Key(deadline).Header("user", user).Want(1)
			k.Published().Topic(results.Name()).Header("user", user).Want(1)
		}
	})
}
