package outbox_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/transport"
)

var (
	once  = []string{"a-1", "a-2", "a-3"}
	twice = slices.Concat(once, once)
)

// Rows are sent, but the relay cannot mark them. If the messages are in a database that has stopped,
// a failover may have lost them. So the relay sends the rows again, in order. Otherwise it marks them
// later.
func TestRowsAreSentAgainIfADatabaseMayHaveLostThem(t *testing.T) {
	t.Parallel()
	stopped, locked := errors.New("read: connection reset by peer"), errors.New("Error 1205: lock wait timeout exceeded")
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		for name, c := range map[string]struct {
			inDatabase bool
			err        error
			want       []string
		}{
			"another broker":   {false, stopped, once},
			"database stopped": {true, stopped, twice},
			"rows are locked":  {true, locked, once},
			"unknown error":    {true, errors.New("commands out of sync"), twice},
			"server refuses":   {true, errors.New("Error 9999 (HY000): refused"), once},
		} {
			t.Run(name, func(t *testing.T) {
				d := d.Another(t)
				plain := d.Migrated(t, dialect.SetOutbox)
				fails, marks := &failingDB{driver: plain.Driver(), dsn: d.DSN, err: c.err}, 0
				fails.when(func(query string) bool { return nth(query, "SET state = 3", &marks) == 1 })
				db := sql.OpenDB(fails)
				t.Cleanup(func() { check(t, db.Close()) })
				f := newFake()
				f.inDB = c.inDatabase
				wantSent(t, plain, db, f, c.want)
			})
		}
	})
}

// The broker is a database, and a publish fails while the relay has not yet marked an earlier row.
func TestRowsAreSentAgainIfAPublishFailsWithAnUnknownError(t *testing.T) {
	t.Parallel()
	d := dialecttest.Postgres(t)
	plain := d.Migrated(t, dialect.SetOutbox)
	fails := &failingDB{driver: plain.Driver(), dsn: d.DSN, err: errors.New("Error 1205: lock wait timeout exceeded")}
	var failed atomic.Bool
	fails.when(func(query string) bool { return strings.Contains(query, "SET state = 3") && !failed.Load() })
	db := sql.OpenDB(fails)
	t.Cleanup(func() { check(t, db.Close()) })
	f := newFake()
	f.inDB = true
	box := newBox(t, db, f)
	var tries atomic.Int32
	f.onCall = func(_ context.Context, _ string, msgs []*message.Message) error {
		if transport.Key(msgs[0]) != "b" {
			return nil
		}
		if tries.Add(1) == 1 {
			return fmt.Errorf("%w: commands out of sync", transport.ErrUnavailable)
		}
		failed.Store(true)
		return nil
	}
	record(t, box, keyed("a", 1)...)
	stop := start(t, t.Context(), box)
	await.That(t, "row a is sent", func() bool { return len(f.ids()) == 1 })
	record(t, box, keyed("b", 1)...)
	await.That(t, "both rows are marked", func() bool { return count(t, plain, "state = 3") == 2 })
	check(t, stop())
	if got := slices.DeleteFunc(f.ids(), func(id string) bool { return id != "a-1" }); len(got) != 2 {
		t.Errorf("row a was sent %d times, want 2", len(got))
	}
}

// A pooler may keep its connections while another server takes over, so no statement fails.
func TestRowsAreSentAgainIfAnotherServerTookOverBehindAPooler(t *testing.T) {
	t.Parallel()
	d, failOver := dialecttest.Replaceable(t, dialecttest.Postgres(t))
	db := d.Migrated(t, dialect.SetOutbox)
	f, calls := newFake(), 0
	f.inDB = true
	f.onCall = func(context.Context, string, []*message.Message) error {
		if calls++; calls > 1 {
			return nil
		}
		return failOver()
	}
	wantSent(t, db, db, f, twice)
}

// The database stops once, while the relay sends rows of two keys. Row b is sent under a lease that the
// relay has given up meanwhile, so it cannot be marked. This must not make the relay send row a a third
// time. Otherwise a relay with many rows would never end.
func TestRowsAreSentAgainOnlyOnce(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		plain := d.Migrated(t, dialect.SetOutbox)
		fails, marks := &failingDB{driver: plain.Driver(), dsn: d.DSN, err: errors.New("read: connection reset by peer")}, 0
		fails.when(func(query string) bool { return nth(query, "SET state = 3", &marks) == 1 })
		db := sql.OpenDB(fails)
		t.Cleanup(func() { check(t, db.Close()) })
		f := newFake()
		f.inDB = true
		box := newBox(t, db, f)
		var calls atomic.Int32
		running, again := make(chan struct{}), make(chan struct{})
		f.onCall = func(ctx context.Context, _ string, msgs []*message.Message) error {
			if transport.Key(msgs[0]) == "b" {
				if calls.CompareAndSwap(1, 2) {
					close(running)
					return wait(ctx, again)
				}
				return nil
			}
			switch calls.Add(1) {
			case 1:
				record(t, box, keyed("b", 1)...)
				return wait(ctx, running)
			case 3:
				close(again)
				await.That(t, "row b cannot be marked", func() bool { return box.Stats().Refused > 0 })
			}
			return nil
		}
		record(t, box, keyed("a", 1)...)
		stop := start(t, t.Context(), box)
		await.That(t, "both rows are marked", func() bool { return count(t, plain, "state = 3") == 2 })
		check(t, stop())
		got := f.ids()
		slices.Sort(got)
		if want := []string{"a-1", "a-1", "b-1", "b-1"}; !slices.Equal(got, want) {
			t.Errorf("sent %q, want %q", got, want)
		}
	})
}

func wait(ctx context.Context, until <-chan struct{}) error {
	select {
	case <-until:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// wantSent records three rows, runs a relay on db until they are marked, and checks what it has sent.
func wantSent(t *testing.T, plain, db *sql.DB, f *fake, want []string) {
	t.Helper()
	box := newBox(t, db, f)
	record(t, box, keyed("a", 3)...)
	stop := start(t, t.Context(), box)
	await.Success(t, "all rows are marked", func() error {
		if n := count(t, plain, "state = 3"); n < 3 {
			return fmt.Errorf("%d rows are marked", n)
		}
		return nil
	})
	check(t, stop())
	if got := f.ids(); !slices.Equal(got, want) {
		t.Errorf("sent %q, want %q", got, want)
	}
}
