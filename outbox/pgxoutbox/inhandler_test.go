package pgxoutbox_test

import (
	"context"
	"database/sql"
	"log/slog"
	"strings"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/jackc/pgx/v5"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/inbox/pgxinbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/outbox/pgxoutbox"
)

func TestInTxInsideAHandlerOfTheSameDatabaseIsLoggedOnce(t *testing.T) {
	t.Parallel()
	b, broker := setUp(t)
	for db, want := range map[*sql.DB]int{b.db: 1, dialecttest.SQLite(t).Open(t): 0} {
		in, err := inbox.New(db, inbox.WithMigrate())
		check(t, err)
		for name, inTx := range map[string]func(context.Context, *outbox.Outbox) error{
			"outbox": func(ctx context.Context, box *outbox.Outbox) error {
				return box.InTx(ctx, func(*sql.Tx) error { return nil })
			},
			"pgxoutbox": func(ctx context.Context, box *outbox.Outbox) error {
				return pgxoutbox.InTx(ctx, box, b.pool, func(pgx.Tx) error { return nil })
			},
		} {
			var log await.Buffer
			box, err := outbox.New(b.db, broker, outbox.WithLogger(slog.New(slog.NewTextHandler(&log, nil))))
			check(t, err)
			check(t, inTx(t.Context(), box))
			handle := in.Middleware("billing")(func(msg *message.Message) ([]*message.Message, error) { return nil, inTx(msg.Context(), box) })
			for range 2 {
				_, err = handle((&event.Envelope{ID: event.NewID(), Source: "shop", Type: "order.placed"}).Message())
				check(t, err)
			}
			if got := strings.Count(log.String(), "InTx inside a handler"); got != want {
				t.Errorf("%s with an inbox on %s: %d warnings, want %d", name, in.Dialect(), got, want)
			}
		}
	}
}

// ormTx is like the transaction of an ORM, and ormClient like its handle.
type (
	ormTx     struct{ *sql.Tx }
	ormClient struct{ outbox.Execer }
)

func TestRecordInASecondTransactionOfAHandlerIsLoggedOnce(t *testing.T) {
	t.Parallel()
	b, broker := setUp(t)
	in, err := inbox.New(b.db, inbox.WithMigrate())
	check(t, err)
	second, err := b.db.BeginTx(t.Context(), nil)
	check(t, err)
	defer second.Rollback()
	secondOfPgx, err := b.pool.Begin(t.Context())
	check(t, err)
	defer secondOfPgx.Rollback(t.Context())
	ofInbox := func(ctx context.Context) pgx.Tx {
		tx, err := pgxinbox.Tx(ctx)
		check(t, err)
		return tx
	}
	for name, c := range map[string]struct {
		tx   func(context.Context) outbox.Execer
		want int
	}{
		"the inbox's":          {func(ctx context.Context) outbox.Execer { return inbox.Tx(ctx) }, 0},
		"the inbox's, wrapped": {func(ctx context.Context) outbox.Execer { return &ormTx{inbox.Tx(ctx)} }, 0},
		"wrapped twice":        {func(ctx context.Context) outbox.Execer { return &struct{ *ormTx }{&ormTx{inbox.Tx(ctx)}} }, 0},
		"a client on it":       {func(ctx context.Context) outbox.Execer { return ormClient{inbox.Tx(ctx)} }, 0},
		"the inbox's, in pgx":  {func(ctx context.Context) outbox.Execer { return pgxoutbox.Tx(ofInbox(ctx)) }, 0},
		"a savepoint in it": {func(ctx context.Context) outbox.Execer {
			nested, err := ofInbox(ctx).Begin(ctx)
			check(t, err)
			return pgxoutbox.Tx(nested)
		}, 0},
		"a second one":          {func(context.Context) outbox.Execer { return second }, 1},
		"a second one, wrapped": {func(context.Context) outbox.Execer { return ormTx{second} }, 1},
		"a second one, in pgx":  {func(context.Context) outbox.Execer { return pgxoutbox.Tx(secondOfPgx) }, 1},
	} {
		var log await.Buffer
		box, err := outbox.New(b.db, broker, outbox.WithLogger(slog.New(slog.NewTextHandler(&log, nil))))
		check(t, err)
		handle := in.Middleware("billing")(func(msg *message.Message) ([]*message.Message, error) {
			return nil, box.Record(msg.Context(), c.tx(msg.Context()), orders, placed{event.NewID()})
		})
		for range 2 {
			_, err = handle((&event.Envelope{ID: event.NewID(), Source: "shop", Type: "order.placed"}).Message())
			check(t, err)
		}
		if got := strings.Count(log.String(), "Record inside a handler uses a second transaction"); got != c.want {
			t.Errorf("%s: %d warnings, want %d", name, got, c.want)
		}
	}
}
