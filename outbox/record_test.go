package outbox_test

import (
	"context"
	"database/sql"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
)

func TestRollbackLeavesNothing(t *testing.T) {
	t.Parallel()
	db := openDB(t)
	box := newBox(t, db, newFake())
	want := errors.New("no")
	err := box.InTx(context.Background(), func(tx *sql.Tx) error {
		if err := box.Record(context.Background(), tx, notes, keyed("a", 3)...); err != nil {
			t.Fatal(err)
		}
		return want
	})
	if !errors.Is(err, want) {
		t.Errorf("InTx returned %v, want %v", err, want)
	}
	if n := count(t, db, "true"); n != 0 {
		t.Errorf("%d rows, want none", n)
	}
}

func TestInTxRollsBackOnPanic(t *testing.T) {
	t.Parallel()
	db := openDB(t)
	db.SetMaxOpenConns(1) // if a transaction stayed open, the count would hang
	box := newBox(t, db, newFake())
	func() {
		defer func() { _ = recover() }()
		_ = box.InTx(context.Background(), func(tx *sql.Tx) error {
			_ = box.Record(context.Background(), tx, notes, keyed("a", 1)...)
			panic("boom")
		})
	}()
	if n := count(t, db, "true"); n != 0 {
		t.Errorf("%d rows, want none", n)
	}
}

func TestSameIDTwiceIsOneEvent(t *testing.T) {
	t.Parallel()
	db := openDB(t)
	f := newFake()
	box := newBox(t, db, f)
	record(t, box, note{Key: "a", N: 1, ID: "x"}, note{Key: "a", N: 1, ID: "x"})
	record(t, box, note{Key: "a", N: 1, ID: "x"}, note{Key: "a", N: 4, ID: "y"})
	if got := box.Stats().Recorded; got != 2 {
		t.Errorf("recorded %d, want 2", got)
	}
	start(t, context.Background(), box)
	f.await(t, 2)
	if got := strings.Join(f.ids(), " "); got != "x y" {
		t.Errorf("sent %q, want x y", got)
	}
}

func TestRecordRefusesWhatTheTransportWouldRefuse(t *testing.T) {
	t.Parallel()
	db := openDB(t)
	f := newFake()
	f.limits = transport.Limits{MessageBytes: 1000}
	box := newBox(t, db, f)
	err := box.InTx(context.Background(), func(tx *sql.Tx) error {
		return box.Record(context.Background(), tx, notes, note{Key: "a"}, note{Key: "a", Pad: strings.Repeat("x", 2000)})
	})
	if !errors.Is(err, transport.ErrTooLarge) {
		t.Errorf("got %v, want ErrTooLarge", err)
	}
	if n := count(t, db, "true"); n != 0 {
		t.Errorf("%d rows, want none", n)
	}
}

func TestRecordKeepsTheEnvelope(t *testing.T) {
	t.Parallel()
	db := openDB(t)
	f := newFake()
	box := newBox(t, db, f, outbox.WithSource("/shop"))
	record(t, box, note{Key: "a", N: 1, ID: "x"})
	start(t, context.Background(), box)
	f.await(t, 1)
	got := f.all()[0]
	for key, want := range map[string]string{
		event.MetaID: "x", header.Source: "/shop", header.Type: "note.taken", event.MetaPartitionKey: "a",
		header.ContentType: "application/json", header.CorrelationID: "x", event.MetaSpecVersion: "1.0",
	} {
		if got.md[key] != want {
			t.Errorf("%s is %q, want %q", key, got.md[key], want)
		}
	}
	if got.payload != `{"key":"a","n":1}` || got.topic != "notes" {
		t.Errorf("payload %s on %s", got.payload, got.topic)
	}
}

// Each transaction lasts a little after Record, because Record may wake the relay too early. The times
// lie between the relay's polls.
func TestEveryWayOfCommittingWakesTheRelay(t *testing.T) {
	t.Parallel()
	type work = func(context.Context, *sql.Tx) error
	own := func(ctx context.Context, t *testing.T, db *sql.DB, w work) {
		tx := begin(t, db)
		check(t, errors.Join(w(ctx, tx), tx.Commit()))
	}
	for name, c := range map[string]struct {
		commit func(*testing.T, *sql.DB, *outbox.Outbox, work)
		within time.Duration
	}{
		"InTx": {commit: func(t *testing.T, _ *sql.DB, box *outbox.Outbox, w work) {
			check(t, box.InTx(t.Context(), func(tx *sql.Tx) error { return w(t.Context(), tx) }))
		}},
		"Committed": {commit: func(t *testing.T, db *sql.DB, box *outbox.Outbox, w work) {
			own(t.Context(), t, db, w)
			box.Committed()
		}},
		"hook": {commit: func(t *testing.T, db *sql.DB, _ *outbox.Outbox, w work) {
			hooks := new(consume.Transaction)
			own(consume.WithTransaction(t.Context(), hooks), t, db, w)
			hooks.Committed()
		}},
		"bare": {commit: func(t *testing.T, db *sql.DB, _ *outbox.Outbox, w work) { own(t.Context(), t, db, w) }, within: 5 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				db, f := openDB(t), newFake()
				box := newBox(t, db, f, outbox.WithPoll(time.Hour))
				start(t, t.Context(), box)
				await.Virtual(time.Second)
				c.commit(t, db, box, func(ctx context.Context, tx *sql.Tx) error {
					defer await.Work(12 * time.Millisecond)
					return box.Record(ctx, tx, notes, note{Key: "a"})
				})
				if await.Virtual(c.within); len(f.all()) != 1 {
					t.Errorf("the event is not published %v after the commit", c.within)
				}
			})
		})
	}
}

func TestNilArgumentsGiveErrors(t *testing.T) {
	t.Parallel()
	db := openDB(t)
	box, err := outbox.New(db, newFake(), nil)
	check(t, err)
	_, err = outbox.NewOperator(db, nil)
	check(t, err)
	for want, record := range map[string]func(ctx context.Context, tx *sql.Tx) error{
		"topic is nil":       func(ctx context.Context, tx *sql.Tx) error { return box.Record(ctx, tx, nil, note{Key: "a"}) },
		"nil event":          func(ctx context.Context, tx *sql.Tx) error { return box.Record(ctx, tx, notes, nil) },
		"transaction is nil": func(ctx context.Context, _ *sql.Tx) error { return box.Record(ctx, nil, notes, note{Key: "a"}) },
		"inbox.Tx": func(ctx context.Context, _ *sql.Tx) error {
			return box.Record(ctx, inbox.Tx(ctx), notes, note{Key: "a"})
		},
	} {
		err := box.InTx(t.Context(), func(tx *sql.Tx) error { return record(t.Context(), tx) })
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error that says %q", err, want)
		}
	}
	if err := box.InTx(t.Context(), nil); err == nil {
		t.Error("a transaction of no function was committed")
	}
	if n := count(t, db, "true"); n != 0 {
		t.Errorf("%d rows, want none", n)
	}
}

func TestNewReportsEveryProblem(t *testing.T) {
	t.Parallel()
	_, err := outbox.New(nil, nil, outbox.WithBatch(0), outbox.WithWorkers(-1), outbox.WithTablePrefix("a b"),
		outbox.WithLeaseTTL(1), outbox.WithRetention(-1), outbox.WithPoll(1), outbox.WithBackoff(0, 0),
		outbox.WithInFlight(0), outbox.WithFailurePolicy(7), outbox.WithLogger(nil))
	for _, want := range []string{"database", "transport", "batch", "workers", "prefix", "lease", "retention", "poll", "backoff",
		"in flight", "policy", "logger"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q is missing in %v", want, err)
		}
	}
}

func begin(t *testing.T, db *sql.DB) *sql.Tx {
	t.Helper()
	tx, err := db.BeginTx(t.Context(), nil)
	check(t, err)
	return tx
}

func check(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}
