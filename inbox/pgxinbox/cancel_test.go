package pgxinbox_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/jackc/pgx/v5"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/inbox/pgxinbox"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

// eachDriver runs a test with pgx's driver, and with that of package pgxdb.
func eachDriver(t *testing.T, test func(t *testing.T, d dialecttest.Database, in *inbox.Inbox)) {
	t.Helper()
	for _, name := range []string{"stdlib", "pgxdb"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := dialecttest.Postgres(t)
			db := d.Migrated(t, dialect.SetInbox)
			if name == "pgxdb" {
				db = sql.OpenDB(d.Pipelined(t))
				defer db.Close()
			}
			var log strings.Builder
			in, err := inbox.New(db, inbox.WithLogger(slog.New(slog.NewTextHandler(&log, nil))))
			must(t, err)
			if log.Len() > 0 {
				t.Errorf("the start has logged %s", &log)
			}
			test(t, d, in)
		})
	}
}

func handle(ctx context.Context, in *inbox.Inbox, id string, handler func(context.Context, pgx.Tx) error) error {
	return in.Batch(ctx, "g", []*message.Message{deliver(id)}, func(ctx context.Context, _ []*message.Message) error {
		tx, err := pgxinbox.Tx(ctx)
		if err != nil {
			return err
		}
		return handler(ctx, tx)
	})
}

// The handler ignores its context. With the race detector, this test also finds any other goroutine that
// uses the connection.
func TestCancelledHandlerLosesItsLocksAndWritesNothing(t *testing.T) {
	testlevel.Central(t)
	t.Parallel()
	eachDriver(t, func(t *testing.T, d dialecttest.Database, in *inbox.Inbox) {
		db := d.Open(t)
		_, err := db.Exec(`CREATE TABLE effects (n int)`)
		must(t, err)
		for _, busy := range []bool{true, false} {
			id := fmt.Sprint("busy-", busy)
			ctx, cancel := context.WithCancel(t.Context())
			err := handle(ctx, in, id, func(_ context.Context, tx pgx.Tx) error {
				insert := func() error {
					_, err := tx.Exec(t.Context(), `INSERT INTO effects VALUES ($1)`, 1)
					return err
				}
				must(t, insert())
				cancel()
				for busy && insert() == nil { // until the socket is closed
				}
				// Another delivery of the event waits until the server has rolled back.
				await.Success(t, "the event's id is free", func() error {
					return handle(t.Context(), in, id, func(context.Context, pgx.Tx) error { return nil })
				})
				if insert() == nil {
					t.Error("a statement has succeeded after the rollback")
				}
				return nil
			})
			if !errors.Is(err, context.Canceled) {
				t.Errorf("got %v, want the error of the context", err)
			}
		}
		var effects int
		must(t, db.QueryRow(`SELECT count(*) FROM effects`).Scan(&effects))
		if effects != 0 {
			t.Errorf("cancelled handlers have left %d rows", effects)
		}
	})
}

func TestCancelledHandlerReturnsFromAStatementOnItsConnection(t *testing.T) {
	testlevel.Central(t)
	t.Parallel()
	eachDriver(t, func(t *testing.T, _ dialecttest.Database, in *inbox.Inbox) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		result := make(chan error, 1)
		go func() {
			result <- handle(ctx, in, "e1", func(ctx context.Context, _ pgx.Tx) (err error) {
				for cancel(); !errors.Is(err, sql.ErrConnDone); { // a context that has not ended reaches the driver
					_, err = consume.TransactionOf(ctx).Conn.ExecContext(t.Context(), `SELECT 1`)
				}
				return err
			})
		}()
		if await.Receive(t, "the handler returns", result) == nil {
			t.Error("a cancelled handler has succeeded")
		}
	})
}
