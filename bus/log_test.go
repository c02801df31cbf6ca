package bus_test

import (
	"context"
	"database/sql"
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/outbox"
)

// If a program records events but does not run the relay, the log says so. When the relay runs, the
// message is not repeated.
func TestForgottenOutboxIsLogged(t *testing.T) {
	t.Parallel()
	testlevel.Long(t)
	for name, forgotten := range map[string]bool{"forgotten": true, "given": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				var out await.Buffer
				broker := newMemory(t)
				box, err := outbox.New(dialecttest.SQLite(t).Open(t), broker)
				if err != nil {
					t.Fatal(err)
				}
				opts := []bus.Option{bus.WithLogger(slog.New(slog.NewTextHandler(&out, nil)))}
				if !forgotten {
					opts = append(opts, bus.WithOutbox(box))
				}
				r := start(t, newBus(t, broker, opts...))
				err = box.InTx(t.Context(), func(tx *sql.Tx) error { return box.Record(t.Context(), tx, orders(), placed{OrderID: 7}) })
				if err != nil {
					t.Fatal(err)
				}
				await.Virtual(time.Hour)
				const warning = `"events wait in an outbox without a relay" outbox=seambus ` +
					`remedy="after seambus.Open, call app.Serve or app.Run; otherwise pass the outbox to bus.WithOutbox`
				if said := strings.Count(out.String(), warning); forgotten && said != 1 || !forgotten && said != 0 {
					t.Errorf("the log has the warning %d times:\n%s", said, out.String())
				}
				if err := r.stop(); err != nil {
					t.Error(err)
				}
			})
		})
	}
}

// The log has one line about the start and one for each failed attempt. If a shutdown interrupts a
// handler, there is no warning.
func TestLogTellsTheStartAndEachFailedAttemptOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var out await.Buffer
		b := newBus(t, newMemory(t), bus.WithLogger(slog.New(slog.NewTextHandler(&out, nil))), bus.WithConcurrency(3), bus.WithTimeout(0),
			bus.WithRetry(middleware.RetryPolicy{Jitter: func() float64 { return 0.5 }}))
		var calls atomic.Int32
		topic := orders()
		bus.Handle(b, topic, "billing", func(ctx context.Context, _ placed) error {
			switch calls.Add(1) {
			case 1:
				return errors.New("declined")
			case 2:
				return nil
			}
			<-ctx.Done() // until the drain deadline
			return ctx.Err()
		}, bus.Ignore[delivered]())
		r := start(t, b)
		if err := b.Publish(t.Context(), topic, placed{OrderID: 7}); err != nil {
			t.Fatal(err)
		}
		await.Virtual(time.Minute)
		if calls.Load() != 2 {
			t.Fatalf("%d calls, want 2", calls.Load())
		}
		if err := b.Publish(t.Context(), topic, placed{OrderID: 8}); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		_ = r.stop()
		lines := strings.Split(strings.TrimSpace(out.String()), "\n")
		if len(lines) != 2 {
			t.Fatalf("%d lines, want 2:\n%s", len(lines), out.String())
		}
		for i, want := range [][]string{
			{"level=INFO", `msg="bus started"`, "version=", "transport=memory", "databases=[]", "outboxes=[]", `subscriptions="[orders/billing x3]"`},
			{
				"level=WARN", `msg="attempt failed"`, "event_id=", "type=order.placed", "key=7", "topic=orders", "group=billing", "next_in=250ms",
				"attempt=1", "error=declined",
			},
		} {
			for _, w := range want {
				if !strings.Contains(lines[i], w) {
					t.Errorf("%s\nlacks %s", lines[i], w)
				}
			}
		}
	})
}

// Options apply to a whole subscription. If several calls of Handle register it, they may repeat
// the same options, but different ones are refused.
func TestOptionsOfOneSubscriptionAgree(t *testing.T) {
	t.Parallel()
	var seen atomic.Int32
	count := counting(&seen)
	both := func(first, second []bus.SubscribeOption) error {
		b := newBus(t, newMemory(t))
		topic, done := orders(), make(chan struct{})
		bus.Handle(b, topic, "billing", func(context.Context, placed) error { close(done); return nil }, first...)
		bus.Handle(b, topic, "billing", func(context.Context, delivered) error { return nil }, second...)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		ended := make(chan error, 1)
		go func() { ended <- b.Run(ctx) }()
		select {
		case err := <-ended:
			return err
		case <-b.Ready():
		}
		if err := b.Publish(ctx, topic, placed{OrderID: 1}); err != nil {
			return err
		}
		<-done
		cancel()
		return <-ended
	}
	retry := bus.WithRetry(middleware.RetryPolicy{Jitter: func() float64 { return 0.5 }})
	same := []bus.SubscribeOption{bus.WithMiddleware(count), bus.WithTimeout(time.Second), retry, nil}
	if err := both(same, []bus.SubscribeOption{bus.WithMiddleware(count), bus.WithTimeout(time.Second), retry}); err != nil || seen.Load() != 1 {
		t.Errorf("the middleware ran %d times, want once: %v", seen.Load(), err)
	}
	err := both(same, []bus.SubscribeOption{bus.WithMiddleware(counting(&seen)), bus.WithTimeout(time.Minute)})
	if !errors.Is(err, bus.ErrConfig) {
		t.Fatalf("Run = %v, want a refusal", err)
	}
	for _, want := range []string{"bus.WithTimeout is 1s with one handler and 1m0s with another", "bus.WithMiddleware is passed with two handlers", "the same variable with both"} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("%v\nlacks %s", err, want)
		}
	}
}

func counting(n *atomic.Int32) message.HandlerMiddleware {
	return func(next message.HandlerFunc) message.HandlerFunc {
		return func(msg *message.Message) ([]*message.Message, error) {
			n.Add(1)
			return next(msg)
		}
	}
}

type protoLike struct{ placed }

func (protoLike) ProtoReflect() {}

func TestLogWarnsOfAProtobufMessageWithoutItsCodec(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var out await.Buffer
		b := newBus(t, newMemory(t), bus.WithLogger(slog.New(slog.NewTextHandler(&out, nil))))
		bus.Handle(b, event.NewTopic("orders", protoLike{}), "billing", func(context.Context, protoLike) error { return nil })
		if err := start(t, b).stop(); err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(out.String(), "bus_test.protoLike is a protobuf message") {
			t.Errorf("the log does not warn:\n%s", out.String())
		}
	})
}
