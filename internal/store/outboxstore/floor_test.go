package outboxstore_test

import (
	"crypto/rand"
	"database/sql"
	"testing"
	"time"

	store "github.com/seambus/seambus/internal/store/outboxstore"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

func wantDue(t *testing.T, o *store.Store, want bool) {
	t.Helper()
	next, err := o.Due.Next(t.Context())
	check(t, err)
	if due := !next.IsZero() && !next.After(time.Now()); due != want {
		t.Errorf("an event is due: %v, want %v", due, want)
	}
}

func TestScheduledEventsThatHaveGoneAreNotReadBesideAnOldSnapshot(t *testing.T) {
	t.Parallel()
	d := dialecttest.PostgresAlone(t, "plans")
	db, o := newOutbox(t, d)
	db.SetMaxOpenConns(1)
	dialecttest.KeepSnapshot(t, d.Open(t))
	d.Exec(t, db, `INSERT INTO seambus_outbox_scheduled (event_id, topic, type, due_at)
SELECT n, 't', 'x', n % 2 * 9e15 + n FROM generate_series(1, 4000) n`) // half are long past, half far ahead
	d.Exec(t, db, `DELETE FROM seambus_outbox_scheduled`)
	for _, want := range []bool{false, true} {
		wantDue(t, o, false)
		if low := o.Due.FloorIsLow(); low != want {
			t.Fatalf("the floor is low: %v, want %v", low, want)
		}
	}
	check(t, o.Due.RaiseFloor(t.Context(), new(store.Writers)))
	for range 2 {
		d.WantFewReads(t, db, "a due event", 1000, func() error {
			scheduled(t, db, o, time.Now().Add(-time.Hour), rand.Text(), 1)
			wantDue(t, o, true)
			moved(t, o, 500, 1)
			wantDue(t, o, false)
			_, err := o.Unpublished.Depth(t.Context(), 0)
			return err
		})
		d.Analyze(t, db)
	}
	dialecttest.WantKeptPlans(t, db, func() { wantDue(t, o, false) })
}

func TestNoFloorHoldsIfNewRowsCanGetLowerNumbers(t *testing.T) {
	t.Parallel()
	d := dialecttest.Postgres(t)
	db, o := newOutbox(t, d)
	_, before, err := o.Floors.TopAbove(t.Context(), 0)
	check(t, err)
	d.Exec(t, db, `ALTER SEQUENCE seambus_outbox_seq_seq RESTART CACHE 20`)
	_, after, err := o.Floors.TopAbove(t.Context(), 0)
	check(t, err)
	if after == before {
		t.Error("the numbers have begun again in the same epoch")
	}
	if final, err := o.Floors.Final(t.Context(), new(store.Writers), 100, after); err != nil || final != 0 {
		t.Errorf("sessions keep numbers for later, but those up to %d are final: %v", final, err)
	}
}

func TestFloorHidesNoScheduledEvent(t *testing.T) {
	t.Parallel()
	d := dialecttest.Postgres(t)
	db, o := newOutbox(t, d)
	var writers store.Writers
	past, tomorrow := time.Unix(1, 0), time.Now().Add(24*time.Hour)
	raise := func() { check(t, o.Due.RaiseFloor(t.Context(), &writers)) }
	for _, c := range []struct {
		name    string
		makeDue func()
	}{
		{"due in the past", func() { scheduled(t, db, o, past, "past", 1) }},
		{"due before the floor rises", func() { scheduled(t, db, o, past, "before", 1); raise() }},
		{"late commit", func() {
			tx := begin(t, db)
			_, err := o.Writer.Schedule(t.Context(), tx, past, []store.Row{{ID: "late", Topic: "t", Type: "x"}})
			check(t, err)
			raise()
			raise()
			check(t, tx.Commit())
		}},
		{"scheduled again", func() {
			scheduled(t, db, o, tomorrow, "again", 1)
			raise()
			_, err := o.Writer.CancelKey(t.Context(), db, "t", "again")
			check(t, err)
			scheduled(t, db, o, past, "again", 1)
		}},
		{"hastened by the test kit", func() {
			scheduled(t, db, o, tomorrow, "hastened", 1)
			raise()
			check(t, open(t, db).Due.Hasten(t.Context(), 48*time.Hour))
		}},
		{"changed by hand five minutes ago", func() {
			scheduled(t, db, o, tomorrow, "hand", 1)
			raise()
			d.Exec(t, db, `UPDATE seambus_outbox_scheduled SET due_at = 1 WHERE seq > 0`)
			o.Due.AgeDueFloor(2 * time.Minute)
			raise()
			wantDue(t, o, false)
			o.Due.AgeDueFloor(3 * time.Minute)
		}},
		{"behind many new events", func() {
			d.Exec(t, db, `INSERT INTO seambus_outbox_scheduled (event_id, topic, type, due_at) SELECT n, 't', 'x', 9e15 FROM generate_series(1, 1000) n`)
			scheduled(t, db, o, past, "behind", 1)
		}},
		{"numbers begin again", func() {
			d.Exec(t, db, `TRUNCATE seambus_outbox_scheduled RESTART IDENTITY`)
			scheduled(t, db, o, past, "first", 1)
		}},
	} {
		t.Log(c.name)
		raise()
		c.makeDue()
		wantDue(t, o, true)
		moved(t, o, 500, 1)
	}
}

func TestNumbersBecomeFinalWhileSomeTransactionIsAlwaysOpen(t *testing.T) {
	t.Parallel()
	db, o := newOutbox(t, dialecttest.Postgres(t))
	var writers store.Writers
	insert := func() *sql.Tx {
		tx := begin(t, db)
		_, err := o.Writer.Insert(t.Context(), tx, []store.Row{{ID: rand.Text(), Topic: "t", Type: "x"}})
		check(t, err)
		return tx
	}
	wantFinal := func(top, want int64) {
		t.Helper()
		if got, err := o.Floors.Final(t.Context(), &writers, top, store.Epoch{}); err != nil || got != want {
			t.Errorf("final up to %d, %v; want %d", got, err, want)
		}
	}
	first := insert()
	wantFinal(1, 0)
	second := insert()
	wantFinal(2, 0)
	check(t, first.Commit())
	wantFinal(2, 1)
	check(t, second.Commit())
	wantFinal(2, 2)
}

func TestReadFindsAReplayedRowBelowItsFloor(t *testing.T) {
	t.Parallel()
	db, o := newOutbox(t, dialecttest.Postgres(t))
	published(t, db, o, 3)
	top, epoch, err := o.Floors.TopAbove(t.Context(), 0)
	check(t, err)
	_, _, err = o.Operations.Act(t.Context(), store.Replay, store.Filter{Limit: 1}, top, store.Note{})
	check(t, err)
	floor, rows := store.Floor{Seq: top, Epoch: epoch}, 0
	check(t, o.Unpublished.Pending(t.Context(), floor, 0, -1, 10, func(*store.Row) bool { rows++; return true }))
	seqs, err := o.Unpublished.PendingNumbers(t.Context(), floor, 0, top, -1, 10)
	if err != nil || rows != 1 || len(seqs) != 1 {
		t.Errorf("%d rows and the numbers %v, %v; want one of each", rows, seqs, err)
	}
}
