package saga_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/store/sagastore"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/saga"
)

type kit struct{ *bustest.Kit }

func (k kit) send(topic *event.Topic, events ...event.Event) {
	k.Record(topic, events...)
	k.Settle()
}

func (k kit) wait(d time.Duration) {
	await.Virtual(d)
	k.Settle()
}

func inKit[S any](t *testing.T, s saga.Saga[S], test func(*testing.T, kit), opts ...bus.Option) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		k := bustest.New(t, bustest.WithBus(opts...))
		must(t, s.Register(k.Bus(), k.Outbox()))
		k.Start()
		test(t, kit{k})
	})
}

func TestDeadlinesAreSetMovedAndCancelled(t *testing.T) {
	inKit(t, newSaga(), func(t *testing.T, k kit) {
		k.send(starts, do("set x 1m+set y 2m"), do("set x 3m"))
		k.wait(150 * time.Second)
		must(t, hasLog(k.DB(), "set x 1m+set y 2m, set x 3m, due y"))
		k.wait(time.Minute)
		k.send(answers, do("set x 1m"), do("cancel x"), do("set y 1m"), do("finish"))
		if n := count(t, k.DB(), "seambus_outbox_scheduled"); n != 0 {
			t.Errorf("%d events are still scheduled", n)
		}
		must(t, hasLog(k.DB(), "set x 1m+set y 2m, set x 3m, due y, due x, set x 1m, cancel x, set y 1m, finish"))
	})
}

func TestSagaWorksInsideMiddlewareThatDropsTheContext(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*message.Message) *message.Message{
		"copy":        (*message.Message).Copy,
		"new context": func(msg *message.Message) *message.Message { msg.SetContext(context.Background()); return msg },
	} {
		synctest.Test(t, func(t *testing.T) {
			k := kit{bustest.New(t, bustest.WithBus(bus.WithMiddleware(func(next message.HandlerFunc) message.HandlerFunc {
				return func(msg *message.Message) ([]*message.Message, error) { return next(change(msg)) }
			})))}
			must(t, newSaga().Register(k.Bus(), k.Outbox()))
			k.Start()
			k.send(starts, command{ID: "a", Do: "set x 1m", Version: 2}, command{ID: "a", Do: "set y 2m", Version: 1})
			k.wait(3 * time.Minute)
			if err := hasLog(k.DB(), "set x 1m, set y 2m, due x, due y"); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		})
	}
}

func TestDeadlineOfADeletedInstanceCreatesNoRow(t *testing.T) {
	inKit(t, newSaga(), func(t *testing.T, k kit) {
		k.send(starts, do("set x 1m"))
		_, err := k.DB().Exec(`DELETE FROM seambus_sagas`)
		must(t, err)
		k.wait(time.Minute)
		k.Handled().Topic("test-deadlines").Want(1)
		if row := rowOf(t, k.DB(), "a"); row.ID != "" {
			t.Errorf("found %+v", row)
		}
	})
}

func TestEarlyEventAfterTheEndHasItsOwnEnvelope(t *testing.T) {
	inKit(t, newSaga(saga.AfterEnd(answers, func(ctx context.Context, in *instance, _ command) error {
		env, _ := event.FromContext(ctx)
		return obey(ctx, in, do("record "+env.Source))
	})), func(t *testing.T, k kit) {
		k.send(answers, do("early"))
		if err := hasLog(k.DB(), ""); !errors.Is(err, sql.ErrNoRows) {
			t.Errorf("before the start Read returns %v", err)
		}
		k.Crash()
		k.send(starts, do("finish"))
		must(t, hasLog(k.DB(), "finish, record answers"))
		k.Recorded().Topic("results").Want(1)
	})
}

func TestEarlyEventStaysIfItsStepFails(t *testing.T) {
	inKit(t, newSaga(), func(t *testing.T, k kit) {
		k.send(answers, do("fail"))
		k.send(starts, do("record"))
		k.DeadLettered().Topic("starts").Want(1)
		k.Recorded().Topic("results").Want(0)
		if row := rowOf(t, k.DB(), "a"); len(row.Early) != 1 {
			t.Errorf("found %+v", row)
		}
	})
}

func TestTooManyEarlyOrLateEventsBecomeDeadLetters(t *testing.T) {
	inKit(t, newSaga(), func(t *testing.T, k kit) {
		k.send(answers, slices.Repeat([]event.Event{do("early")}, 101)...)
		k.DeadLettered().Want(1)
		k.send(starts, do("finish"), do("late"))
		k.DeadLettered().Want(2)
		must(t, hasLog(k.DB(), "finish"))
	})
}

func TestMistakesInAStepBecomeDeadLetters(t *testing.T) {
	inKit(t, newSaga(), func(t *testing.T, k kit) {
		k.send(starts, do("set typo 1m"), do("cancel typo"), do("finish+set x 1m"), command{Do: "no id"})
		k.DeadLettered().Want(4)
		if n := count(t, k.DB(), "seambus_sagas"); n != 0 {
			t.Errorf("%d instances", n)
		}
	}, bus.WithOnDead(bus.PassKey))
}

func TestLowerVersionsReachTheSaga(t *testing.T) {
	broken := true
	inKit(t, saga.Saga[state]{Name: "test", Steps: []saga.Step[state]{
		saga.Start(starts, command.PartitionKey, func(ctx context.Context, in *instance, c command) error {
			if c.Version == 1 && broken {
				c.Do = "fail"
			}
			return obey(ctx, in, c)
		}),
	}}, func(t *testing.T, k kit) {
		k.send(starts, command{"a", "one", 1}, command{"a", "three", 3}, command{"a", "two", 2})
		broken = false
		_, err := k.Inbox().Redrive(t.Context(), inbox.Order{Filter: inbox.Filter{Group: "test"}, By: "test", Why: "fixed", OutOfOrder: true})
		must(t, err)
		k.Settle()
		must(t, hasLog(k.DB(), "three, two, one"))
	}, bus.WithOnDead(bus.PassKey))
}

func TestStatesOfOlderAndNewerProgramsOpen(t *testing.T) {
	type price struct {
		Euros int `json:",omitempty"`
		Cents int
	}
	inKit(t, saga.Saga[price]{
		Name: "test", Upgrade: func(p *price) { p.Euros, p.Cents = 0, p.Cents+100*p.Euros },
		Steps: []saga.Step[price]{saga.Start(starts, command.PartitionKey, func(_ context.Context, in *saga.Instance[price], _ command) error {
			in.State.Cents++
			return nil
		})},
	}, func(t *testing.T, k kit) {
		_, err := k.DB().Exec(`INSERT INTO seambus_sagas VALUES ('a', 'test', 'open', '{"Euros":2,"Newer":[1]}', '{}', 1, 1, 1)`)
		must(t, err)
		k.send(starts, do("add"), do("add"))
		if got := string(rowOf(t, k.DB(), "a").State); got != `{"Cents":202,"Newer":[1]}` {
			t.Errorf("the state is %s", got)
		}
	})
}

func TestEarlyEventOfANewerProgramWaitsForIt(t *testing.T) {
	testlevel.Long(t)
	inKit(t, newSaga(), func(t *testing.T, k kit) {
		rename := func(from, to string) {
			_, err := k.DB().Exec(`UPDATE seambus_sagas SET details = replace(details, ?, ?)`, from, to)
			must(t, err)
		}
		k.send(answers, do("early"))
		rename("command", "unknown")
		k.Record(starts, do("start"))
		await.Virtual(20 * time.Minute)
		rename("unknown", "command")
		k.Settle()
		must(t, hasLog(k.DB(), "start, early"))
	})
}

func TestRegisterReportsAllProblems(t *testing.T) {
	t.Parallel()
	type bad struct {
		Items []struct{ paid bool }
		Err   error
		At    time.Time
	}
	fn := func(context.Context, *saga.Instance[bad], command) error { return nil }
	on := saga.On(answers, command.PartitionKey, fn)
	got := fmt.Sprint(saga.Saga[bad]{Name: "A name that is much too long", Retention: -1, OverdueAfter: -1, Steps: []saga.Step[bad]{
		{}, on, on, saga.AfterEnd(nil, fn), saga.AfterEnd(starts, fn), saga.On(rivals, nil, fn), saga.OnDeadline[bad]("", nil),
		saga.AfterEnd[bad, *command](starts, nil),
	}}.Register(bustest.New(t, bustest.WithoutInbox()).Bus(), nil))
	for _, want := range []string{
		"must match", "at most 20", "Retention", "OverdueAfter", "field paid", "the type error", "step 1 is empty", "step 3 is the second", "step 4: topic is nil",
		"only an AfterEnd", "the id is nil", "step 7", "unknown event type", "a function is nil", "add a saga.Start", "no inbox", "outbox is nil",
	} {
		if !strings.Contains(got, want) || strings.Contains(got, "time.Time") {
			t.Errorf("want %q in\n%s", want, got)
		}
	}
}

func TestStateThatJSONWouldChangeIsRefused(t *testing.T) {
	t.Parallel()
	type stamped struct {
		time.Time

		By string
	}
	type lossy struct {
		Total  big.Int
		Shares map[string]big.Int
		Paid   stamped
	}
	k := bustest.New(t)
	start := saga.Start(starts, command.PartitionKey, func(context.Context, *saga.Instance[lossy], command) error { return nil })
	got := fmt.Sprint(saga.Saga[lossy]{Name: "test", Steps: []saga.Step[lossy]{start}}.Register(k.Bus(), k.Outbox()))
	if !strings.Contains(got, `"Shares"`) || !strings.Contains(got, `"Paid.By"`) || strings.Contains(got, "Total") {
		t.Errorf("want an error about Shares and Paid.By, got %s", got)
	}
}

func TestOpenInstanceIsOverdueAfterADay(t *testing.T) {
	inKit(t, newSaga(), func(t *testing.T, k kit) {
		store, err := sagastore.For(k.DB())
		must(t, err)
		k.send(starts, do("open"))
		for want, more := range []time.Duration{24*time.Hour - time.Minute, time.Minute} {
			k.Advance(more)
			overdue, err := store.Overdue(t.Context(), 10)
			if must(t, err); len(overdue) != want {
				t.Errorf("after %v more, %d instances are overdue, want %d", more, len(overdue), want)
			}
		}
	})
}
