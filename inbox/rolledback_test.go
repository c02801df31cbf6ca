package inbox_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// MySQL rolls back the whole transaction after a deadlock, including the event's id. So the event
// must not be acknowledged.
func TestADeadlockThatTheHandlerIgnoresFailsTheEvent(t *testing.T) {
	t.Parallel()
	db := dialecttest.MySQL(t).Migrated(t, dialect.SetInbox)
	dialecttest.Deadlocks(t, db)
	in, err := inbox.New(db)
	if err != nil {
		t.Fatal(err)
	}
	deadlock := true
	h := in.Middleware(group)(func(msg *message.Message) ([]*message.Message, error) {
		if deadlock {
			if err := dialecttest.LoseDeadlock(t, db, inbox.Tx(msg.Context())); dialect.TroubleOf(err) != dialect.Deadlock {
				t.Errorf("got %v, want a deadlock", err)
			}
		}
		return nil, nil
	})
	if _, err := h(deliver(versioned("a", "k", 1))); !errors.Is(err, dbpool.ErrRolledBack) {
		t.Errorf("got %v, want ErrRolledBack", err)
	}
	wantStats(t, in, inbox.Stats{})
	deadlock = false
	if _, err := h(deliver(versioned("a", "k", 1))); err != nil {
		t.Error(err)
	}
	wantStats(t, in, inbox.Stats{Handled: 1})
}

func TestErrorThatTheHandlerIgnoresOnPostgresIsNamed(t *testing.T) {
	t.Parallel()
	in, err := inbox.New(dialecttest.Postgres(t).Migrated(t, dialect.SetInbox))
	if err != nil {
		t.Fatal(err)
	}
	for want, goesOn := range map[string]bool{"the handler has not returned its error": false, "did the handler ignore the error": true} {
		handle := func(ctx context.Context, _ []*message.Message) (err error) {
			if _, _ = inbox.Tx(ctx).ExecContext(ctx, `SELECT 1 / 0`); goesOn {
				_, err = inbox.Tx(ctx).ExecContext(ctx, `SELECT 1`)
			}
			return err
		}
		_, err := in.Middleware(group)(func(msg *message.Message) ([]*message.Message, error) {
			return nil, handle(msg.Context(), nil)
		})(deliver(versioned("a", "k", 1)))
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		err = in.Batch(t.Context(), group, []*message.Message{deliver(versioned("a", "k", 1)), deliver(versioned("b", "l", 1))}, handle)
		if !goesOn && !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v for a batch, want %q", err, want)
		}
	}
}

// BenchmarkHandleOnMySQL measures an event whose handler runs no statement.
func BenchmarkHandleOnMySQL(b *testing.B) {
	db := dialecttest.MySQL(b).Migrated(b, dialect.SetInbox)
	in, err := inbox.New(db)
	if err != nil {
		b.Fatal(err)
	}
	h := in.Middleware(group)(func(*message.Message) ([]*message.Message, error) { return nil, nil })
	for b.Loop() {
		if _, err := h(deliver(event.Envelope{ID: event.NewID(), Source: "shop"})); err != nil {
			b.Fatal(err)
		}
	}
}

// BenchmarkRoundTripOnMySQL measures the extra query with which the inbox detects a deadlock.
func BenchmarkRoundTripOnMySQL(b *testing.B) {
	db := dialecttest.MySQL(b).Open(b)
	tx, err := db.BeginTx(b.Context(), nil)
	if err != nil {
		b.Fatal(err)
	}
	defer func(tx *sql.Tx) { _ = tx.Rollback() }(tx)
	var open bool
	for b.Loop() {
		if err := tx.QueryRowContext(b.Context(), "SELECT @@in_transaction").Scan(&open); err != nil || !open {
			b.Fatal(open, err)
		}
	}
}
