package outbox_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/crash"
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/outbox"
)

func recordAt(tb testing.TB, box *outbox.Outbox, when time.Time, n note) {
	tb.Helper()
	ctx := tb.Context()
	check(tb, box.InTx(ctx, func(tx *sql.Tx) error { return box.RecordAt(ctx, tx, notes, when, n) }))
}

func inAnHour() time.Time { return time.Now().Add(time.Hour) }

// makeDue makes all scheduled events due a day earlier.
func makeDue(t *testing.T, db *sql.DB) {
	t.Helper()
	execute(t, db, "UPDATE seambus_outbox_scheduled SET due_at = due_at - 86400000000")
}

func scheduledRows(t *testing.T, db *sql.DB) (n int) {
	t.Helper()
	check(t, db.QueryRow("SELECT count(*) FROM seambus_outbox_scheduled WHERE seq > 0").Scan(&n))
	return n
}

// A scheduled event is published when it is due, after events that were recorded before. Until then
// it does not hold back other events.
func TestScheduledEventGoesOutWhenItIsDue(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db, f := openDB(t), newFake()
		box := newBox(t, db, f)
		start(t, t.Context(), box)
		due := time.Now().Add(24 * time.Hour)
		recordAt(t, box, due, note{Key: "a", ID: "reminder"})
		recordAt(t, box, due.Add(-time.Hour), note{Key: "a", ID: "earlier"})
		record(t, box, note{Key: "a", ID: "now"})
		await.Virtual(23*time.Hour - time.Second)
		if got := strings.Join(f.ids(), " "); got != "now" {
			t.Fatalf("sent %q before anything is due", got)
		}
		await.Virtual(time.Hour)
		record(t, box, note{Key: "a", ID: "before"})
		await.Virtual(time.Second + 10*time.Millisecond)
		if got := strings.Join(f.ids(), " "); got != "now earlier before reminder" {
			t.Errorf("sent %q", got)
		}
	})
}

func TestScheduledEventsOnEveryDatabase(t *testing.T) {
	t.Parallel()
	eachDialect(t, func(t *testing.T, db *sql.DB) {
		f := newFake()
		box := newBox(t, db, f)
		ctx, far := t.Context(), time.Now().Add(time.Hour).UTC().Truncate(time.Microsecond)
		for i := range 3 {
			recordAt(t, box, far, note{Key: "paid", ID: fmt.Sprint("paid-", i)})
			recordAt(t, box, far, note{Key: "open", ID: fmt.Sprint("open-", i)})
		}
		recordAt(t, box, far, note{Key: "open", ID: "open-0"}) // a duplicate
		no := errors.New("no")
		err := box.InTx(ctx, func(tx *sql.Tx) error {
			n, err := box.CancelKey(ctx, tx, notes, "open")
			check(t, err)
			if n != 3 {
				t.Errorf("%d cancelled, want 3", n)
			}
			return no // the error rolls the cancellation back
		})
		if !errors.Is(err, no) {
			t.Fatal(err)
		}
		check(t, box.InTx(ctx, func(tx *sql.Tx) error {
			keys, err := box.CancelKey(ctx, tx, notes, "paid")
			check(t, err)
			ids, err := box.Cancel(ctx, tx, notes, "open-1", "unknown")
			if keys != 3 || ids != 1 {
				t.Errorf("cancelled %d by key and %d by id, want 3 and 1", keys, ids)
			}
			return err
		}))
		op, err := box.Operator()
		check(t, err)
		rows, err := op.Rows(ctx, outbox.Filter{State: outbox.StateScheduled, Payload: true})
		check(t, err)
		if len(rows) != 2 || rows[0].ID != "open-0" || rows[1].ID != "open-2" || !rows[0].NotBefore.Equal(far) || rows[0].State != outbox.StateScheduled {
			t.Errorf("scheduled are %+v", rows)
		}
		if s, err := op.Status(ctx); err != nil || s != (outbox.Status{}) {
			t.Errorf("status %+v, %v; want nothing that waits to be published", s, err)
		}
		_, err = db.Exec("UPDATE seambus_outbox_scheduled SET due_at = 1000 - seq WHERE seq > 0") // due long ago, in the reverse order
		check(t, err)
		if s, err := op.Status(ctx); err != nil || s.Pending != 2 || s.Oldest == 0 {
			t.Errorf("status %+v, %v; want two that are due", s, err)
		}
		start(t, ctx, box)
		f.await(t, 2)
		if got := strings.Join(f.ids(), " "); got != "open-2 open-0" {
			t.Errorf("sent %q", got)
		}
		await.That(t, "both are marked", func() bool { return count(t, db, "state = 3") == 2 })
	})
}

func TestScheduledEventGetsAnotherTime(t *testing.T) {
	t.Parallel()
	eachDialect(t, func(t *testing.T, db *sql.DB) {
		box, ctx := newBox(t, db, newFake()), t.Context()
		first := time.Now().Add(time.Hour).UTC().Truncate(time.Microsecond)
		second := first.Add(time.Hour)
		op, err := box.Operator()
		check(t, err)
		due := func() time.Time {
			rows, err := op.Rows(ctx, outbox.Filter{State: outbox.StateScheduled})
			check(t, err)
			if len(rows) != 1 {
				t.Fatalf("%d rows are scheduled, want 1", len(rows))
			}
			return rows[0].NotBefore
		}
		recordAt(t, box, first, note{Key: "a", ID: "a"})
		recordAt(t, box, second, note{Key: "a", ID: "a"})
		if at := due(); !at.Equal(first) {
			t.Errorf("due at %v, want the first time %v", at, first)
		}
		check(t, box.InTx(ctx, func(tx *sql.Tx) error {
			if _, err := box.Cancel(ctx, tx, notes, "a"); err != nil {
				return err
			}
			return box.RecordAt(ctx, tx, notes, second, note{Key: "a", ID: "a"})
		}))
		if at := due(); !at.Equal(second) {
			t.Errorf("due at %v, want the new time %v", at, second)
		}
	})
}

// While a transaction cancels an event, later events of its key wait, because the transaction may
// roll back.
func TestCancelThatRollsBackKeepsTheOrder(t *testing.T) {
	t.Parallel()
	eachServer(t, func(t *testing.T, db *sql.DB) {
		f := newFake()
		box, ctx, due := newBox(t, db, f), t.Context(), inAnHour()
		recordAt(t, box, due, note{Key: "a", ID: "a-1"})
		recordAt(t, box, due.Add(time.Millisecond), note{Key: "a", ID: "a-2"})
		recordAt(t, box, due.Add(2*time.Millisecond), note{Key: "b", ID: "b-1"})
		makeDue(t, db)
		tx := begin(t, db)
		n, err := box.Cancel(ctx, tx, notes, "a-1")
		if check(t, err); n != 1 {
			t.Fatalf("%d cancelled, want 1", n)
		}
		start(t, ctx, box)
		f.await(t, 1)
		check(t, tx.Rollback())
		f.await(t, 3)
		if got := strings.Join(f.ids(), " "); got != "b-1 a-1 a-2" {
			t.Errorf("sent %q, want b-1 and then the events of a in their order", got)
		}
	})
}

func TestDroppedScheduledEventIsLogged(t *testing.T) {
	t.Parallel()
	eachDialect(t, func(t *testing.T, db *sql.DB) {
		f, log := newFake(), new(journal)
		box := newBox(t, db, f, logged(log))
		recordAt(t, box, inAnHour(), note{Key: "a", ID: "reminder"})
		record(t, box, note{Key: "a", ID: "reminder"})
		makeDue(t, db)
		start(t, t.Context(), box)
		await.That(t, "the log names the event", func() bool { return log.has("scheduled events dropped", "event_ids=[reminder]") })
		audit, err := newOperator(t, db).Audit(t.Context(), 0, 10)
		if err != nil || len(audit) != 1 || audit[0].Action != "drop" || audit[0].ID != "reminder" {
			t.Errorf("the audit has %+v, %v; want the dropped event", audit, err)
		}
		f.await(t, 1)
		if got := f.ids(); len(got) != 1 {
			t.Errorf("sent %q, want the event once", got)
		}
	})
}

type deadline struct{ note }

func (deadline) AggregateVersion() uint64 { return 7 }

func TestScheduledEventsHaveNoVersion(t *testing.T) {
	t.Parallel()
	eachDialect(t, func(t *testing.T, db *sql.DB) {
		f := newFake()
		box, ctx, topic := newBox(t, db, f), t.Context(), event.NewTopic("deadlines", deadline{})
		check(t, box.InTx(ctx, func(tx *sql.Tx) error {
			return errors.Join(box.Record(ctx, tx, topic, deadline{note{Key: "a", ID: "plain"}}),
				box.RecordAt(ctx, tx, topic, time.Time{}, deadline{note{Key: "a", ID: "past"}}),
				box.RecordAt(ctx, tx, topic, inAnHour(), deadline{note{Key: "a", ID: "future"}}, deadline{note{Key: "a", ID: "v0.2.0"}}))
		}))
		execute(t, db, "UPDATE seambus_outbox_scheduled SET aggregate_version = '7' WHERE event_id = 'v0.2.0'")
		makeDue(t, db)
		start(t, ctx, box)
		f.await(t, 4)
		for _, s := range f.all() {
			if version := s.md[header.AggregateVersion] + s.md[header.Sequence]; (version != "") != (s.id == "plain") {
				t.Errorf("%s has the version %q", s.id, version)
			}
		}
	})
}

func TestRecordAtRefusesAUsedID(t *testing.T) {
	t.Parallel()
	eachDialect(t, func(t *testing.T, db *sql.DB) {
		box, ctx, used := newBox(t, db, newFake()), t.Context(), note{Key: "a", ID: "used"}
		record(t, box, used)
		check(t, box.InTx(ctx, func(tx *sql.Tx) error {
			if err := box.RecordAt(ctx, tx, notes, inAnHour(), note{Key: "a", ID: "free"}, used); !errors.Is(err, outbox.ErrIDUsed) {
				t.Errorf("got %v, want ErrIDUsed", err)
			}
			return box.RecordAt(ctx, tx, event.NewTopic("bills", note{}), inAnHour(), used)
		}))
		if n := scheduledRows(t, db); n != 1 {
			t.Errorf("%d events are scheduled, want only that of the other topic", n)
		}
	})
}

func TestPastTimeDoesNotReplaceAScheduledEvent(t *testing.T) {
	t.Parallel()
	eachDialect(t, func(t *testing.T, db *sql.DB) {
		box := newBox(t, db, newFake())
		recordAt(t, box, inAnHour(), note{Key: "a", ID: "scheduled"})
		for _, id := range []string{"scheduled", "new", "new"} {
			recordAt(t, box, time.Now(), note{Key: "a", ID: id})
		}
		if replaced, pending, later := count(t, db, "event_id = 'scheduled'"), count(t, db, "state = 0"), scheduledRows(t, db); replaced != 0 || pending != 1 || later != 1 {
			t.Errorf("%d replaced, %d pending, %d scheduled; want 0, 1, 1", replaced, pending, later)
		}
	})
}

func TestRecordAtRefusesTimesFarInTheFuture(t *testing.T) {
	t.Parallel()
	box, ctx := newBox(t, openDB(t), newFake()), t.Context()
	for year, want := range map[int]string{9998: "", 9999: "year 9999", 20_000: "year 20000", 400_000: "year 400000"} {
		err := box.InTx(ctx, func(tx *sql.Tx) error {
			return box.RecordAt(ctx, tx, notes, time.Date(year, 12, 31, 0, 0, 0, 0, time.UTC), note{Key: "a", ID: "a"})
		})
		if want == "" && err != nil || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("year %d: %v", year, err)
		}
	}
}

// A scheduled event is published exactly once, even if the database fails while the relay moves the
// event, or if the relay crashes after that.
func TestScheduledEventSurvivesACrashOfTheRelay(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db, fails := openFailing(t)
		watched := sql.OpenDB(fails)
		t.Cleanup(func() { check(t, watched.Close()) })
		// The relay moves events in the background, so its loop may find the row before the crash. Its
		// broker does not answer, so that the event is still unpublished then.
		f, silent := newFake(), newFake()
		silent.onCall = func(ctx context.Context, _ string, _ []*message.Message) error {
			<-ctx.Done()
			return ctx.Err()
		}
		box := newBox(t, watched, silent)
		recordAt(t, box, time.Now().Add(time.Minute), note{Key: "a", ID: "a"})
		tries := 0
		fails.when(func(query string) bool { return nth(query, "DELETE FROM seambus_outbox_scheduled", &tries) == 1 })
		dead, died := errors.New("killed"), make(chan error)
		go func() {
			died <- box.Run(crash.With(t.Context(), func(_ context.Context, at crash.Point) error {
				if at == crash.Due {
					return dead
				}
				return nil
			}))
		}()
		if err := <-died; !errors.Is(err, dead) || tries != 2 {
			t.Fatalf("Run returned %v after %d tries; want the crash after the second try", err, tries)
		}
		start(t, t.Context(), newBox(t, db, f))
		await.Virtual(time.Minute)
		if got := strings.Join(f.ids(), " "); got != "a" {
			t.Errorf("sent %q, want the event once", got)
		}
	})
}

// The query for the next scheduled event must read only the end of an index, so that it is as fast
// with a million events as with one.
func TestLookForScheduledEventsReadsTheEndOfAnIndex(t *testing.T) {
	t.Parallel()
	db := openDB(t)
	newBox(t, db, newFake())
	for query, want := range map[string]string{
		"SELECT min(due_at) FROM seambus_outbox_scheduled":                                          "SEARCH seambus_outbox_scheduled USING COVERING INDEX seambus_outbox_scheduled_due",
		"SELECT seq FROM seambus_outbox_scheduled WHERE due_at <= 1 ORDER BY due_at, seq LIMIT 500": "SEARCH seambus_outbox_scheduled USING COVERING INDEX seambus_outbox_scheduled_due (due_at<?)",
	} {
		var id, parent, unused int
		var plan string
		check(t, db.QueryRow("EXPLAIN QUERY PLAN "+query).Scan(&id, &parent, &unused, &plan))
		if plan != want {
			t.Errorf("%s: %s, want %s", query, plan, want)
		}
	}
}
