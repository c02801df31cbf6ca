package inbox_test

import (
	"context"
	"database/sql"
	"errors"
	"io"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

func bundleWithEffects(t *testing.T, d dialecttest.Database) *bundle {
	t.Helper()
	db := d.Migrated(t, dialect.SetInbox)
	mustExec(t, db, `CREATE TABLE IF NOT EXISTS effects (id VARCHAR(255) NOT NULL)`)
	in, err := inbox.New(db)
	if err != nil {
		t.Fatal(err)
	}
	return &bundle{db: db, in: in}
}

// handleWithin handles one event, or several as a batch, as a bus with this timeout does.
func (b *bundle) handleWithin(t *testing.T, timeout time.Duration, h message.HandlerFunc, events ...event.Envelope) error {
	var msgs []*message.Message
	for _, e := range events {
		msg := deliver(e)
		consume.Of(msg).Timeout = timeout
		msgs = append(msgs, msg)
	}
	if len(msgs) == 1 {
		return b.handle(msgs[0], h)
	}
	return b.in.Batch(t.Context(), group, msgs, func(ctx context.Context, fresh []*message.Message) error {
		fresh[0].SetContext(ctx)
		_, err := h(fresh[0])
		return err
	})
}

// eachKindOfClaim returns new events for each statement that claims.
func eachKindOfClaim() [][]event.Envelope {
	id := event.NewID
	return [][]event.Envelope{{keyed(id(), "")}, {keyed(id(), "a")}, {versioned(id(), "b", 1)}, {keyed(id(), "c"), keyed(id(), "d")}}
}

func TestBadConnectionsAndFrozenTransactions(t *testing.T) {
	t.Parallel()
	eachServerClaim(t, func(t *testing.T, d dialecttest.Database) {
		t.Run("the idle limit follows the timeout, and does not stay", func(t *testing.T) {
			b := bundleWithEffects(t, d)
			b.db.SetMaxOpenConns(1)
			before := d.IdleLimit(t, b.db)
			wantLimit := func(q dialect.Querier, want int) {
				t.Helper()
				if got := d.IdleLimit(t, q); got != want {
					t.Errorf("the limit is %d s, want %d s", got, want)
				}
			}
			for timeout, want := range map[time.Duration]int{0: before, time.Minute: 70, 1000 * time.Hour: before} {
				for _, events := range eachKindOfClaim() {
					for _, result := range []error{io.EOF, nil, nil} { // the last one is a duplicate
						if err := b.handleWithin(t, timeout, func(msg *message.Message) ([]*message.Message, error) {
							wantLimit(inbox.Tx(msg.Context()), want)
							return nil, result
						}, events...); !errors.Is(err, result) {
							t.Fatal(err)
						}
						wantLimit(b.db, before)
					}
				}
			}
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			if err := b.in.Transact(ctx, func(tx *sql.Tx) error { wantLimit(tx, 10); cancel(); return nil }); !errors.Is(err, context.Canceled) {
				t.Error(err)
			}
			wantLimit(b.db, before)
		})
		t.Run("read-only connections cost one delivery", func(t *testing.T) {
			b := bundleWithEffects(t, d)
			for _, events := range eachKindOfClaim()[2:] {
				dialecttest.OnConnections(t, b.db, 4, d.ReadOnly())
				if err := b.handleWithin(t, time.Minute, b.effect(t), events...); err == nil {
					t.Fatal("the connection was not read-only")
				}
				noError(t, b.handleWithin(t, time.Minute, b.effect(t), events...))
			}
		})
		t.Run("a silent claim costs no attempt", func(t *testing.T) {
			through, proxy := dialecttest.Behind(t, d)
			b, e := bundleWithEffects(t, through), keyed(event.NewID(), "a")
			proxy.SilenceOn(e.ID)
			b.in.SetPatience(100 * time.Millisecond)
			if err := b.handle(deliver(e), b.effect(t)); !errors.Is(err, dialect.ErrNoAnswer) || !consume.IsUncounted(err) {
				t.Error(err)
			}
		})
		t.Run("another process handles the event of a frozen one", func(t *testing.T) {
			frozen, other, e := bundleWithEffects(t, d), bundleWithEffects(t, d), keyed(event.NewID(), "a")
			mustExec(t, other.db, `DELETE FROM effects`)
			frozen.in.SetPatience(1400 * time.Millisecond)                  // the limit is one second
			await.That(t, "the other process has handled it", func() bool { // a busy machine may miss the limit earlier
				if frozen.handleWithin(t, time.Millisecond, func(msg *message.Message) ([]*message.Message, error) {
					_, err := frozen.effect(t)(msg)
					noError(t, other.handle(deliver(e), other.effect(t)))
					return nil, err
				}, e) == nil {
					t.Fatal("the frozen process has committed")
				}
				return other.effects(t) == 1
			})
		})
	})
}

// For the server, a transaction is idle while the client encodes and sends a statement.
func TestIdleLimitGrowsWithTheSizeOfADeadLetter(t *testing.T) {
	t.Parallel()
	d := dialecttest.Postgres(t)
	b := bundleWithEffects(t, d)
	mustExec(t, b.db, `ALTER TABLE seambus_parked ADD idle_limit text DEFAULT current_setting('idle_in_transaction_session_timeout')`)
	for want, bytes := range map[string]int{"10s": 500, "14s": 2 << 20} {
		letter := &event.DeadLetter{Group: group, Topic: "orders", ID: want, Message: message.NewMessage(want, make([]byte, bytes))}
		must(t, b.in.Put(t.Context(), letter))
		if got := one[string](t, b.db, `SELECT idle_limit FROM seambus_parked WHERE event_id = '`+want+`'`); got != want {
			t.Errorf("the limit for %d bytes is %s, want %s", bytes, got, want)
		}
	}
}
