package pgxbus_test

import (
	"context"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox/pgxoutbox"
)

// These modes of pgx need no prepared statement that outlasts a transaction.
func TestQueuedStatementsWorkBehindPgBouncer(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"exec", "simple_protocol", "cache_describe"} {
		t.Run(mode, func(t *testing.T) {
			direct, pooled := dialecttest.PgBouncer(t)
			direct.Migrated(t, dialect.SetInbox, dialect.SetOutbox)
			pooled.DSN = strings.Replace(pooled.DSN, "exec_mode=exec", "exec_mode="+mode, 1)
			s := shopOn(t, pooled.Open(t))
			s.exec(`CREATE TABLE deferred (n int UNIQUE DEFERRABLE INITIALLY DEFERRED)`)
			s.more = func(ctx context.Context, e placed, q *pgx.Batch) error {
				if fail := failures[map[int]string{3: "a failed statement", 4: "a callback", 5: "a bad argument"}[e.N]]; fail != nil {
					s.check(fail(q))
				}
				return s.box.Record(ctx, pgxoutbox.Batch(q), invoices, billed(e))
			}
			s.start(bus.WithOnDead(bus.PassKey))
			relay, stop := context.WithCancel(t.Context())
			ended := make(chan error, 1)
			go func() { ended <- s.box.Run(relay) }()
			defer func() { stop(); s.check(await.Receive(t, "the relay ends", ended)) }()
			pool, err := pgxpool.New(t.Context(), pooled.DSN)
			s.check(err)
			defer pool.Close()

			const events = 2 * keys
			send := func(last func(*pgx.Batch) error, first, end int) error {
				q := new(pgx.Batch)
				for n := first; n < end; n++ {
					s.check(s.box.Record(t.Context(), pgxoutbox.Batch(q), orders, placed{n}))
				}
				s.check(last(q))
				return pgxoutbox.Send(t.Context(), s.box, pool, q)
			}
			for _, what := range []string{"wrong syntax", "a failed commit", "a callback", "a bad argument"} {
				if send(failures[what], events, events+1) == nil {
					t.Errorf("Send has committed after %s", what)
				}
			}
			s.check(send(queues(`SELECT 1`), 0, events))
			s.check(send(queues(`SELECT 1`), 0, keys)) // copies
			s.await(finished, events)
			s.want(deadLetters, "order-3 order-4 order-5")
			s.want(overtaken, 0)
			s.want(`SELECT count(*) FROM seambus_outbox WHERE topic = 'orders'`, events)
			s.want(`SELECT count(*) FROM seambus_outbox WHERE topic = 'invoices'`, events-3)
			s.wantCalls(events, map[int]int{3: 2, 4: 2, 5: 2})
		})
	}
}
