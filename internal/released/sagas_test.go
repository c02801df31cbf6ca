package released_test

import (
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/internal/await"
	"github.com/seambus/seambus/internal/store/sagastore"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/testdata/released/write/notes"
)

// The database is that of testdata/released/write/sagas.go.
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
