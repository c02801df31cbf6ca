package saga_test

import (
	"context"
	"database/sql/driver"
	"sync/atomic"
	"testing"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport/memory"
)

// trips counts the statements of deliveries, and the questions to the broker.
type trips struct {
	*memory.Transport

	n atomic.Int64
}

func (c *trips) Lag(ctx context.Context, topic, group string) (int64, error) {
	c.count(ctx)
	return c.Transport.Lag(ctx, topic, group)
}

func (c *trips) count(ctx context.Context) {
	if consume.From(ctx) != nil {
		c.n.Add(1)
	}
}

func TestStepNeedsTwoStatementsMoreThanAnEmptyHandler(t *testing.T) {
	t.Parallel()
	c := &trips{Transport: memory.New()}
	defer c.Close()
	db := dialecttest.SQLite(t).Hooked(t, dialecttest.Hooks{Before: func(ctx context.Context, _ string, _ []driver.NamedValue) error {
		c.count(ctx)
		return nil
	}})
	box, err := outbox.New(db, c)
	must(t, err)
	in, err := inbox.New(db)
	must(t, err)
	b, err := bus.New(c, bus.WithInbox(in))
	must(t, err)
	must(t, newSaga().Register(b, box))
	noises := event.NewTopic("noises", noise{})
	bus.Handle(b, noises, "plain", func(context.Context, noise) error { return nil })
	ended := make(chan error, 1)
	go func() { ended <- b.Run(t.Context()) }()
	await.Receive(t, "the bus is ready", b.Ready())
	// The least cost counts, because a delivery sometimes also reads the pauses.
	cost := func(topic *event.Topic, e event.Event) (least int64) {
		for i := range 5 {
			before := c.n.Load()
			service{t, db, in, b}.send(topic, e)
			if n := c.n.Load() - before; i == 0 || n < least {
				least = n
			}
		}
		return least
	}
	cost(starts, do("set x 1h"))
	if plain, step := cost(noises, noise{}), cost(answers, do("answer")); step != plain+2 {
		t.Errorf("a step needs %d round trips, and an empty handler %d", step, plain)
	}
	must(t, b.Shutdown(t.Context()))
	must(t, <-ended)
}
