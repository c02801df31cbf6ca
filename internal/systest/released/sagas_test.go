package released_test

import (
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/internal/store/sagastore"
	"github.com/seambus/seambus/internal/systest/released/write/notes"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/outbox"
)

// The database is that of write/sagas.go.
func TestReleasedSagaInstancesFinish(t *testing.T) {
	t.Parallel()
	eachDatabase(t, "sagas", func(t *testing.T, db *sql.DB) {
		s := newScene(t, db)
		if _, _, err := notes.Checkout.Read(t.Context(), db, "early"); !errors.Is(err, sql.ErrNoRows) {
			t.Errorf("the instance with only an early event has started: %v", err)
		}
		s.makeDue(t, "due")
		s.record(t, notes.Carts, notes.Note{Key: "early", N: 1})
		s.record(t, notes.Payments,
			notes.Note{Key: "open", N: 2, Text: notes.Secret}, notes.Note{Key: "done", N: 4, Text: notes.Secret})
		b, err := bus.New(s.log, bus.WithInbox(s.in), bus.WithOutbox(s.box))
		check(t, err)
		check(t, notes.Checkout.Register(b, s.box))
		start(t, b)

		for id, want := range map[string]string{
			"open":    "start payment",
			"early":   "start payment",
			"due":     "start deadline",
			"overdue": "start deadline",
			"done":    "start payment refund",
		} {
			await.Success(t, "instance "+id+" has finished after "+want, func() error {
				order, finished, err := notes.Checkout.Read(t.Context(), db, id)
				if err == nil && (!finished || strings.Join(order.Steps, " ") != want) {
					err = fmt.Errorf("steps %q, finished %t", order.Steps, finished)
				}
				return err
			})
		}
		if rows, err := s.op.Rows(t.Context(), outbox.Filter{State: outbox.StateScheduled}); err != nil || len(rows) > 0 {
			t.Errorf("deadlines of finished instances are still scheduled: %+v, %v", rows, err)
		}
		store, err := sagastore.For(db)
		check(t, err)
		done, err := store.ByID(t.Context(), "done")
		if err != nil || len(done) != 1 || len(done[0].Skipped) != 1 || done[0].Skipped[0].EventID != "done-3" {
			t.Errorf("the instance has lost its note of the late event done-3: %+v, %v", done, err)
		}
		s.wantNoSecret(t)
	})
}

// The database is that of fillReminders in write/sagas.go. The instances of a release go on and use no id
// again. After a restore of a backup from the end of the rollout, their steps give the same ids.
func TestReleasedSagaInstancesDeriveTheSameIDs(t *testing.T) {
	t.Parallel()
	eachDatabase(t, "reminders", func(t *testing.T, db *sql.DB) {
		s := newScene(t, db)
		readReminders(t, db)
		b, err := bus.New(s.log, bus.WithInbox(s.in))
		check(t, err)
		check(t, notes.Reminder.Register(b, s.box))
		start(t, b)
		execute(t, db, `CREATE TABLE backup AS SELECT * FROM seambus_sagas`)

		var first map[string]map[string]bool
		for range 2 {
			check(t, b.Publish(t.Context(), notes.Carts, notes.Note{Key: "early", N: 1}))
			check(t, b.Publish(t.Context(), notes.Plain, notes.Note{Key: "twice", N: 3}, notes.Note{Key: "once", N: 2}))
			ids := make(map[string]map[string]bool)
			for id, steps := range map[string]int{"once": 2, "twice": 3, "early": 2} {
				await.Success(t, "instance "+id+" has run its next step", func() error {
					order, _, err := notes.Reminder.Read(t.Context(), db, id)
					if err == nil && len(order.Steps) != steps {
						err = fmt.Errorf("steps %q", order.Steps)
					}
					return err
				})
				if ids[id] = s.idsOfMails(t, id); len(ids[id]) != 2*steps {
					t.Errorf("the mails of %s have the ids %v, want %d on each topic", id, ids[id], steps)
				}
			}
			if first != nil && !maps.EqualFunc(first, ids, maps.Equal) {
				t.Errorf("after a restore the mails have the ids %v, want %v", ids, first)
			}
			first = ids

			execute(t, db, `DELETE FROM seambus_sagas`)
			execute(t, db, `INSERT INTO seambus_sagas SELECT * FROM backup`)
			execute(t, db, `DELETE FROM seambus_inbox WHERE event_id IN ('early-1', 'twice-3', 'once-2')`)
		}
	})
}

// readReminders reads what has an effect only after a long time.
func readReminders(t *testing.T, db *sql.DB) {
	t.Helper()
	store, err := sagastore.For(db)
	check(t, err)
	early, err := store.ByID(t.Context(), "early")
	if err != nil || len(early) != 1 || early[0].Expiry != notes.Forever {
		t.Errorf("the instance that has not started has lost its expiry: %+v, %v", early, err)
	}
	once, err := store.ByID(t.Context(), "once")
	if err != nil || len(once) != 1 || once[0].Deadlines["give-up"].Cause != "once-1" {
		t.Errorf("the deadline has lost its cause: %+v, %v", once, err)
	}
}

func (s *scene) idsOfMails(t *testing.T, key string) map[string]bool {
	t.Helper()
	rows, err := s.op.Rows(t.Context(), outbox.Filter{Type: "mail", Key: key})
	check(t, err)
	ids := make(map[string]bool)
	for _, row := range rows {
		ids[row.ID] = true
	}
	return ids
}
