package pgxoutbox_test

import (
	"context"
	"database/sql"
	"errors"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/jackc/pgx/v5"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/inbox/pgxinbox"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/outbox/pgxoutbox"
)

func TestOnlySendFailsWhileAHandlerOfTheSameDatabaseRuns(t *testing.T) {
	t.Parallel()
	b, broker := setUp(t)
	box, err := outbox.New(b.db, broker)
	check(t, err)
	for db, ofSend := range map[*sql.DB]error{b.db: inbox.ErrNested, dialecttest.SQLite(t).Open(t): nil} {
		in, err := inbox.New(db, inbox.WithMigrate())
		check(t, err)
		for name, inTx := range map[string]func(context.Context) error{
			"InTx": func(ctx context.Context) error { return box.InTx(ctx, func(*sql.Tx) error { return nil }) },
			"pgxoutbox.InTx": func(ctx context.Context) error {
				return pgxoutbox.InTx(ctx, box, b.pool, func(pgx.Tx) error { return nil })
			},
			"Send": func(ctx context.Context) error { return pgxoutbox.Send(ctx, box, b.pool, new(pgx.Batch)) },
		} {
			want := map[string]error{"Send": ofSend}[name]
			for _, result := range []error{nil, errors.New("failed")} {
				kept := make(chan context.Context, 1)
				handle := in.Middleware("billing")(func(msg *message.Message) ([]*message.Message, error) {
					kept <- context.WithoutCancel(msg.Context())
					if err := inTx(msg.Context()); !errors.Is(err, want) {
						t.Errorf("%s with an inbox on %s: got %v, want %v", name, in.Dialect(), err, want)
					}
					return nil, result
				})
				if _, err := handle((&event.Envelope{ID: event.NewID(), Source: "shop", Type: "order.placed"}).Message()); !errors.Is(err, result) {
					t.Fatal(err)
				}
				check(t, inTx(<-kept)) // as in a goroutine that outlives the handler
			}
		}
	}
}

// ormTx is like the transaction of an ORM, and ormClient like its handle.
type (
	ormTx     struct{ *sql.Tx }
	ormClient struct{ outbox.Execer }
)

func TestRecordInASecondTransactionOfAHandlerIsRefused(t *testing.T) {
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
		want error
	}{
		"the inbox's":          {func(ctx context.Context) outbox.Execer { return inbox.Tx(ctx) }, nil},
		"the inbox's, wrapped": {func(ctx context.Context) outbox.Execer { return &ormTx{inbox.Tx(ctx)} }, nil},
		"wrapped twice":        {func(ctx context.Context) outbox.Execer { return &struct{ *ormTx }{&ormTx{inbox.Tx(ctx)}} }, nil},
		"a client on it":       {func(ctx context.Context) outbox.Execer { return ormClient{inbox.Tx(ctx)} }, nil},
		"the inbox's, in pgx":  {func(ctx context.Context) outbox.Execer { return pgxoutbox.Tx(ofInbox(ctx)) }, nil},
		"a savepoint in it": {func(ctx context.Context) outbox.Execer {
			nested, err := ofInbox(ctx).Begin(ctx)
			check(t, err)
			return pgxoutbox.Tx(nested)
		}, nil},
		"a second one":          {func(context.Context) outbox.Execer { return second }, inbox.ErrNested},
		"a second one, wrapped": {func(context.Context) outbox.Execer { return ormTx{second} }, inbox.ErrNested},
		"a second one, in pgx":  {func(context.Context) outbox.Execer { return pgxoutbox.Tx(secondOfPgx) }, inbox.ErrNested},
	} {
		box, err := outbox.New(b.db, broker)
		check(t, err)
		handle := in.Middleware("billing")(func(msg *message.Message) ([]*message.Message, error) {
			return nil, box.Record(msg.Context(), c.tx(msg.Context()), orders, placed{event.NewID()})
		})
		if _, err = handle((&event.Envelope{ID: event.NewID(), Source: "shop", Type: "order.placed"}).Message()); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
}

func TestInTxJoinsTheTransactionOfItsHandler(t *testing.T) {
	t.Parallel()
	s, failure := newSeller(t), errors.New("out of stock")
	in, err := inbox.New(s.db, inbox.WithMigrate())
	check(t, err)
	sell := func(ctx context.Context, n int, id string, result error) error {
		return pgxoutbox.InTx(ctx, s.box, s.pool, func(tx pgx.Tx) error {
			_, err := tx.Exec(ctx, `INSERT INTO sales VALUES ($1)`, n)
			return errors.Join(err, s.box.Record(ctx, pgxoutbox.Tx(tx), sales, sold{id, "k"}), result)
		})
	}
	for _, result := range []error{failure, nil} {
		handle := in.Middleware("billing")(func(msg *message.Message) ([]*message.Message, error) {
			ctx := msg.Context()
			if sell(ctx, 1, "a", nil) != nil || sell(ctx, 1, "conflict", nil) == nil || !errors.Is(sell(ctx, 2, "failed", failure), failure) {
				t.Error("only the first call must succeed")
			}
			return nil, errors.Join(sell(ctx, 3, "b", nil), result)
		})
		if _, err := handle((&event.Envelope{ID: event.NewID(), Source: "shop", Type: "order.placed"}).Message()); !errors.Is(err, result) {
			t.Fatal(err)
		}
	}
	s.await(t, "a", "b")
	s.wantRows("1 3")
}
