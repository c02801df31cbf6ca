package bus_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill"
	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/transport"
)

// fragile is an event whose validation may panic.
type fragile struct {
	Key    string
	Panics bool
}

func (fragile) EventType() string      { return "fragile" }
func (e fragile) PartitionKey() string { return e.Key }
func (e fragile) EventID() string      { return e.Key }

func (e fragile) Validate() error {
	if e.Panics {
		panic("no customer")
	}
	return nil
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// behaviour is a row of the table: what a handler does in its nth call, and what must follow.
type behaviour struct {
	handle   func(ctx context.Context, n int) error
	calls    int
	attempts string // number and start of each attempt
	letter   string // class and attempts of the dead letter
}

func always(err error) func(context.Context, int) error {
	return func(context.Context, int) error { return err }
}

func hangs(times int) func(context.Context, int) error {
	return func(ctx context.Context, n int) error {
		if n <= times {
			<-ctx.Done()
		}
		return ctx.Err()
	}
}

func fullDisk(_ context.Context, n int) error {
	if n <= 3 {
		return &pgconn.PgError{Code: "53100"}
	}
	return nil
}

var behaviours = map[string]behaviour{
	"success":           {always(nil), 1, "1@0s", ""},
	"error":             {always(errNoStock), 3, "1@0s 2@10s 3@30s", "transient 3"},
	"permanent error":   {always(bus.Permanent(errNoStock)), 1, "1@0s", "permanent 1"},
	"RetryAfter":        {always(bus.RetryAfter(errNoStock, time.Minute)), 3, "1@0s 2@1m0s 3@2m0s", "transient 3"},
	"timeout":           {hangs(3), 3, "1@0s 2@12s 3@34s", "timeout 3"},
	"panic":             {func(context.Context, int) error { panic("no stock") }, 3, "1@0s 2@10s 3@30s", "panic 3"},
	"panic in decoding": {always(nil), 0, "1@0s 2@10s 3@30s", "panic 3"},
	"outage":            {fullDisk, 4, "1@0s 1@10s 1@20s 1@30s", ""},
	"lost lease":        {hangs(1), 2, "1@0s 1@1s", ""},
	"shutdown":          {hangs(1), 2, "1@0s 1@1s", ""},
}

// Each result of a handler has the same consequences on each way to the handler, with both stores of
// attempts.
func TestEveryWayToAHandlerBehavesTheSame(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	for row, want := range behaviours {
		for _, way := range []string{"Handle", "HandleBatch", "redrive", "plain router"} {
			if row == "lost lease" && way == "redrive" {
				continue // not applicable: the broker has no lease of a parked event
			}
			for _, durable := range []bool{false, true} {
				t.Run(fmt.Sprintf("%s/%s/durable %t", row, way, durable), func(t *testing.T) {
					t.Parallel()
					synctest.Test(t, func(t *testing.T) {
						(&tableCase{flow: newFlow(t), want: want, row: row, way: way, durable: durable}).play(t)
					})
				})
			}
		}
	}
}

type tableCase struct {
	*flow

	want     behaviour
	row, way string
	durable  bool
	began    time.Time

	mu       sync.Mutex
	calls    int
	attempts []string
}

func (c *tableCase) play(t *testing.T) {
	t.Helper()
	c.topic, c.began = event.NewTopic("orders", fragile{}), time.Now()
	stop := c.startWay(t)
	c.send(t)
	await.Virtual(time.Second)
	switch c.row {
	case "lost lease":
		c.tr.ExpireLease("orders", "billing", "1")
	case "shutdown":
		stop()
		stop = c.startWay(t)
	}
	await.Virtual(5 * time.Minute)
	stop()
	parked, err := c.in.Parked(t.Context(), inbox.Filter{})
	must(t, err)
	letter := ""
	for _, p := range parked {
		letter += fmt.Sprint(p.Class, " ", p.Attempts)
	}
	if got := strings.Join(c.attempts, " "); c.calls != c.want.calls || got != c.want.attempts || letter != c.want.letter {
		t.Errorf("%d calls, attempts %q, letter %q; want %d, %q, %q", c.calls, got, letter, c.want.calls, c.want.attempts, c.want.letter)
	}
	if handled := int(c.in.Stats().Handled); handled+len(parked) != 1 || c.tr.Held() != 0 {
		t.Errorf("%d handled, %d parked and %d on the broker; want the event in one of the first two", handled, len(parked), c.tr.Held())
	}
}

func (c *tableCase) send(t *testing.T) {
	t.Helper()
	env, err := c.topic.Encode(t.Context(), fragile{Key: "1", Panics: c.row == "panic in decoding"})
	must(t, err)
	env.Source = "shop"
	if c.way != "redrive" {
		must(t, c.tr.Publisher().Publish("orders", env.Message()))
		return
	}
	must(t, c.in.Put(t.Context(), &event.DeadLetter{Message: env.Message(), Topic: "orders", Group: "billing", ID: "1", Source: "shop", Key: "1"}))
	_, err = c.in.Redrive(t.Context(), inbox.Order{By: "ada", Why: "corrected"})
	must(t, err)
}

func (c *tableCase) handle(ctx context.Context, _ fragile) error {
	c.mu.Lock()
	c.calls++
	n := c.calls
	c.mu.Unlock()
	return c.want.handle(ctx, n)
}

func (c *tableCase) noteAttempt(next message.HandlerFunc) message.HandlerFunc {
	return func(msg *message.Message) ([]*message.Message, error) {
		c.mu.Lock()
		c.attempts = append(c.attempts, fmt.Sprintf("%d@%v", middleware.Attempt(msg.Context()), time.Since(c.began).Round(time.Second)))
		c.mu.Unlock()
		return next(msg)
	}
}

const tableTimeout = 2 * time.Second

var tablePolicy = middleware.RetryPolicy{MaxAttempts: 3, InitialDelay: 10 * time.Second, Jitter: func() float64 { return 1 }}

func (c *tableCase) startWay(t *testing.T) (stop func()) {
	t.Helper()
	if c.way == "plain router" {
		return c.startRouter(t)
	}
	opts := []bus.Option{bus.WithInbox(c.in), bus.WithRetry(tablePolicy), bus.WithTimeout(tableTimeout), bus.WithMiddleware(c.noteAttempt), bus.WithDrainTimeout(0)}
	if c.durable {
		opts = append(opts, bus.WithDurableAttempts())
	}
	b := newBus(t, c.tr, opts...)
	if c.way == "HandleBatch" {
		bus.HandleBatch(b, c.topic, "billing", bus.Each(c.handle))
	} else {
		bus.Handle(b, c.topic, "billing", c.handle)
	}
	r := start(t, b)
	return func() {
		if err := r.stop(); err != nil && !errors.Is(err, bus.ErrDrain) {
			t.Error(err)
		}
	}
}

func (c *tableCase) startRouter(t *testing.T) (stop func()) {
	t.Helper()
	router, routerErr := message.NewRouter(message.RouterConfig{}, watermill.NopLogger{})
	sub, subErr := c.tr.Subscriber(transport.SubscriberConfig{Group: "billing"})
	retry, retryErr := middleware.Retry(tablePolicy)
	must(t, errors.Join(routerErr, subErr, retryErr))
	store := middleware.NewMemoryAttempts()
	if c.durable {
		store = c.in.Attempts()
	}
	router.AddConsumerHandler("billing", "orders", sub, func(msg *message.Message) error {
		env, _ := event.Of(msg) // Decode reports a missing envelope
		e, err := c.topic.Decode(env)
		if err != nil {
			return err
		}
		return c.handle(msg.Context(), e.(fragile))
	}).AddMiddleware(middleware.DeadLetter(c.in), retry, middleware.Attempts(store), c.noteAttempt, c.in.Middleware("billing"),
		middleware.Timeout(tableTimeout), middleware.Recover())
	ended := make(chan error, 1)
	go func() { ended <- router.Run(t.Context()) }()
	<-router.Running()
	return func() { must(t, errors.Join(sub.Close(), router.Close(), <-ended)) }
}

func TestARedriveSurvivesMiddlewareThatPassesOnACopy(t *testing.T) {
	t.Parallel()
	copies := func(next message.HandlerFunc) message.HandlerFunc {
		return func(msg *message.Message) ([]*message.Message, error) {
			other := message.NewMessage(event.NewID(), msg.Payload)
			other.SetContext(msg.Context())
			return next(other)
		}
	}
	synctest.Test(t, func(t *testing.T) {
		c := &tableCase{flow: newFlow(t), want: behaviours["success"], way: "redrive"}
		c.topic = event.NewTopic("orders", fragile{})
		b := newBus(t, c.tr, bus.WithInbox(c.in), bus.WithMiddleware(copies), bus.WithInnerMiddleware(copies))
		bus.Handle(b, c.topic, "billing", c.handle)
		r := start(t, b)
		c.send(t)
		await.Virtual(time.Minute)
		if must(t, r.stop()); c.calls != 1 {
			t.Errorf("%d calls, want 1", c.calls)
		}
		wantParked(t, c.flow, "")
	})
}
