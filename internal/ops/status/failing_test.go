package status

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/ops/fleet"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
)

// verdictOn returns the level and the text of the first problem of a kind, or an empty text.
func verdictOn(r *Report, kind string) string {
	for _, p := range r.Problems {
		if p.Kind == kind {
			return p.Level.String() + ": " + p.Text
		}
	}
	return ""
}

func TestFailuresAreAProblemOnlyWhileTheyLast(t *testing.T) {
	t.Parallel()
	now := time.Now()
	ago := func(seconds int) time.Time { return now.Add(-time.Duration(seconds) * time.Second) }
	var c *inboxstore.Failure
	var a *inbox.Activity
	var lag int64
	var member *consume.Member
	for _, row := range []struct {
		name, want string
		change     func()
	}{
		{"three events keep failing", "critical", func() {}},
		{"they have just begun", "", func() { c.First, c.Repeated = ago(4), ago(4) }},
		{"each has failed once", "critical", func() { c.Repeated = time.Time{} }},
		{"each has failed once, and others are handled", "", func() { c.Repeated, a.LastHandled = time.Time{}, ago(8) }},
		{"others are handled", "warning", func() { a.LastHandled = ago(8) }},
		{"the old release ran for a while", "critical", func() { c.Newest, a.LastHandled = ago(6), ago(8) }},
		{"one event has failed once", "", func() { c.Events, c.Repeated = 1, time.Time{} }},
		{"one event keeps failing", "warning", func() { c.Events, lag = 1, 1 }},
		{"events wait behind it", "critical", func() { c.Events = 1 }},
		{"the fix runs", "", func() { c.First, c.Newest, c.Last, a.LastHandled = ago(90), ago(90), ago(61), now }},
		{"a long delay between two failures", "warning", func() { c.First, c.Newest, c.Last, a.LastHandled = ago(200), ago(200), ago(70), now }},
		{"the next attempt is far away", "critical", func() { c.First, c.Newest, c.Last = ago(99), ago(99), ago(61) }},
		{"erased events look handled in an outage", "critical", func() { a.LastHandled, member.Outage = ago(2), new(consume.Trouble) }},
		{"it is paused", "", func() { a.Pause = new(inbox.Pause) }},
	} {
		causes := []inboxstore.Failure{{Title: "down", Events: 3, First: ago(10), Repeated: ago(10), Newest: ago(10), Last: ago(1)}}
		f := Facts{
			Inbox:   []inbox.Activity{{Subscription: inbox.Subscription{Topic: mail.Topic, Group: mail.Group}}},
			Failing: map[transport.Subscription]FailingFacts{mail: {Failing: inboxstore.Failing{Causes: causes}, Members: make([]consume.Member, 1)}},
		}
		c, a, lag, member = &causes[0], &f.Inbox[0], 3, &f.Failing[mail].Members[0]
		row.change()
		f.Broker.Groups = map[transport.Subscription]GroupFacts{mail: {GroupState: transport.GroupState{Lag: lag, Members: 1}}}
		if got, _, _ := strings.Cut(verdictOn(Judge([]Facts{f}, now), "failing"), ":"); got != row.want {
			t.Errorf("%s: got %q, want %q", row.name, got, row.want)
		}
	}
	slow := Facts{
		InboxAsked: ago(20),
		Inbox:      []inbox.Activity{{Subscription: inbox.Subscription{Topic: mail.Topic, Group: mail.Group}, LastHandled: ago(21)}},
		Failing: map[transport.Subscription]FailingFacts{mail: {Failing: inboxstore.Failing{
			Causes: []inboxstore.Failure{{Title: "down", Events: 3, First: ago(60), Repeated: ago(60), Newest: ago(19), Last: ago(19)}},
		}}},
	}
	if got := verdictOn(Judge([]Facts{slow}, now), "failing"); !strings.HasPrefix(got, "warning") {
		t.Errorf("the group handled events until a slow read began: got %q, want a warning", got)
	}
	denied := Facts{
		Inbox:   []inbox.Activity{{Subscription: inbox.Subscription{Topic: mail.Topic, Group: mail.Group}}},
		Failing: map[transport.Subscription]FailingFacts{mail: {Denied: true}},
	}
	for oldest, want := range map[time.Duration]Level{time.Second: Fine, 25 * time.Second: Warning} {
		denied.Broker.Groups = map[transport.Subscription]GroupFacts{mail: {GroupState: transport.GroupState{Lag: 72, Oldest: oldest, Members: 1}}}
		if r := Judge([]Facts{denied}, now); r.Level != want {
			t.Errorf("without the right to see failures, after %v: got %+v, want %s", oldest, r.Problems, want)
		}
	}
	if r := Judge([]Facts{{Declared: []transport.Subscription{mail}}}, now); !r.Groups[0].Failing.Unknown {
		t.Error("the failures of a group without an inbox are known")
	}
}

// runMail runs the group mail on a database, and returns a function that publishes events with these keys.
func runMail(t *testing.T, d dialecttest.Database, register func(*bus.Bus, *event.Topic), opts ...bus.Option) (*Watcher, func(keys ...string)) {
	t.Helper()
	in, err := inbox.New(d.Migrated(t, dialect.SetInbox))
	must(t, err)
	tr, orders := memory.New(), event.NewTopic("orders", placed{})
	t.Cleanup(func() { tr.Close() })
	b, err := bus.New(tr, append(opts, bus.WithInbox(in))...)
	must(t, err)
	register(b, orders)
	ended := make(chan error)
	go func() { ended <- b.Run(await.RarePolls(t.Context())) }()
	t.Cleanup(func() { <-ended })
	<-b.Ready()
	w := NewWatcher([]fleet.Service{{
		Declared: []transport.Subscription{mail}, Broker: owned(tr), Inbox: fleet.InboxOf(in),
	}})
	return w, func(keys ...string) {
		for _, key := range keys {
			must(t, b.Publish(t.Context(), orders, placed{key}))
		}
	}
}

func single(handle func(placed) error) func(*bus.Bus, *event.Topic) {
	return func(b *bus.Bus, orders *event.Topic) {
		bus.Handle(b, orders, "mail", func(_ context.Context, e placed) error { return handle(e) })
	}
}

func numbers(n int) (keys []string) {
	for i := range n {
		keys = append(keys, strconv.Itoa(i))
	}
	return keys
}

func TestABadReleaseIsCriticalAfterSixSecondsAndItsFixEndsTheProblem(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	plain := func(e placed) error { return fmt.Errorf("no template for order %s", e.Key) }
	for _, c := range []struct {
		name   string
		events int
		fail   func(placed) error
		cause  string
	}{
		{"few events", 3, plain, "no template for order …"},
		{"an outage", 10_000, plain, "no template for order …"},
		{"panics", 20, func(placed) error { panic("no template") }, "no template"},
		{"failures that cost no attempt", 2, func(placed) error { return event.ErrUnavailable }, "unavailable"},
		{"a delay on purpose", 20, func(e placed) error { return bus.RetryAfter(plain(e), time.Second) }, ""},
		{"a long delay on purpose", 20, func(e placed) error { return bus.RetryAfter(plain(e), time.Hour) }, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				var fixed atomic.Bool
				w, publish := runMail(t, dialecttest.SQLite(t), single(func(e placed) error {
					if fixed.Load() {
						await.Work(time.Second) // it keeps the test from handling the whole backlog
						return nil
					}
					return c.fail(e)
				}))
				began := time.Now()
				publish(numbers(c.events)...)
				await.Virtual(6 * time.Second)
				for range 3 {
					r := w.Look(t.Context())
					got, f := verdictOn(r, "failing"), r.Groups[0].Failing
					if c.cause == "" && f.Events > 0 {
						t.Fatalf("a delay counts as a failure: %+v", f)
					}
					if c.cause != "" && (!strings.HasPrefix(got, "critical") || !strings.Contains(got, c.cause) || f.Since.Sub(began).Abs() > time.Second) {
						t.Fatalf("after %v: got %q, %+v", time.Since(began), got, f)
					}
					await.Virtual(10 * time.Second)
				}
				fixed.Store(true)
				publish("new") // the next attempt of each failed event may be two minutes away
				await.Virtual(80 * time.Second)
				if got := verdictOn(w.Look(t.Context()), "failing"); got != "" {
					t.Errorf("after the fix: %s", got)
				}
			})
		})
	}
}

func TestFailuresOfEachKindOfHandlerAreReported(t *testing.T) {
	t.Parallel()
	down := errors.New("down")
	for want, register := range map[string]func(*bus.Bus, *event.Topic){
		"batch is down": func(b *bus.Bus, orders *event.Topic) {
			bus.HandleBatch(b, orders, "mail", func(context.Context, []placed) error { return fmt.Errorf("batch is %w", down) })
		},
		"call is down": func(b *bus.Bus, orders *event.Topic) {
			call := func(context.Context, placed) (int, error) { return 0, fmt.Errorf("call is %w", down) }
			bus.Subscribe(b, orders, "mail", bus.Call(call, func(context.Context, placed, int) error { return nil }))
		},
		"deadline exceeded": func(b *bus.Bus, orders *event.Topic) {
			bus.Handle(b, orders, "mail", func(ctx context.Context, _ placed) error { <-ctx.Done(); return ctx.Err() }, bus.WithTimeout(100*time.Millisecond))
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			w, publish := runMail(t, dialecttest.SQLite(t), register)
			publish(numbers(20)...)
			await.Virtual(7 * time.Second)
			if got := verdictOn(w.Look(t.Context()), "failing"); !strings.HasPrefix(got, "critical") || !strings.Contains(got, want) {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}

func TestTheErrorsOfEncryptedEventsStayHidden(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "first"), []byte(strings.Repeat("a7", 32)), 0o600))
	must(t, os.WriteFile(filepath.Join(dir, "current"), []byte("first"), 0o600))
	synctest.Test(t, func(t *testing.T) {
		w, publish := runMail(t, dialecttest.SQLite(t), single(func(placed) error { return errors.New("secret") }), bus.WithEncryption("orders", event.KeyFiles(dir)))
		publish(numbers(20)...)
		await.Virtual(7 * time.Second)
		if got := verdictOn(w.Look(t.Context()), "failing"); !strings.Contains(got, "text hidden") || strings.Contains(got, "secret") {
			t.Errorf("got %q", got)
		}
		in, err := w.services[0].Inbox.Open(t.Context())
		must(t, err)
		if found := dialecttest.Search(t, in.DB(), "secret"); found != nil {
			t.Errorf("the error is in %v", found)
		}
	})
}

func TestARetryThatSucceedsIsNotReported(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var calls atomic.Int64
		w, publish := runMail(t, dialecttest.SQLite(t), single(func(placed) error {
			if calls.Add(1) == 1 {
				return errors.New("down")
			}
			return nil
		}))
		synctest.Wait() // for the report of the start
		publish("a", "a")
		await.Virtual(10 * time.Second)
		in, err := w.services[0].Inbox.Open(t.Context())
		must(t, err)
		var writes int
		must(t, in.DB().QueryRowContext(t.Context(), `SELECT sum(revision) FROM seambus_rates`).Scan(&writes))
		if r := w.Look(t.Context()); r.Level != Fine || writes != 1 {
			t.Errorf("%d writes, want only that of the start; the status is %s", writes, summary(r))
		}
	})
}

func TestFailuresOnTheBrokerAndInTheInboxAreAddedUpOnEachDatabase(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		w, publish := runMail(t, d, single(func(e placed) error {
			if e.Key == "good" {
				return nil
			}
			return fmt.Errorf("no template for %q", e.Key)
		}), bus.WithRetry(middleware.RetryPolicy{InitialDelay: time.Hour, Jitter: func() float64 { return 1 }}))
		publish("a", "good")
		var got Failing
		await.That(t, "one event is parked, and one is handled", func() bool {
			g := w.Look(t.Context()).Groups[0]
			got = g.Failing
			return got.Events == 1 && got.Causes[0].Example.Key == "a" && !g.Inbox.LastHandled.IsZero()
		})
		in, err := w.services[0].Inbox.Open(t.Context())
		must(t, err)
		kind, err := dialect.For(in.DB())
		must(t, err)
		sub, first := inboxstore.Subscription{Group: "mail", Topic: "orders"}, time.Now().Add(-time.Hour)
		report := func(process string, events ...Example) {
			var state consume.Snapshot
			for _, e := range events {
				e.Error = `no template for "b"`
				state.Failing = append(state.Failing, consume.Failing{Example: e, Type: "order.placed", Class: event.ClassTransient, First: first, Last: first})
			}
			_, err := inboxstore.NewSummaries(in.DB(), kind).Report(t.Context(), sub, process, &state, false)
			must(t, err)
		}
		report("runs", Example{ID: "b"}, Example{ID: "c"})
		report("has tried the same events", Example{ID: "b"}, got.Causes[0].Example)
		report("has recovered", Example{ID: "d"})
		report("has recovered")
		got = w.Look(t.Context()).Groups[0].Failing
		if got.Events != 3 || len(got.Causes) != 1 || got.Causes[0].Title != "no template for …" || got.Since.IsZero() || got.Since.After(first.Add(30*time.Minute)) {
			t.Errorf("got %+v, want three events of one cause since %v", got, first)
		}
		inspector, err := inboxstore.NewInspector(in.DB())
		must(t, err)
		if key, n, all, err := inspector.BusiestKey(t.Context(), sub, time.Hour); key != "good" || n != 1 || all != 1 || err != nil {
			t.Errorf("the busiest key is %q with %d of %d: %v", key, n, all, err)
		}
	})
}

func TestTheSummaryOfAKilledProcessCountsForThirtySeconds(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := startService(t, dialecttest.SQLite(t), 1, inHandler, time.Minute, doing(t, returns(nil)))
		kind, err := dialect.For(s.inbox.DB())
		must(t, err)
		state := consume.Snapshot{Failing: []consume.Failing{{Example: Example{ID: "a", Error: "down"}, First: time.Now(), Last: time.Now()}}}
		synctest.Wait()
		_, err = inboxstore.NewSummaries(s.inbox.DB(), kind).Report(t.Context(), inboxstore.Subscription{Group: "mail", Topic: "orders"}, "killed", &state, false)
		must(t, err)
		if await.Virtual(29 * time.Second); s.group(t).Failing.Events != 1 {
			t.Error("it has expired too early")
		}
		if await.Virtual(2 * time.Second); s.group(t).Failing.Events != 0 {
			t.Error("it has not expired")
		}
	})
}

func TestTheKeyWhoseBacklogDelaysOthersIsNamed(t *testing.T) {
	t.Parallel()
	for _, oneKey := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			w, publish := runMail(t, dialecttest.SQLite(t), single(func(placed) error {
				await.Work(time.Second)
				return nil
			}))
			keys := numbers(1400)
			if oneKey {
				keys = strings.Fields(strings.Repeat("import ", 1400))
			}
			publish(keys...)
			await.Virtual(25 * time.Second)
			if got := verdictOn(w.Look(t.Context()), "backlog"); strings.Contains(got, `"import"`) != oneKey || !oneKey && got != "" {
				t.Errorf("one key: %t; got %q", oneKey, got)
			}
		})
	}
}
