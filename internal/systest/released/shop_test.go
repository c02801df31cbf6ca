package released_test

import (
	"context"
	"database/sql"
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/outbox"
)

// The database is that of write/shop.go. It has scheduled events, a log with
// unread events, an unfinished backfill, a pause and a note.
func TestReleasedShopContinuesWhereItStopped(t *testing.T) {
	t.Parallel()
	eachDatabase(t, "shop", continueShop)
}

func continueShop(t *testing.T, db *sql.DB) {
	t.Helper()
	s := newScene(t, db)
	var blocked int // 1 if the release's dead letter blocks its key, which is the default in later releases
	check(t, db.QueryRowContext(t.Context(), `SELECT count(*) FROM seambus_held WHERE grp = 'mail' AND partition_key = 'dead'`).Scan(&blocked))
	s.makeDue(t, "due")
	s.cancelScheduled(t)
	s.run(t, "ledger", bus.WithOutbox(s.box))
	s.run(t, "mail", bus.WithInbox(s.in))
	s.run(t, "search", bus.WithInbox(s.in))
	s.record(t, orders, step{Key: "a", N: 4}, step{Key: "dead", N: 2})

	// Group ledger has no inbox: only its positions prevent that it gets old events again.
	unread := map[string][]int{"a": {3, 4}, "b": {2}, "dead": {2}, "due": {1, 2}}
	want := arrived{"ledger": unread}
	s.await(t, want)

	s.finishBackfill(t)
	want["search"] = map[string][]int{"past": {3, 4, 5}, "a": {1, 2, 3, 4}, "b": {1, 2}, "dead": {1, 2}, "due": {1, 2}}
	s.await(t, want)

	s.resume(t)
	want["mail"] = maps.Clone(unread)
	if blocked == 1 {
		delete(want["mail"], "dead")
	}
	s.await(t, want)

	s.readNote(t, 2-blocked)
	s.readRest(t)
}

func (s *scene) cancelScheduled(t *testing.T) {
	t.Helper()
	check(t, s.box.InTx(t.Context(), func(tx *sql.Tx) error {
		if n, err := s.box.Cancel(t.Context(), tx, orders, "cancelled-1"); err != nil || n != 1 {
			t.Errorf("Cancel: %d, %v, want 1", n, err)
		}
		if n, err := s.box.CancelKey(t.Context(), tx, orders, "cancelled"); err != nil || n != 2 {
			t.Errorf("CancelKey: %d, %v, want 2", n, err)
		}
		return nil
	}))
}

// run runs a group until the test ends.
func (s *scene) run(t *testing.T, group string, opt bus.Option) {
	t.Helper()
	b, err := bus.New(s.log, opt)
	check(t, err)
	bus.Handle(b, orders, group, func(_ context.Context, e step) error {
		s.note(group, e.Key, e.N)
		if group == "mail" && e.Key == "dead" {
			return bus.Permanent(fmt.Errorf("no address in step %d", e.N))
		}
		return nil
	})
	start(t, b)
}

func (s *scene) finishBackfill(t *testing.T) {
	t.Helper()
	status, err := s.in.Backfill(t.Context(), inbox.Backfill{Group: "search", Topic: "orders", History: s.op.History("orders", time.Time{})})
	check(t, err)
	if status.Events != 4 {
		t.Errorf("the backfill has read %d events, want the 2 of the release and 2 more", status.Events)
	}
}

func (s *scene) resume(t *testing.T) {
	t.Helper()
	pauses, err := s.in.Pauses(t.Context())
	if err != nil || len(pauses) != 1 || pauses[0].By != "bob" || pauses[0].Why != "the mail server moves" || pauses[0].At.IsZero() {
		t.Fatalf("pauses: %+v, %v", pauses, err)
	}
	_, err = s.in.Resume(t.Context(), pauses[0])
	check(t, err)
}

// readNote checks that a new dead letter gets the same cause as the old one, and so its note.
func (s *scene) readNote(t *testing.T, deadLetters int) {
	t.Helper()
	await.Success(t, "the dead letters have the cause with the note", func() error {
		causes, err := s.in.Causes(t.Context(), "", time.Time{}, 10)
		if err != nil {
			return err
		}
		if len(causes) != 1 || causes[0].Count != deadLetters || causes[0].Note.Text != "I am on it" || causes[0].Note.Link != "https://tickets.example/7" {
			return fmt.Errorf("causes: %+v", causes)
		}
		return nil
	})
}

// readRest checks the rows that the running groups must not change.
func (s *scene) readRest(t *testing.T) {
	t.Helper()
	rows, err := s.op.Rows(t.Context(), outbox.Filter{State: outbox.StateScheduled})
	if err != nil || len(rows) != 1 || rows[0].ID != "later-1" || !rows[0].NotBefore.Equal(time.Date(2999, 1, 2, 3, 4, 5, 0, time.UTC)) {
		t.Errorf("scheduled events: %+v, %v", rows, err)
	}
	if rows, err = s.op.Rows(t.Context(), outbox.Filter{ID: "past-1"}); err != nil || len(rows) != 2 {
		t.Errorf("one id on two topics: %+v, %v", rows, err)
	}
	crashed := middleware.Key{Group: "mail", Topic: "orders", Source: "orders", ID: "crash-1"}
	if n, err := s.in.Attempts().Begin(t.Context(), crashed); err != nil || n != 2 {
		t.Errorf("attempt %d, %v, want 2", n, err)
	}
}
