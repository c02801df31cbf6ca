package saga_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/saga"
)

var deadlines = event.NewTopic("test-deadlines", command{})

func (k kit) pause(t *testing.T, topics ...*event.Topic) (resume func()) {
	for _, topic := range topics {
		must(t, k.Bus().Pause(topic, "test"))
	}
	return func() {
		for _, topic := range topics {
			must(t, k.Bus().Resume(topic, "test"))
		}
	}
}

// publishAt publishes an event whose producer's clock has shown at.
func (k kit) publishAt(t *testing.T, topic *event.Topic, at time.Time, c command) {
	env, err := topic.Encode(t.Context(), c)
	must(t, err)
	env.Time = at
	must(t, k.Transport().Publisher().Publish(topic.Name(), env.Message()))
}

func waitOf(t *testing.T, b *bus.Bus) string {
	for _, p := range b.Health(t.Context()) {
		if p.Part == "subscription test-deadlines/test" && strings.Contains(p.Err.Error(), "is waiting") {
			return fmt.Sprint(p.Err, " blocks=", p.Blocks)
		}
	}
	return ""
}

func wantText(t *testing.T, got string, want ...string) {
	t.Helper()
	for _, part := range want {
		if !strings.Contains(got, part) {
			t.Errorf("want %q in %q", part, got)
		}
	}
}

func TestDeadlineAndLaterEventWaitForAnEarlierEvent(t *testing.T) {
	testlevel.Long(t)
	inKit(t, newSaga(), func(t *testing.T, k kit) {
		k.send(starts, do("after x 1m"))
		resume := k.pause(t, answers)
		k.Publish(answers, do("early"))
		await.Virtual(2 * time.Minute)
		k.Publish(rivals, do("late"))
		await.Virtual(time.Minute)
		must(t, hasLog(k.DB(), "after x 1m"))
		wantText(t, waitOf(t, k.Bus()), `deadline "x"`, "1h0m0s at most", `topic "answers"`, "blocks=false")
		resume()
		k.wait(time.Minute)
		must(t, hasLog(k.DB(), "after x 1m, early, due x, late"))
		k.DeadLettered().Want(0)
		if wait := waitOf(t, k.Bus()); wait != "" {
			t.Errorf("health still says %s", wait)
		}
	})
}

func TestWaitOfADeadlineHasALimit(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	for setting, limit := range map[time.Duration]time.Duration{3 * time.Minute: 3 * time.Minute, 0: time.Hour} {
		t.Run(limit.String(), func(t *testing.T) {
			s := newSaga()
			s.DeadlineWait = setting
			inKit(t, s, func(t *testing.T, k kit) {
				k.send(starts, do("after x 1m"))
				resume := k.pause(t, answers)
				k.Publish(answers, do("early"))
				await.Virtual(time.Minute + limit - time.Second)
				must(t, hasLog(k.DB(), "after x 1m"))
				await.Virtual(40 * time.Second)
				must(t, hasLog(k.DB(), "after x 1m, due x"))
				resume()
			})
		})
	}
}

func TestDeadlineIsPunctualIfOnlyLaterEventsWait(t *testing.T) {
	inKit(t, newSaga(), func(t *testing.T, k kit) {
		k.send(starts, do("after x 1m"))
		resumeDeadlines := k.pause(t, deadlines)
		defer k.pause(t, answers)()
		await.Virtual(70 * time.Second)
		k.Publish(answers, do("late"))
		resumeDeadlines()
		synctest.Wait()
		must(t, hasLog(k.DB(), "after x 1m, due x"))
		k.Retried().Want(0)
	})
}

func TestLaterEventRunsTheDeadlinesFromTheState(t *testing.T) {
	inKit(t, newSaga(), func(t *testing.T, k kit) {
		k.send(starts, do("after y 1m+after x 2m"))
		resume := k.pause(t, deadlines)
		await.Virtual(3 * time.Minute)
		k.Record(answers, do("cancel x"))
		await.Virtual(5 * time.Second)
		const want = "after y 1m+after x 2m, due y, due x, cancel x"
		must(t, hasLog(k.DB(), want))
		resume()
		k.Settle()
		must(t, hasLog(k.DB(), want))
	})
}

func TestEventBetweenTwoDeadlinesRunsBetweenThem(t *testing.T) {
	inKit(t, newSaga(), func(t *testing.T, k kit) {
		k.send(starts, do("after y 1m+after x 2m"))
		resumeDeadlines, resume := k.pause(t, deadlines), k.pause(t, answers)
		await.Virtual(90 * time.Second)
		k.Publish(answers, do("between"))
		await.Virtual(time.Minute)
		resumeDeadlines()
		await.Virtual(10 * time.Second)
		must(t, hasLog(k.DB(), "after y 1m+after x 2m, due y"))
		resume()
		k.Settle()
		must(t, hasLog(k.DB(), "after y 1m+after x 2m, due y, between, due x"))
	})
}

func TestEarlyEventsAreOrderedWithTheDeadlinesOfTheStart(t *testing.T) {
	inKit(t, newSaga(), func(t *testing.T, k kit) {
		// The starts wait on the broker from their own times on, because this broker tells only their age.
		began := time.Now()
		must(t, k.Bus().Pause(starts, "test"))
		k.publishAt(t, starts, began, do("after x 1m"))
		k.publishAt(t, starts, began, do("in time"))
		await.Virtual(time.Hour)
		k.publishAt(t, answers, began.Add(2*time.Minute), do("late"))
		k.publishAt(t, answers, began, do("behind it"))
		await.Virtual(time.Minute)
		must(t, k.Bus().Resume(starts, "test"))
		await.Virtual(time.Minute)
		k.Settle()
		must(t, hasLog(k.DB(), "after x 1m, in time, due x, late, behind it"))
	})
}

func TestEventInTheInboxDelaysOnlyItsOwnInstance(t *testing.T) {
	testlevel.Long(t)
	for name, failure := range map[string]error{
		"retry":    event.RetryAfter(errors.New("not yet"), 5*time.Minute),
		"held key": event.Permanent(errors.New("never")),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				var fixed atomic.Bool
				k := kit{bustest.New(t)}
				must(t, newSaga(saga.On(results, command.PartitionKey, func(ctx context.Context, in *instance, c command) error {
					if !fixed.Load() {
						return failure
					}
					return obey(ctx, in, c)
				})).Register(k.Bus(), k.Outbox()))
				k.Start()
				k.send(starts, do("after x 1m"), command{ID: "b", Do: "after x 1m"})
				k.Record(results, do("one"), do("two"))
				await.Virtual(70 * time.Second)
				must(t, hasLog(k.DB(), "after x 1m"))
				wantText(t, string(rowOf(t, k.DB(), "b").State), "due x")
				wantText(t, waitOf(t, k.Bus()), "in the inbox")
				fixed.Store(true)
				if errors.Is(failure, event.ErrPermanent) {
					_, err := k.Inbox().Redrive(t.Context(), inbox.Order{Filter: inbox.Filter{Group: "test"}, By: "test", Why: "fixed"})
					must(t, err)
				}
				k.wait(5 * time.Minute)
				must(t, hasLog(k.DB(), "after x 1m, one, two, due x"))
			})
		})
	}
}

func TestDeadlineDoesNotPassItsHeldAnswer(t *testing.T) {
	for name, c := range map[string]struct {
		decide func(*inbox.Operator, context.Context, inbox.Order) (inbox.Outcome, error)
		want   string
	}{
		"redrive": {(*inbox.Operator).Redrive, "after x 1m, one, two, due x"},
		"discard": {(*inbox.Operator).Discard, "after x 1m, two, due x"},
	} {
		t.Run(name, func(t *testing.T) {
			var fixed atomic.Bool
			var failed sync.Map
			s := newSaga(saga.On(results, command.PartitionKey, func(ctx context.Context, in *instance, c command) error {
				if !fixed.Load() {
					return event.Permanent(errors.New("never"))
				}
				if _, before := failed.LoadOrStore(c.Do, true); !before {
					return event.RetryAfter(errors.New("not yet"), 45*time.Second)
				}
				return obey(ctx, in, c)
			}))
			s.DeadlineWait = 2 * time.Minute
			inKit(t, s, func(t *testing.T, k kit) {
				k.send(starts, do("after x 1m"))
				k.Record(results, do("one"), do("two"))
				await.Virtual(5 * time.Minute)
				must(t, hasLog(k.DB(), "after x 1m"))
				wantText(t, waitOf(t, k.Bus()), "events of its instance are blocked")
				fixed.Store(true)
				k.orderAll(t, c.decide)
				k.wait(3 * time.Minute)
				must(t, hasLog(k.DB(), c.want))
			})
		})
	}
}

// orderAll redrives or discards all letters of the saga.
func (k kit) orderAll(t *testing.T, decide func(*inbox.Operator, context.Context, inbox.Order) (inbox.Outcome, error)) {
	_, err := decide(&k.Inbox().Operator, t.Context(), inbox.Order{Filter: inbox.Filter{Group: "test"}, By: "test", Why: "fixed"})
	must(t, err)
}

type newerCommand struct{ command }

func (newerCommand) SchemaVersion() string { return "2" }

func TestDeadlineDoesNotPassADeadLetterOfItsInstance(t *testing.T) {
	testlevel.Long(t)
	const alone, both = "after x 1m", "after x 1m, due x"
	for name, c := range map[string]struct {
		answer event.Event
		after  time.Duration
		onDead bus.OnDead
		want   string
	}{
		"its step fails":           {answer: do("fail"), onDead: bus.HoldKey, want: alone},
		"it cannot be read":        {answer: newerCommand{do("paid")}, onDead: bus.HoldKey, want: alone},
		"it has another key":       {answer: newerCommand{command{ID: "b"}}, onDead: bus.HoldKey, want: both},
		"it is after the deadline": {answer: newerCommand{do("paid")}, after: 61 * time.Second, onDead: bus.HoldKey, want: both},
		"it holds no key":          {answer: do("fail"), onDead: bus.PassKey, want: both},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSaga()
			s.DeadlineWait = time.Minute
			inKit(t, s, func(t *testing.T, k kit) {
				k.send(starts, do("after x 1m"))
				resume := k.pause(t, deadlines)
				await.Virtual(c.after)
				k.Record(event.NewTopic(answers.Name(), c.answer), c.answer)
				await.Virtual(time.Second)
				resume()
				await.Virtual(3 * time.Minute)
				k.DeadLettered().Want(1)
				must(t, hasLog(k.DB(), c.want))
				k.orderAll(t, (*inbox.Operator).Discard)
				k.wait(time.Minute)
				must(t, hasLog(k.DB(), both))
			}, bus.WithOnDead(c.onDead))
		})
	}
}

func TestDeadlineDoesNotPassAForeignAnswerThatFailsAfterIt(t *testing.T) {
	testlevel.Long(t)
	const alone, both = "after x 1m", "after x 1m, due x"
	decode := bus.WithDecoder(func(msg *message.Message) (*event.Envelope, error) {
		sent, _ := time.Parse(time.RFC3339, msg.Metadata["sent"]) // zero if it is missing
		return &event.Envelope{ID: msg.UUID, Type: "command", PartitionKey: "customer", Time: sent, ContentType: "application/json", Data: msg.Payload}, nil
	})
	for name, c := range map[string]struct {
		sent time.Duration
		want string
	}{
		"it was sent in time": {time.Second, alone},
		"it has no time":      {0, alone},
		"it was sent late":    {61 * time.Second, both},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				k := kit{bustest.New(t)}
				must(t, newSaga().Register(k.Bus(), k.Outbox()))
				bus.Subscribe(k.Bus(), answers, "test", decode)
				k.Start()
				answer := message.NewMessage("answer", []byte(`{"ID": "a", "Do": "fail", "Version": 0}`))
				answer.Metadata[event.MetaPartitionKey] = "customer"
				if c.sent != 0 {
					answer.Metadata["sent"] = time.Now().Add(c.sent).Format(time.RFC3339)
				}
				k.send(starts, do("after x 1m"))
				resume := k.pause(t, deadlines)
				await.Virtual(2 * time.Minute)
				must(t, k.Transport().Publisher().Publish(answers.Name(), answer))
				await.Virtual(time.Second)
				resume()
				await.Virtual(time.Minute)
				k.DeadLettered().Want(1)
				must(t, hasLog(k.DB(), c.want))
			})
		})
	}
}

func TestAdvanceInRealTimeLetsNoDeadlinePassADeadLetter(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	k := kit{bustest.New(t)}
	must(t, newSaga().Register(k.Bus(), k.Outbox()))
	k.Start()
	k.send(starts, do("after x 1h"))
	k.send(answers, do("fail"))
	k.Advance(2 * time.Hour)
	must(t, hasLog(k.DB(), "after x 1h"))
	k.orderAll(t, (*inbox.Operator).Discard)
	k.Settle()
	must(t, hasLog(k.DB(), "after x 1h, due x"))
}

// charge has one key for all instances.
type charge struct{ Command command }

func (charge) EventType() string    { return "charge" }
func (charge) PartitionKey() string { return "customer" }

func TestDeadlineDoesNotPassAnAnswerBehindAnEventOfAnInstanceThatWaits(t *testing.T) {
	testlevel.Long(t)
	charges := event.NewTopic("charges", charge{})
	s := newSaga(saga.On(charges, func(c charge) string { return c.Command.ID }, func(ctx context.Context, in *instance, c charge) error {
		return obey(ctx, in, c.Command)
	}))
	s.DeadlineWait = time.Minute
	inKit(t, s, func(t *testing.T, k kit) {
		k.send(starts, command{ID: "b", Do: "after x 10s"})
		k.send(answers, command{ID: "b", Do: "fail"}, command{ID: "b", Do: "held"})
		await.Virtual(20 * time.Second)
		k.Record(starts, do("after x 10s"))
		k.Record(charges, charge{command{ID: "b", Do: "late"}}, charge{do("paid")})
		await.Virtual(3 * time.Minute)
		must(t, hasLog(k.DB(), "after x 10s"))
		k.Settle()
		k.orderAll(t, (*inbox.Operator).Discard)
		k.Settle()
		must(t, hasLog(k.DB(), "after x 10s, paid, due x"))
	})
}

func TestDeadlinePassesAnAnswerThatFailsForLongerThanTheLimit(t *testing.T) {
	s := newSaga(saga.On(results, command.PartitionKey, func(context.Context, *instance, command) error {
		return event.RetryAfter(errors.New("not yet"), time.Hour)
	}))
	s.DeadlineWait = time.Minute
	inKit(t, s, func(t *testing.T, k kit) {
		k.send(starts, do("after x 10s"))
		k.Record(results, do("one"))
		await.Virtual(time.Minute)
		must(t, hasLog(k.DB(), "after x 10s"))
		await.Virtual(time.Minute)
		must(t, hasLog(k.DB(), "after x 10s, due x"))
	})
}

func TestSettleWaitsForADeadlineUnlessItNeedsAnOperator(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	for name, c := range map[string]struct {
		decide  func(*inbox.Operator, context.Context, inbox.Order) (inbox.Outcome, error)
		answers []event.Event
		want    string
	}{
		"redrive":                {(*inbox.Operator).Redrive, []event.Event{do("one"), do("two")}, "after x 1m, one, two, due x, late"},
		"discard":                {(*inbox.Operator).Discard, []event.Event{do("one"), do("two")}, "after x 1m, two, due x, late"},
		"discard the only event": {(*inbox.Operator).Discard, []event.Event{do("one")}, "after x 1m, due x, late"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var fixed atomic.Bool
				k := kit{bustest.New(t, bustest.WithPatience(5*time.Minute))}
				must(t, newSaga(saga.On(results, command.PartitionKey, func(ctx context.Context, in *instance, c command) error {
					if !fixed.Load() {
						return event.Permanent(errors.New("never"))
					}
					return obey(ctx, in, c)
				})).Register(k.Bus(), k.Outbox()))
				k.Start()
				k.send(starts, do("after x 1m"))
				k.send(results, c.answers...)
				k.Advance(2 * time.Minute)
				k.send(answers, do("late"))
				must(t, hasLog(k.DB(), "after x 1m"))
				fixed.Store(true)
				k.orderAll(t, c.decide)
				k.Settle()
				must(t, hasLog(k.DB(), c.want))
			})
		})
	}
}

func TestHeldEventThatCannotBeReadDelaysNoOtherDeadline(t *testing.T) {
	inKit(t, newSaga(), func(t *testing.T, k kit) {
		k.send(starts, do("after x 1m"))
		k.Record(event.NewTopic(answers.Name(), unknownAnswer{}), unknownAnswer{}, unknownAnswer{})
		await.Virtual(70 * time.Second)
		if n, err := k.Inbox().CountParked(t.Context(), inbox.Filter{State: inbox.StateHeld}); err != nil || n != 1 {
			t.Errorf("%d events are held (%v), want 1", n, err)
		}
		must(t, hasLog(k.DB(), "after x 1m, due x"))
	})
}

type unknownAnswer struct{}

func (unknownAnswer) EventType() string    { return "unknown" }
func (unknownAnswer) PartitionKey() string { return "other" }

func TestDeadlineWaitsForAnAnswerInTheOutboxOfItsService(t *testing.T) {
	inKit(t, newSaga(), func(t *testing.T, k kit) {
		k.send(starts, do("after x 10s"))
		k.Stop()
		k.Record(answers, do("early"))
		await.Virtual(time.Minute)
		_, err := k.DB().Exec(`UPDATE seambus_outbox SET state = 1, available_at = ? WHERE topic = 'answers'`, time.Now().Add(time.Minute).UnixMicro())
		must(t, err)
		k.Start()
		await.Virtual(20 * time.Second)
		wantText(t, waitOf(t, k.Bus()), "has not published")
		k.Settle()
		must(t, hasLog(k.DB(), "after x 10s, early, due x"))
	})
}

func TestWrongOrMissingTimeRunsNoDeadlineEarly(t *testing.T) {
	inKit(t, newSaga(), func(t *testing.T, k kit) {
		k.send(starts, do("after x 1m"))
		k.publishAt(t, answers, time.Now().Add(time.Hour), do("ahead"))
		k.publishAt(t, answers, time.Time{}, do("after y 2m"))
		k.Settle()
		must(t, hasLog(k.DB(), "after x 1m, ahead, after y 2m"))
	})
}

func TestDeadlineThatSetsItselfAgainCatchesUp(t *testing.T) {
	inKit(t, saga.Saga[int]{Name: "test", Steps: []saga.Step[int]{
		saga.Start(starts, command.PartitionKey, func(_ context.Context, in *saga.Instance[int], _ command) error {
			in.SetDeadline("tick", in.Time())
			return nil
		}),
		saga.On(answers, command.PartitionKey, func(_ context.Context, in *saga.Instance[int], _ command) error {
			in.Finish()
			return nil
		}),
		saga.OnDeadline("tick", func(_ context.Context, in *saga.Instance[int]) error {
			in.State++
			in.SetDeadline("tick", in.Time().Add(time.Second))
			return nil
		}),
	}}, func(t *testing.T, k kit) {
		began := time.Now().Add(-time.Hour)
		resume := k.pause(t, deadlines)
		k.publishAt(t, starts, began, do("start"))
		await.Virtual(time.Second)
		k.publishAt(t, answers, began.Add(105*time.Second), do("finish"))
		await.Virtual(time.Second)
		resume()
		k.Settle()
		if ticks := string(rowOf(t, k.DB(), "a").State); ticks != "105" {
			t.Errorf("%s ticks, want 105", ticks)
		}
	})
}

func TestEveryOrderOffersOnlyOrdersThatASagaAllows(t *testing.T) {
	t.Parallel()
	var got []string
	bustest.EveryOrder(t, func(t *testing.T, k *bustest.Kit) {
		must(t, newSaga().Register(k.Bus(), k.Outbox()))
		k.Start()
		kit{k}.send(starts, do("after x 1m"))
		k.Record(answers, do("a"))
		k.Record(rivals, do("b"))
		await.Virtual(2 * time.Minute)
		k.Record(starts, do("late"))
		k.Settle()
		s, _, err := newSaga().Read(t.Context(), k.DB(), "a")
		must(t, err)
		got = append(got, strings.Join(s.Log[1:], " "))
	})
	if slices.Sort(got); !slices.Equal(got, []string{"a b due x late", "b a due x late"}) {
		t.Errorf("the orders are %q", got)
	}
}
