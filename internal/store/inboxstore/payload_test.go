package inboxstore_test

import (
	"context"
	"database/sql"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/db/dialect"
	store "github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// deadlines records the deadline of each statement.
type deadlines struct {
	*sql.DB

	seen []time.Time
}

func (d *deadlines) note(ctx context.Context) context.Context {
	deadline, _ := ctx.Deadline()
	d.seen = append(d.seen, deadline)
	return ctx
}

func (d *deadlines) ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error) {
	return d.DB.ExecContext(d.note(ctx), query, args...)
}

func (d *deadlines) QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error) {
	return d.DB.QueryContext(d.note(ctx), query, args...)
}

// Otherwise a large event on a slow connection is retried forever.
func TestLargePayloadIsSentOnceWithALongerTimeout(t *testing.T) {
	t.Parallel()
	const size, timeout = 4 << 20, 15*time.Second + 4*2*time.Second
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		ctx, db := t.Context(), d.Migrated(t, dialect.SetInbox)
		of, err := dialect.For(db)
		check(t, err)
		s, err := store.Open(ctx, db, of, sql.LevelDefault)
		check(t, err)
		oneStatement := func(name string, call func(q dialect.Querier) error) {
			q, before := &deadlines{DB: db}, time.Now()
			check(t, call(q))
			if len(q.seen) != 1 || q.seen[0].Before(before.Add(timeout)) || q.seen[0].After(time.Now().Add(timeout)) {
				t.Errorf("%s at %v has the deadlines %v, want one after %v", name, before, q.seen, timeout)
			}
		}
		large := func(id, state string, sequence int64) *store.Parked {
			letter := event.DeadLetter{Group: "search", Topic: "orders", ID: id, Message: message.NewMessage(id, make([]byte, size))}
			return &store.Parked{DeadLetter: letter, Lane: "k", State: state, Sequence: sequence}
		}

		oneStatement("a new dead letter", func(q dialect.Querier) error { return s.Parked.Put(ctx, q, large("1", "dead", 0)) })
		oneStatement("a replacement", func(q dialect.Querier) error { return s.Parked.Put(ctx, q, large("1", "dead", 1)) })
		oneStatement("a held event", func(q dialect.Querier) error { return s.Parked.Append(ctx, q, large("2", "held", 0)) })
		oneStatement("a read", func(q dialect.Querier) error {
			_, _, err := s.Lanes.Head(ctx, q, store.Lease{Lane: large("2", "held", 0).In()}, size)
			return err
		})
	})
}
