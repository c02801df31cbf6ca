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
