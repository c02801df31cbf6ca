package outbox_test

import (
	"context"
	"database/sql"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/inbox/pgxinbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/outbox/pgxoutbox"
)

// remark is another type than note.
type remark struct{ note }

func (remark) EventType() string { return "remark.made" }

var causes = event.NewTopic("causes", note{}, remark{})

func TestDerivedIDDependsOnEachArgument(t *testing.T) {
	t.Parallel()
	id := event.DeriveID("request-1", "booked", "7")
	if want := "e2e12a6a-0cf2-8c25-9ca0-c213cdca3df2"; id != want {
		t.Errorf("got %s, want %s in every release", id, want)
	}
	for _, other := range []string{event.DeriveID("request-1", "booked7"), event.DeriveID("request-1", "booked", "7", ""), event.DeriveID(strings.Repeat("x", 999))} {
		if other == id || len(other) != len(id) {
			t.Errorf("other arguments give %s", other)
		}
	}
	if got := event.DeriveID("", "booked"); got != "" {
		t.Errorf("all requests without an id share %s", got)
	}
}

// followers runs groups that record follow-up events, and the group "last", which handles those.
func followers(t *testing.T, fn func(t *testing.T, k *bustest.Kit)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		k := bustest.New(t)
		follow := func(ctx context.Context, _ note) error {
			same := note{Key: "k", Pad: event.NewID()} // other content at each call
			return errors.Join(k.Outbox().Record(ctx, inbox.Tx(ctx), notes, same, same),
				k.Outbox().RecordAt(ctx, inbox.Tx(ctx), notes, time.Now().Add(time.Second), same))
		}
		bus.Handle(k.Bus(), causes, "single", follow, bus.Ignore[remark]())
		bus.HandleBatch(k.Bus(), causes, "batch", bus.Each(follow), bus.Ignore[remark]())
		bus.Handle(k.Bus(), notes, "last", func(context.Context, note) error { return nil })
		k.Start()
		k.FailAttempt(1, nil)
		k.Record(causes, note{Key: "a"}, note{Key: "b"})
		wantLast(k, 12) // two groups, two causes, three equal events
		fn(t, k)
	})
}

func wantLast(k *bustest.Kit, n int) {
	await.Virtual(10 * time.Second)
	k.Settle()
	k.DeadLettered().Want(0)
	k.Handled().Group("last").Want(n)
}

func operatorOf(t *testing.T, k *bustest.Kit) *outbox.Operator {
	op, err := k.Outbox().Operator()
	check(t, err)
	return op
}

func TestFollowUpEventsAreCopiesAfterARestore(t *testing.T) {
	followers(t, func(t *testing.T, k *bustest.Kit) {
		execute(t, k.DB(), "DELETE FROM seambus_inbox WHERE topic = 'causes'", "DELETE FROM seambus_outbox WHERE topic = 'notes'")
		for _, group := range []string{"single", "batch"} {
			check(t, k.Inbox().Repair(t.Context(), group, "causes", operatorOf(t, k).History("causes", time.Time{}), "ada", "restore"))
		}
		wantLast(k, 12)
		k.Recorded().Topic("notes").Want(12)
	})
}

func TestFollowUpEventsAreRepeatedWithTheirCause(t *testing.T) {
	followers(t, func(t *testing.T, k *bustest.Kit) {
		op := operatorOf(t, k)
		for _, want := range []int{18, 24} {
			_, err := k.Inbox().HandleAgain(t.Context(), "single", "causes", op.History("causes", time.Time{}), "ada", "bug")
			check(t, err)
			wantLast(k, want)
		}
		_, err := k.Inbox().Forget(t.Context(), inbox.ForgetRequest{Group: "single", Key: "a", By: "ada", Why: "bug"})
		check(t, err)
		_, err = op.Replay(t.Context(), outbox.Order{Filter: outbox.Filter{Topic: "causes"}, By: "ada", Why: "bug"})
		check(t, err)
		wantLast(k, 27)
	})
}

func TestChainWithIdempotencyKeysAsIDsHasAnyLength(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		k := bustest.New(t)
		bus.Handle(k.Bus(), notes, strings.Repeat("g", 30), func(ctx context.Context, n note) error {
			if n.N == 12 {
				return nil
			}
			return k.Outbox().Record(ctx, inbox.Tx(ctx), notes, note{N: n.N + 1, ID: bus.IdempotencyKey(ctx)})
		})
		k.Start()
		k.Record(notes, note{N: 1})
		k.Settle()
		k.Handled().Want(12)
	})
}

// handleIn calls a handler for one event in the inbox of db. The inbox then forgets the event.
func handleIn(t *testing.T, db *sql.DB, cause *event.Envelope, handler func(context.Context) error) {
	t.Helper()
	check(t, tryHandler(t, db, cause, handler))
}

// tryHandler is handleIn, and returns the error of the handler or its commit.
func tryHandler(t *testing.T, db *sql.DB, cause *event.Envelope, handler func(context.Context) error) error {
	t.Helper()
	in, err := inbox.New(db)
	check(t, err)
	msg := cause.Message()
	event.Attach(msg, nil)
	_, err = in.MiddlewareAs("causes", "g")(func(msg *message.Message) ([]*message.Message, error) { return nil, handler(msg.Context()) })(msg)
	execute(t, db, "DELETE FROM seambus_inbox")
	return err
}

func TestOnlyTheSameEventInTheInboxTransactionIsACopy(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetOutbox, dialect.SetInbox)
		box, cause := newBox(t, db, newFake()), &event.Envelope{ID: "1", Source: "shop", Type: "t"}
		want := 0
		adds := func(what string, rows int, handler func(context.Context) error) {
			t.Helper()
			handleIn(t, db, cause, handler)
			if want += rows; count(t, db, "1 = 1") != want {
				t.Fatalf("after %s the outbox has %d rows, want %d", what, count(t, db, "1 = 1"), want)
			}
		}
		records := func(events ...event.Event) func(context.Context) error {
			return func(ctx context.Context) error { return box.Record(ctx, inbox.Tx(ctx), notes, events...) }
		}
		one, two := note{Key: "a", N: 1}, note{Key: "b", N: 2}
		adds("the first call", 2, records(one, two))
		adds("another order", 0, records(two, one))
		adds("other content", 0, records(one, note{Key: "b", N: 3}))
		adds("another key", 1, records(one, note{Key: "c", N: 2}))
		adds("one more event of a key", 1, records(one, one))
		adds("another topic", 1, func(ctx context.Context) error { return box.Record(ctx, inbox.Tx(ctx), causes, one) })
		adds("another type", 1, func(ctx context.Context) error { return box.Record(ctx, inbox.Tx(ctx), causes, remark{one}) })
		adds("a scheduled copy", 0, func(ctx context.Context) error { return box.RecordAt(ctx, inbox.Tx(ctx), notes, inAnHour(), one) })
		if d.Name == dialect.Postgres {
			adds("a call with pgx", 0, func(ctx context.Context) error {
				tx, err := pgxinbox.Tx(ctx)
				return errors.Join(err, box.Record(ctx, pgxoutbox.Tx(tx), notes, note{Key: "a", N: 4}))
			})
		}
		cause.Data = []byte("other")
		adds("another cause with the same id", 1, records(one))

		// In a chain of handlers, the cause is a follow-up event whose content has changed.
		cause.ID = event.DeriveID("follow-up")
		adds("a cause with a derived id", 1, records(one))
		cause.Data = []byte("changed")
		adds("a copy of that cause with other content", 0, records(one))
	})
}

func TestFollowUpEventThatTheOutboxSkipsIsLogged(t *testing.T) {
	t.Parallel()
	var log await.Buffer
	db := dialecttest.SQLite(t).Migrated(t, dialect.SetOutbox, dialect.SetInbox)
	box := newBox(t, db, newFake(), outbox.WithLogger(slog.New(slog.NewTextHandler(&log, nil))))
	for want := range 2 {
		handleIn(t, db, &event.Envelope{ID: "41", Source: "shop", Type: "t"}, func(ctx context.Context) error {
			return box.Record(ctx, inbox.Tx(ctx), notes, note{N: want})
		})
		if got := strings.Count(log.String(), "skipped=1 cause_id=41"); got != want {
			t.Errorf("%d warnings, want %d:\n%s", got, want, &log)
		}
	}
}

// These rights were enough in v0.4.0.
func TestHandlerThatMayOnlyInsertRecordsFollowUpEvents(t *testing.T) {
	t.Parallel()
	for _, rights := range []string{"INSERT", "SELECT, INSERT"} {
		t.Run(rights, func(t *testing.T) {
			t.Parallel()
			dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
				owner := d.Migrated(t, dialect.SetOutbox, dialect.SetInbox)
				grants := []string{rights + " ON seambus_outbox", "UPDATE ON seambus_migrations"}
				for _, table := range []string{"inbox", "versions", "attempts", "parked", "held", "pauses", "retentions"} {
					grants = append(grants, "SELECT, INSERT, UPDATE, DELETE ON seambus_"+table)
				}
				user := userWith(t, d, owner, grants...)
				box := newBox(t, user, newFake())
				handleIn(t, user, &event.Envelope{ID: "1", Source: "shop", Type: "t"}, func(ctx context.Context) error {
					return box.Record(ctx, inbox.Tx(ctx), notes, note{N: 1})
				})
				if n := count(t, owner, "1 = 1"); n != 1 {
					t.Errorf("%d rows, want 1", n)
				}
			})
		})
	}
}
