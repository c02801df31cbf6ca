package bus_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/transport/memory"
)

func warningsTo(log io.Writer) bus.Option {
	return bus.WithLogger(slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelWarn})))
}

// warningsOf returns what a bus logs above info while handler gets two batches of two events.
func warningsOf(t *testing.T, handler bus.SubscribeOption, opts ...bus.Option) string {
	t.Helper()
	var log await.Buffer
	synctest.Test(t, func(t *testing.T) {
		b := newBus(t, newMemory(t), append(opts, warningsTo(&log), bus.WithRetry(middleware.RetryPolicy{MaxAttempts: 1}))...)
		bus.Subscribe(b, orders(), "billing", handler, bus.Ignore[delivered]())
		r := start(t, b)
		for range 2 {
			must(t, b.Publish(t.Context(), orders(), placed{OrderID: 1}, placed{OrderID: 2}))
			await.Virtual(time.Minute)
		}
		r.mustStop(t)
	})
	return log.String()
}

func TestStartWarnsOfATimeoutAboveTheDrainTimeout(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		timeout, drain time.Duration
		want           int
	}{
		{31 * time.Second, 30 * time.Second, 1},
		{10 * time.Second, 2 * time.Second, 1},
		{time.Minute, time.Minute, 0},
		{30 * time.Second, 10 * time.Second, 0}, // the default timeout
		{time.Minute, time.Second, 0},           // the drain of the test kit
	} {
		log := warningsOf(t, bus.On(func(context.Context, placed) error { return nil }), bus.WithTimeout(c.timeout), bus.WithDrainTimeout(c.drain))
		if strings.Count(log, "timeout exceeds drain_timeout") != c.want {
			t.Errorf("%+v: the log is %q", c, log)
		}
	}
}

func TestCallThatMeetsItsTimeoutNamesTheSetting(t *testing.T) {
	t.Parallel()
	const named = "timeout of 5s has passed; see the subscription's key timeout"
	hangs := func(ctx context.Context, _ placed) error { <-ctx.Done(); return errors.New("rpc error") }
	for name, handler := range map[string]bus.SubscribeOption{
		"an event":     bus.On(hangs),
		"a batch":      bus.OnBatch(bus.Each(hangs)),
		"a first step": bus.Call(func(ctx context.Context, e placed) (int, error) { return 0, hangs(ctx, e) }, nil),
	} {
		if log := warningsOf(t, handler, bus.WithTimeout(5*time.Second)); !strings.Contains(log, named) {
			t.Errorf("%s: the log is %q", name, log)
		}
	}
	ownTimeout := bus.On(func(context.Context, placed) error { return context.DeadlineExceeded })
	if log := warningsOf(t, ownTimeout, bus.WithTimeout(5*time.Second)); strings.Contains(log, named) {
		t.Errorf("the log blames the setting for the timeout of a client: %q", log)
	}
}

func TestMiddlewareGetsTheHandlersOwnErrorAfterATimeout(t *testing.T) {
	t.Parallel()
	compares := func(next message.HandlerFunc) message.HandlerFunc {
		return func(msg *message.Message) ([]*message.Message, error) {
			_, err := next(msg)
			if err != context.DeadlineExceeded { // programs may compare it in this way
				t.Errorf("the middleware gets %v", err)
			}
			return nil, err
		}
	}
	hangs := bus.On(func(ctx context.Context, _ placed) error { <-ctx.Done(); return ctx.Err() })
	if log := warningsOf(t, hangs, bus.WithTimeout(5*time.Second), bus.WithMiddleware(compares)); !strings.Contains(log, "timeout of 5s") {
		t.Errorf("the log is %q", log)
	}
}

func TestIdempotencyKeyOfAWholeBatchFailsTheCall(t *testing.T) {
	t.Parallel()
	wrong := func(ctx context.Context, _ []placed) error {
		t.Errorf("the handler has got the key %q", bus.IdempotencyKey(ctx))
		return nil
	}
	if log := warningsOf(t, bus.OnBatch(wrong)); !strings.Contains(log, "from bus.Each or bus.Contexts") {
		t.Errorf("the log is %q", log)
	}
	right := bus.Each(func(ctx context.Context, _ placed) error { bus.IdempotencyKey(ctx); return nil })
	if log := warningsOf(t, bus.OnBatch(right)); log != "" {
		t.Errorf("with Each the log is %q", log)
	}
}

func TestHeaderOfAWholeBatchFailsTheCall(t *testing.T) {
	t.Parallel()
	wrong := func(ctx context.Context, _ []placed) error {
		t.Errorf("the handler got the header %q", event.Header(ctx, "tenant"))
		return nil
	}
	if log := warningsOf(t, bus.OnBatch(wrong)); !strings.Contains(log, "a batch has no Header") {
		t.Errorf("the log is %q", log)
	}
	right := bus.Each(func(ctx context.Context, _ placed) error { event.Header(ctx, "tenant"); return nil })
	if log := warningsOf(t, bus.OnBatch(right)); log != "" {
		t.Errorf("with Each the log is %q", log)
	}
}

func TestHandlerOfAPointerIsToldToTakeTheValue(t *testing.T) {
	t.Parallel()
	b := newBus(t, newMemory(t))
	bus.Handle(b, orders(), "billing", func(context.Context, *placed) error { return nil }, bus.Ignore[delivered]())
	err := b.Run(t.Context())
	if text := fmt.Sprint(err); !errors.Is(err, event.ErrUnknownType) || !strings.HasSuffix(text, "accept bus_test.placed, not a pointer") {
		t.Errorf("Run returns %v", err)
	}
}

// losesRollbacks is a connector whose connections are lost during each rollback, once it is armed.
type losesRollbacks struct {
	driver.Connector
	armed *atomic.Bool
}

func (c losesRollbacks) Connect(ctx context.Context) (driver.Conn, error) {
	conn, err := c.Connector.Connect(ctx)
	if err != nil {
		return nil, err
	}
	return &losingConn{Conn: conn.(dialecttest.Conn), NamedValueChecker: conn.(driver.NamedValueChecker), armed: c.armed}, nil
}

type losingConn struct {
	dialecttest.Conn
	driver.NamedValueChecker
	driver.Tx
	armed *atomic.Bool
}

func (c *losingConn) BeginTx(ctx context.Context, opts driver.TxOptions) (_ driver.Tx, err error) {
	c.Tx, err = c.Conn.BeginTx(ctx, opts)
	return c, err
}

func (c *losingConn) Rollback() error {
	if err := c.Tx.Rollback(); !c.armed.Load() {
		return err
	}
	return driver.ErrBadConn
}

// Before a first step, the inbox claims the event and rolls back.
func TestEventStaysNewIfTheRollbackLosesItsConnection(t *testing.T) {
	t.Parallel()
	d := dialecttest.Postgres(t)
	connector := losesRollbacks{dialecttest.Hooks{}.Connector(d.Migrated(t, dialect.SetInbox).Driver(), d.DSN), new(atomic.Bool)}
	db := sql.OpenDB(connector)
	defer db.Close()
	withEffects(t, db)
	in, err := inbox.New(db)
	must(t, err)
	f, c := &flow{db: db, in: in, tr: newMemory(t, memory.WithLease(time.Hour)), topic: orders()}, new(carrier)
	var log await.Buffer
	r := c.serve(t, f, warningsTo(&log))
	connector.armed.Store(true)
	r.send(t, f, placedEvent(1, 1))
	failed := func() bool { return strings.Contains(log.String(), "attempt failed") }
	await.That(t, "the attempt has ended", func() bool { return f.tr.Held() == 0 || failed() })
	r.mustStop(t)
	if failed() {
		t.Errorf("the log is %s", &log)
	}
	c.want(t, "1.1")
}
