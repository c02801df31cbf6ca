package outbox_test

import (
	"bytes"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/events/metadata"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
)

// currentKey encrypts with the key of this name, and knows all keys.
type currentKey string

func (k currentKey) Current(context.Context) (string, error) { return string(k), nil }
func (currentKey) Key(_ context.Context, name string) ([]byte, error) {
	return bytes.Repeat([]byte{name[0]}, 32), nil
}

func recordOn(t *testing.T, box *outbox.Outbox, topic *event.Topic, when time.Time, events ...event.Event) error {
	return box.InTx(t.Context(), func(tx *sql.Tx) error {
		if when.IsZero() {
			return box.Record(t.Context(), tx, topic, events...)
		}
		return box.RecordAt(t.Context(), tx, topic, when, events...)
	})
}

func wantIDUsed(t *testing.T, what string, err error) {
	t.Helper()
	if !errors.Is(err, outbox.ErrIDUsed) || !errors.Is(err, event.ErrInvalid) || !errors.Is(err, event.ErrPermanent) ||
		!strings.Contains(err.Error(), "event.DeriveID") {
		t.Errorf("%s: got %v, want ErrIDUsed with a remedy", what, err)
	}
}

func TestIDOfAnotherEventIsRefused(t *testing.T) {
	t.Parallel()
	eachDialect(t, func(t *testing.T, db *sql.DB) {
		box, past := newBox(t, db, newFake()), time.Now().Add(-time.Hour)
		a, b := causes.WithEncryption(currentKey("a")), causes.WithEncryption(currentKey("b"))
		for keys, on := range map[string][2]*event.Topic{"plain": {causes, causes}, "encrypted": {a, a}, "rotated": {a, b}, "turned on": {causes, a}} {
			for times, when := range map[string][2]time.Time{"now": {}, "overdue": {past, past}, "later": {inAnHour(), inAnHour()}, "both": {inAnHour(), past}} {
				first := note{Key: "a", ID: keys + ", " + times}
				check(t, recordOn(t, box, on[0], when[0], first, first))
				for _, other := range []event.Event{note{Key: "A", ID: first.ID}, note{Key: "a", ID: first.ID, N: 2}, remark{first}} {
					wantIDUsed(t, fmt.Sprintf("%#v in one call", other), recordOn(t, box, on[0], when[0], first, other))
					wantIDUsed(t, fmt.Sprintf("%#v", other), recordOn(t, box, on[1], when[1], note{Key: "new", ID: "new"}, other))
				}
				check(t, recordOn(t, box, on[1], when[1], first))
			}
		}
		if n := count(t, db, "1 = 1"); n != 8 {
			t.Errorf("%d pending rows, want the 8 first events", n)
		}
	})
}

func TestTransactionThatCannotQueryRefusesAnotherEvent(t *testing.T) {
	t.Parallel()
	eachDialect(t, func(t *testing.T, db *sql.DB) {
		box := newBox(t, db, newFake())
		write := func(n int) error {
			return box.InTx(t.Context(), func(tx *sql.Tx) error {
				return box.Record(t.Context(), struct{ outbox.Execer }{tx}, notes, note{ID: "1", N: n})
			})
		}
		check(t, write(1))
		check(t, write(1))
		wantIDUsed(t, "another payload", write(2))
	})
}

func TestPayloadThatCannotBeComparedIsACopy(t *testing.T) {
	t.Parallel()
	eachDialect(t, func(t *testing.T, db *sql.DB) {
		box := newBox(t, db, newFake())
		for id, change := range map[string]string{
			"erased":  `state = 4, error_class = '` + metadata.Erased + `'`,
			"version": `schema_version = '0'`,
			"codec":   `content_type = 'application/protobuf'`,
		} {
			record(t, box, note{Key: "a", ID: id})
			execute(t, db, `UPDATE seambus_outbox SET `+change+` WHERE event_id = '`+id+`'`)
			record(t, box, note{Key: "a", ID: id, N: 2})
			wantIDUsed(t, id+", another key", recordOn(t, box, notes, time.Time{}, note{Key: "b", ID: id}))
		}
	})
}

func TestOnlyAHandlerThatRunsAgainMayChangeItsEvent(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetOutbox, dialect.SetInbox)
		box := newBox(t, db, newFake())
		run := func(cause string, events ...note) error {
			return tryHandler(t, db, &event.Envelope{ID: cause, Source: "shop", Type: "t"}, func(ctx context.Context) (err error) {
				for _, e := range events {
					err = errors.Join(err, box.Record(ctx, inbox.Tx(ctx), notes, e))
				}
				return err
			})
		}
		const cause = `<"é">1` // JSON escapes it
		first, changed := note{Key: "a", ID: "x"}, note{Key: "a", ID: "x", N: 2}
		check(t, run(cause, first))
		check(t, run(cause, changed, changed))
		check(t, run("2", first))
		wantIDUsed(t, "another key, as from a second group", run(cause, note{Key: "b", ID: "x"}))
		wantIDUsed(t, "another cause", run(`<"é">`, changed))
		wantIDUsed(t, "two events of one run", run("3", note{ID: "y"}, note{ID: "y", N: 2}))
	})
}

func TestUsedIDInAHandlerFailsOnlyItsEvent(t *testing.T) {
	t.Parallel()
	try := func(k *bustest.Kit) {
		follow := func(group string) func(context.Context, note) error {
			return func(ctx context.Context, n note) error {
				return k.Outbox().Record(ctx, inbox.Tx(ctx), notes, note{ID: group + n.Key, N: n.N})
			}
		}
		bus.Handle(k.Bus(), causes, "single", follow("single"), bus.Ignore[remark]())
		bus.HandleBatch(k.Bus(), causes, "batch", bus.Each(follow("batch")), bus.Ignore[remark]())
		bus.Handle(k.Bus(), notes, "last", func(context.Context, note) error { return nil })
		k.Start()
		k.Record(causes, note{Key: "a", N: 1}, note{Key: "b"}, note{Key: "a", N: 2}, note{Key: "c"})
		k.Settle()
		k.DeadLettered().Want(2)
		k.Handled().Group("last").Want(6)
	}
	synctest.Test(t, func(t *testing.T) { try(bustest.New(t)) })
	t.Run("mysql", func(t *testing.T) { // the commit fails, and not Record
		try(bustest.New(t, bustest.WithDatabase("mysql", dialecttest.MySQL(t).DSN)))
	})
}
