package rpc_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.opentelemetry.io/otel/trace"
	"go.uber.org/goleak"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/doctest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/rpc"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

type ask struct{ Key, Text string }

func (ask) EventType() string      { return "ask" }
func (a ask) PartitionKey() string { return a.Key }

type answer struct{ Text string }

func (answer) EventType() string    { return "answer" }
func (answer) PartitionKey() string { return "" }

var (
	asks    = event.NewTopic("asks", ask{})
	answers = event.NewTopic("answers", answer{}, rpc.Error{})
	method  = rpc.NewMethod[ask, answer](asks, answers)
)

func echo(_ context.Context, a ask) (answer, error) { return answer{a.Text}, nil }

// service is a started kit whose responder inserts a row before it calls a function.
type service struct {
	*bustest.Kit
	*rpc.Client[ask, answer]

	t *testing.T
}

func serve(t *testing.T, k *bustest.Kit, fn func(context.Context, ask) (answer, error)) service {
	_, err := k.DB().Exec(`CREATE TABLE work (n INTEGER)`)
	must(t, err)
	must(t, method.Handle(k.Bus(), k.Outbox(), "responder", func(ctx context.Context, a ask) (answer, error) {
		if _, err := inbox.Tx(ctx).ExecContext(ctx, `INSERT INTO work VALUES (1)`); err != nil {
			return answer{}, err
		}
		return fn(ctx, a)
	}))
	s := service{k, method.Client(k.Bus()), t}
	k.Start()
	return s
}

func (s service) call(timeout time.Duration, a ask) (answer, error) {
	ctx, cancel := context.WithTimeout(s.t.Context(), timeout)
	defer cancel()
	return s.Call(ctx, a)
}

func (s service) wantWork(want int) {
	s.t.Helper()
	s.Settle()
	var got int
	must(s.t, s.DB().QueryRow(`SELECT count(*) FROM work`).Scan(&got))
	if got != want {
		s.t.Errorf("the responder committed %d rows, want %d", got, want)
	}
	s.DeadLettered().Want(0)
}

func TestEachReplicaReceivesTheRepliesToItsOwnCalls(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		k := bustest.New(t)
		other, err := bus.New(k.Transport(), bus.WithInbox(k.Inbox()))
		must(t, err)
		clients := []*rpc.Client[ask, answer]{method.Client(other), nil}
		s := serve(t, k, echo)
		clients[1] = s.Client
		k.Run(other.Run)
		k.Duplicate(5)
		var calls sync.WaitGroup
		for n := range 20 {
			calls.Go(func() {
				ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
				defer cancel()
				if got, err := clients[n%2].Call(ctx, ask{"same key", fmt.Sprint(n)}); err != nil || got.Text != fmt.Sprint(n) {
					t.Errorf("call %d returned %q, %v", n, got.Text, err)
				}
			})
		}
		calls.Wait()
		s.wantWork(20)
	})
}

func TestErrorReachesTheCallerAndRollsTheWorkBack(t *testing.T) {
	t.Parallel()
	run := func(t *testing.T, opts ...bustest.Option) {
		k := bustest.New(t, opts...)
		results := map[string]error{
			"own":       fmt.Errorf("wrapped: %w", ErrNoRoute),
			"pointer":   &rpc.Error{Code: "busy"},
			"plain":     errors.New("boom"),
			"permanent": bus.Permanent(errors.New("never")),
		}
		s := serve(t, k, func(ctx context.Context, a ask) (answer, error) {
			if err := k.Outbox().Record(ctx, inbox.Tx(ctx), event.NewTopic("effects", answer{}), answer{}); err != nil {
				return answer{}, err
			}
			if a.Text == "statement" { // on PostgreSQL, this aborts the transaction
				_, err := inbox.Tx(ctx).ExecContext(ctx, `SELECT missing FROM work`)
				return answer{}, err
			}
			return answer{}, results[a.Text]
		})
		for text, want := range map[string]string{
			"own": ErrNoRoute.Error(), "pointer": "busy", "plain": "failed: boom", "permanent": "failed: never", "statement": "missing",
		} {
			_, err := s.call(time.Minute, ask{"key", text})
			if got, ok := errors.AsType[rpc.Error](err); !ok || !strings.Contains(got.Error(), want) {
				t.Errorf("%s: got %v, want an rpc.Error with %q", text, err, want)
			}
		}
		s.wantWork(0)
		k.Recorded().Topic("effects").Want(0)
		k.Retried().Want(0)
	}
	t.Run("sqlite", func(t *testing.T) { synctest.Test(t, func(t *testing.T) { run(t) }) })
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) { run(t, bustest.WithDatabase(d.Driver, d.DSN)) })
}

func TestTransientFailuresAreRetriedWithinTheDeadline(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		attempts := 0
		s := serve(t, bustest.New(t), func(ctx context.Context, a ask) (answer, error) {
			switch attempts++; attempts {
			case 1:
				return answer{}, bus.Unavailable(errors.New("down"))
			case 2:
				return answer{}, bus.RetryAfter(errors.New("busy"), time.Second)
			case 3:
				panic("bug")
			}
			return echo(ctx, a)
		})
		if got, err := s.call(time.Hour, ask{Text: "hi"}); err != nil || got.Text != "hi" {
			t.Errorf("got %q, %v", got.Text, err)
		}
		s.wantWork(1)
	})
}

func TestExpiredRequestIsSkippedWithARecord(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var log await.Buffer
		s := serve(t, bustest.New(t, bustest.WithBus(bus.WithLogger(slog.New(slog.NewTextHandler(&log, nil))))), echo)
		s.DelayDelivery(time.Minute)
		if _, err := s.call(time.Second, ask{}); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v, want the context's error", err)
		}
		s.wantWork(0)
		replies := s.Recorded().Type(rpc.Error{}.EventType()).Want(1)
		if !strings.Contains(log.String(), "request expired") || replies.Len() == 1 && !strings.Contains(string(replies.All()[0].Data), rpc.CodeExpired) {
			t.Errorf("the expiry is not recorded:\n%s%s", replies, log.String())
		}
	})
}

func TestLateReplyIsDropped(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := serve(t, bustest.New(t), func(ctx context.Context, a ask) (answer, error) {
			await.Work(2 * time.Second)
			return echo(ctx, a)
		})
		if _, err := s.call(time.Second, ask{"key", "late"}); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v, want the context's error", err)
		}
		if got, err := s.call(time.Minute, ask{"key", "next"}); err != nil || got.Text != "next" {
			t.Errorf("the next call returned %q, %v", got.Text, err)
		}
		s.wantWork(2)
	})
}

func TestDeadlineTraceAndHeadersTravelWithTheRequest(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		describe := func(ctx context.Context, tenant string) string {
			deadline, _ := ctx.Deadline()
			return fmt.Sprint(deadline.UnixNano(), trace.SpanContextFromContext(ctx).TraceID(), tenant)
		}
		s := serve(t, bustest.New(t), func(ctx context.Context, _ ask) (answer, error) {
			return answer{describe(ctx, event.Header(ctx, "tenant"))}, nil
		})
		span := trace.NewSpanContext(trace.SpanContextConfig{TraceID: trace.TraceID{1}, SpanID: trace.SpanID{2}})
		ctx, cancel := context.WithTimeout(trace.ContextWithSpanContext(event.WithHeader(t.Context(), "tenant", "acme"), span), 5*time.Second)
		defer cancel()
		if got, err := s.Call(ctx, ask{}); err != nil || got.Text != describe(ctx, "acme") {
			t.Errorf("the responder saw %q, want %q: %v", got.Text, describe(ctx, "acme"), err)
		}
	})
}

func TestCallFailsInAHandlersTransactionAndWorksInAFirstStep(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		k, jobs := bustest.New(t), event.NewTopic("jobs", ask{})
		client := method.Client(k.Bus())
		bus.Handle(k.Bus(), jobs, "inside", func(ctx context.Context, a ask) error {
			if _, err := client.Call(ctx, a); !errors.Is(err, rpc.ErrInTx) {
				t.Errorf("got %v, want rpc.ErrInTx", err)
			}
			return nil
		})
		var stored string
		bus.Subscribe(k.Bus(), jobs, "outside", bus.Call(client.Call, func(_ context.Context, _ ask, a answer) error {
			stored = a.Text
			return nil
		}))
		s := serve(t, k, echo)
		k.Record(jobs, ask{Text: "hi"})
		s.wantWork(1)
		if k.Published().Topic("asks").Want(1); stored != "hi" {
			t.Errorf("the second step received %q", stored)
		}
	})
}

func TestReplyCommitsWithTheWorkAcrossCrashes(t *testing.T) {
	t.Parallel()
	for _, point := range []bustest.Point{bustest.Delivered, bustest.Handled, bustest.InboxCommitted, bustest.Sent} {
		synctest.Test(t, func(t *testing.T) {
			s := serve(t, bustest.New(t), echo)
			s.CrashAt(point)
			if got, err := s.call(time.Hour, ask{Text: "hi"}); point != bustest.Sent && (err != nil || got.Text != "hi") {
				t.Errorf("crash at %s: got %q, %v", point, got.Text, err) // after Sent, the caller's own watcher may have died
			}
			s.wantWork(1)
			s.Recorded().Topic("answers").Want(1)
		})
	}
}

type identified struct{ ask }

func (identified) EventID() string { return "1" }

func TestMistakesAreReportedBeforeTheFirstCall(t *testing.T) {
	t.Parallel()
	for want, declare := range map[string]func(){
		"two different topics":    func() { rpc.NewMethod[ask, answer](asks, nil) },
		"does not list rpc.Error": func() { rpc.NewMethod[ask, answer](asks, event.NewTopic("bare", answer{})) },
		"has an EventID":          func() { rpc.NewMethod[identified, answer](event.NewTopic("named", identified{}), answers) },
	} {
		func() {
			defer func() {
				if got := fmt.Sprint(recover()); !strings.Contains(got, want) {
					t.Errorf("NewMethod panicked with %q, want %q", got, want)
				}
			}()
			declare()
		}()
	}
	k, bare := bustest.New(t), bustest.New(t, bustest.WithoutInbox())
	elsewhere, err := outbox.New(k.NewDB(), k.Transport())
	must(t, err)
	for want, err := range map[string]error{
		"has no inbox":                   method.Handle(bare.Bus(), bare.Outbox(), "a", echo),
		"is not in the inbox's database": method.Handle(k.Bus(), elsewhere, "a", echo),
		"is nil":                         method.Handle(k.Bus(), k.Outbox(), "b", nil),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

func TestGuideShowsTestedCode(t *testing.T) {
	t.Parallel()
	doctest.Same(t, 4, "../docs/guide/request-reply.md", "example_test.go", "guide_test.go")
}
