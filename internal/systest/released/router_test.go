package released_test

import (
	"context"
	"database/sql"
	"testing"

	"github.com/ThreeDotsLabs/watermill/components/cqrs"
	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/internal/systest/released/write/notes"
	"github.com/seambus/seambus/internal/testkit/await"
)

// The database is that of write/router.go.
func TestReleasedRouterKeepsItsIDsAndPublishesReturnedMessages(t *testing.T) {
	t.Parallel()
	eachDatabase(t, "router", func(t *testing.T, db *sql.DB) {
		s := newScene(t, db)
		// Both handlers drop these copies. The relay publishes a-3 after them.
		b, err := bus.New(s.log, bus.WithOutbox(s.box))
		check(t, err)
		check(t, b.Publish(t.Context(), notes.Shared, notes.Note{Key: "a", N: 1}, notes.Note{Key: "a", N: 2}))
		start(t, b)

		receipts := make(collector, 10)
		s.route(t, receipts, "bill", "cook")
		s.await(t, arrived{"cook": {"a": {3}}, "bill": {"a": {3}}})
		if got, want := await.Receive(t, "the returned message", receipts), notes.Receipt("a-2"); !got.Equals(want) {
			t.Errorf("the router published %+v, want %+v", got, want)
		}
		await.That(t, "the inbox has deleted the returned message", func() bool {
			var n int
			check(t, db.QueryRowContext(t.Context(), `SELECT count(*) FROM seambus_inbox WHERE returned IS NOT NULL`).Scan(&n))
			return n == 0
		})
	})
}

// route runs a plain router until the test ends. Its handlers read events as package cqrs does.
func (s *scene) route(t *testing.T, out message.Publisher, handlers ...string) {
	t.Helper()
	r, err := message.NewRouter(message.RouterConfig{}, nil)
	check(t, err)
	r.AddMiddleware(s.in.Middleware("kitchen"))
	for _, name := range handlers {
		check(t, notes.AddHandler(r, s.log, name, out, func(msg *message.Message) ([]*message.Message, error) {
			var marshaler cqrs.JSONMarshaler
			var n notes.Note
			if err := marshaler.Unmarshal(msg, &n); err != nil || marshaler.NameFromMessage(msg) != marshaler.Name(n) {
				t.Errorf("package cqrs cannot read %+v: %v", msg, err)
			}
			s.note(name, n.Key, n.N)
			return nil, nil
		}))
	}
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- r.Run(ctx) }()
	t.Cleanup(func() {
		stop()
		check(t, <-ended)
	})
}

// collector is a publisher that passes its messages to the test.
type collector chan *message.Message

func (c collector) Publish(_ string, messages ...*message.Message) error {
	for _, msg := range messages {
		c <- msg
	}
	return nil
}

func (collector) Close() error { return nil }
