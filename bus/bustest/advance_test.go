package bustest_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/saga"
)

type rang struct{ Bell string }

func (rang) EventType() string      { return "rang" }
func (e rang) PartitionKey() string { return e.Bell }

var (
	bells  = event.NewTopic("bells", rang{})
	alarms = event.NewTopic("alarms", rang{})
)

func TestAdvanceMakesEventsDeadlinesAndSchedulesDueInTheirOrder(t *testing.T) {
	testlevel.Central(t)
	t.Parallel()
	t.Run("bubble", func(t *testing.T) { synctest.Test(t, func(t *testing.T) { ringInOrder(t, bustest.New(t)) }) })
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		var opts []bustest.Option
		if d.Name != dialect.SQLite {
			opts = append(opts, bustest.WithDatabase(d.Driver, d.DSN))
		}
		ringInOrder(t, bustest.New(t, opts...))
	})
}

// ringInOrder has a schedule at the hours 12, 36 and 60, a reminder at 20 and 40, and a deadline at 30 and 45.
func ringInOrder(t *testing.T, k *bustest.Kit) {
	var mu sync.Mutex
	var heard []string
	hear := func(bell string) (times int) {
		mu.Lock()
		defer mu.Unlock()
		heard = append(heard, bell)
		return strings.Count(strings.Join(heard, " "), bell)
	}
	first := time.Now().UTC().Add(12 * time.Hour)
	k.Outbox().Every("daily", fmt.Sprint(first.Minute(), " ", first.Hour(), " * * *"), time.UTC, bells, func(time.Time) event.Event { return rang{"schedule"} })
	bus.Handle(k.Bus(), bells, "listener", func(ctx context.Context, e rang) error {
		if times := hear(e.Bell); e.Bell == "schedule" || times == 2 {
			return nil
		}
		return k.Outbox().RecordAt(ctx, inbox.Tx(ctx), bells, time.Now().Add(20*time.Hour), rang{"reminder"})
	})
	type instance = saga.Instance[struct{}]
	err := saga.Saga[struct{}]{Name: "alarm", Steps: []saga.Step[struct{}]{
		saga.Start(alarms, rang.PartitionKey, func(_ context.Context, in *instance, _ rang) error {
			in.SetDeadline("ring", in.Time().Add(30*time.Hour))
			return nil
		}),
		saga.OnDeadline("ring", func(_ context.Context, in *instance) error {
			if hear("deadline") == 1 {
				in.SetDeadline("ring", in.Time().Add(15*time.Hour))
			}
			return nil
		}),
	}}.Register(k.Bus(), k.Outbox())
	if err != nil {
		t.Fatal(err)
	}
	k.Start()
	k.Record(bells, rang{"start"})
	k.Record(alarms, rang{"a"})
	for _, step := range []struct {
		hours int
		want  string
	}{
		{11, "start"},
		{20, "start schedule reminder deadline"},
		{30, "start schedule reminder deadline schedule reminder deadline schedule"},
	} {
		k.Advance(time.Duration(step.hours) * time.Hour)
		mu.Lock()
		got := strings.Join(heard, " ")
		mu.Unlock()
		if got != step.want {
			t.Fatalf("after %d more hours: %s\nwant %s", step.hours, got, step.want)
		}
	}
}

// failedTest has failed, and keeps what is logged.
type failedTest struct {
	testing.TB

	log *strings.Builder
}

func (failedTest) Failed() bool                      { return true }
func (f failedTest) Logf(format string, args ...any) { fmt.Fprintf(f.log, format, args...) }

func TestFailedTestShowsTheErrorsOfHandlers(t *testing.T) {
	t.Parallel()
	var log strings.Builder
	synctest.Test(t, func(t *testing.T) {
		k := bustest.New(failedTest{t, &log})
		bus.Handle(k.Bus(), bells, "listener", func(context.Context, rang) error { return bus.Permanent(errors.New("out of order")) })
		k.Start()
		k.Record(bells, rang{"a"})
		k.Settle()
	})
	if !strings.Contains(log.String(), "out of order") {
		t.Errorf("the test's output is %q", &log)
	}
}
