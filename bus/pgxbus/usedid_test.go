package pgxbus_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/outbox/pgxoutbox"
)

func TestEventsThatShareAnIDHaveTheirOwnKeysAndFollowUpsAfterARedrive(t *testing.T) {
	t.Parallel()
	s := newShop(t, "")
	s.exec(`CREATE TABLE calls (idempotency_key text PRIMARY KEY)`)
	s.more = func(ctx context.Context, _ placed, q *pgx.Batch) error {
		q.Queue(`INSERT INTO calls VALUES ($1)`, bus.IdempotencyKey(ctx))
		return s.box.Record(ctx, pgxoutbox.Batch(q), invoices, billed{1})
	}
	s.start()
	// The last two events have the same key and UUID, so only the derived ID separates their follow-up events.
	id := event.NewID()
	for n, key := range []string{"a", "b", "c", "c"} {
		env := event.Envelope{ID: id, Source: "crm", Type: "order.placed", PartitionKey: key, Data: fmt.Appendf(nil, `{"N":%d}`, n)}
		s.check(s.broker.Publisher().Publish("orders", env.Message()))
		s.await(finished, n+1)
	}
	s.want(effects, 1)

	in, err := inbox.New(s.db)
	s.check(err)
	_, err = in.Redrive(t.Context(), inbox.Order{By: "ada", Why: "test"})
	s.check(err)
	s.await(effects, 4)
	s.want(`SELECT count(*) FROM seambus_outbox WHERE topic = 'invoices'`, 4)
}
