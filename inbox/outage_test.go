package inbox_test

import (
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/go-sql-driver/mysql"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/middleware"
)

// If the commit of a batch waits too long for a lock, the batch is divided until single events remain. A
// batch of 64 has seven levels. This must not use up an attempt of its events, but an event that never
// commits must become a dead letter.
func TestDividingABatchUsesUpNoAttempt(t *testing.T) {
	t.Parallel()
	db := dialecttest.Postgres(t).Migrated(t, dialect.SetInbox)
	for _, text := range []string{
		`CREATE TABLE locked (n int)`,
		`CREATE FUNCTION time_out() RETURNS trigger LANGUAGE plpgsql AS
$$ BEGIN RAISE EXCEPTION 'canceling statement due to lock timeout' USING ERRCODE = '55P03'; END $$`,
		`CREATE CONSTRAINT TRIGGER late AFTER INSERT ON locked DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION time_out()`,
	} {
		if _, err := db.Exec(text); err != nil {
			t.Fatal(err)
		}
	}
	in, err := inbox.New(db)
	if err != nil {
		t.Fatal(err)
	}
	try := func(events int) error {
		var msgs []*message.Message
		for n := range events {
			msgs = append(msgs, deliver(keyed(fmt.Sprint("e", n), fmt.Sprint("k", n))))
		}
		err := in.Batch(t.Context(), group, msgs, func(ctx context.Context, _ []*message.Message) error {
			_, err := inbox.Tx(ctx).ExecContext(ctx, `INSERT INTO locked VALUES (1)`)
			return err
		})
		if err == nil {
			t.Fatal("the commit has succeeded")
		}
		return consume.Single(err)
	}
	for events := 64; events > 0; events /= 2 {
		if err := try(events); !consume.IsUncounted(err) {
			t.Errorf("%d events: the attempt counts: %v", events, err)
		}
	}
	for range 10 {
		err = try(1)
	}
	if consume.IsUncounted(err) {
		t.Errorf("after ten more attempts none counts: %v", err)
	}
}

// The claim is the inbox's own statement. If an error of the server counted there, a healthy event could
// become a dead letter without a call of its handler.
func TestUnknownErrorOfTheServerInAClaimUsesUpNoAttempt(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		d.Migrated(t, dialect.SetInbox)
		var answer error
		in, err := inbox.New(d.Hooked(t, dialecttest.Hooks{Before: func(_ context.Context, text string, _ []driver.NamedValue) error {
			if strings.Contains(text, "INTO seambus_inbox") {
				return answer
			}
			return nil
		}}))
		if err != nil {
			t.Fatal(err)
		}
		for text, counts := range map[string]bool{
			"Error 9999 (HY000): a new error":            false,
			"ERROR: a new limit (SQLSTATE 53999)":        false,
			"Error 1366 (22007): Incorrect string value": true,
		} {
			answer = errors.New(text)
			msgs := []*message.Message{deliver(keyed("e1", "k"))}
			err := consume.Single(in.Batch(t.Context(), group, msgs, func(context.Context, []*message.Message) error { return nil }))
			if !errors.Is(err, answer) || consume.IsUncounted(err) == counts {
				t.Errorf("%s: got %v, which counts: %t", text, err, !consume.IsUncounted(err))
			}
		}
	})
}

// A proxy without a server behind it may answer with any error.
func TestErrorOfEveryStatementUsesUpNoAttemptOnEachServer(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		d.Migrated(t, dialect.SetInbox)
		var broken atomic.Bool
		answer := errors.New("no list has this error")
		in, err := inbox.New(d.Hooked(t, dialecttest.Hooks{Before: func(_ context.Context, text string, _ []driver.NamedValue) error {
			if broken.Load() && strings.Contains(text, "seambus_") {
				return answer
			}
			return nil
		}}))
		if err != nil {
			t.Fatal(err)
		}
		broken.Store(true)
		if err := failWith(t, in, nil); !errors.Is(err, answer) || !consume.IsUncounted(err) {
			t.Errorf("got %v, which counts: %t", err, !consume.IsUncounted(err))
		}
	})
}

// After a handler call the inbox may have to write although the message's context has ended. A database
// that does not answer must not block the worker. Here the test has the only connection.
func TestWritesAfterAHandlerCallHaveATimeout(t *testing.T) {
	t.Parallel()
	k := middleware.Key{Group: group, Topic: "orders", ID: "e1"}
	for name, write := range map[string]func(ctx context.Context, b *bundle) error{
		"delay": func(_ context.Context, b *bundle) error {
			_, err := b.in.Delay(deliver(keyed("e1", "k")), time.Hour)
			return err
		},
		"give back": func(ctx context.Context, b *bundle) error { return b.in.Attempts().GiveBack(ctx, k) },
		"failed": func(ctx context.Context, b *bundle) error {
			return b.in.Attempts().(middleware.AttemptLog).Failed(ctx, k, event.Failure{Attempt: 1})
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				b := newBundle(t, 1)
				conn, err := b.db.Conn(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				defer conn.Close()
				began, done := time.Now(), make(chan error, 1)
				go func() { done <- write(context.WithoutCancel(t.Context()), b) }()
				select {
				case err = <-done:
				case <-time.After(time.Minute):
					_ = conn.Close()
					<-done
				}
				if took := time.Since(began); !errors.Is(err, context.DeadlineExceeded) || took != 10*time.Second {
					t.Errorf("%v after %v, want a timeout after 10 seconds", err, took)
				}
			})
		})
	}
}

var errQuotesFullDisk = errors.New("the converter answers: No space left on device")

// An error that speaks of a full disk may come from any system that the handler calls.
func TestFullDiskIsExcusedWithoutLimitOnlyIfTheInboxCannotWrite(t *testing.T) {
	t.Parallel()
	const tries = 302
	typed := fmt.Errorf("store: %w", &mysql.MySQLError{Number: 1114})
	for name, tc := range map[string]struct {
		err     error
		full    bool
		excused int
	}{
		"a text":                                 {errQuotesFullDisk, false, 0},
		"a text, and the disk is full":           {errQuotesFullDisk, true, tries},
		"a driver's error":                       {typed, false, 300},
		"a driver's error, and the disk is full": {typed, true, tries},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				b := newBundle(t, 1)
				if tc.full {
					fillDisk(t, b)
				}
				excused := 0
				for range tries {
					err := failWith(t, b.in, tc.err)
					if !errors.Is(err, tc.err) {
						t.Fatal(err)
					}
					if consume.IsUncounted(err) {
						excused++
					}
				}
				if excused != tc.excused {
					t.Errorf("%d failures cost no attempt, want %d", excused, tc.excused)
				}
			})
		})
	}
}

func TestDiskIsTriedEveryTenSecondsAtMost(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBundle(t, 1)
		excused := func() bool { return consume.IsUncounted(failWith(t, b.in, errQuotesFullDisk)) }
		excused()
		fillDisk(t, b)
		if await.Virtual(10*time.Second - time.Millisecond); excused() {
			t.Error("the disk was tried again too early")
		}
		if await.Virtual(time.Millisecond); !excused() {
			t.Error("the disk was not tried again")
		}
	})
}

// fillDisk leaves room for a claim, but not for a large row.
func fillDisk(t *testing.T, b *bundle) {
	t.Helper()
	if _, err := b.db.Exec(`VACUUM`); err != nil {
		t.Fatal(err)
	}
	var pages int
	if err := b.db.QueryRow(`PRAGMA page_count`).Scan(&pages); err != nil {
		t.Fatal(err)
	}
	if _, err := b.db.Exec(fmt.Sprint(`PRAGMA max_page_count = `, pages+4)); err != nil {
		t.Fatal(err)
	}
}

func failWith(t *testing.T, in *inbox.Inbox, err error) error {
	t.Helper()
	msgs := []*message.Message{deliver(keyed("e1", "k"))}
	return consume.Single(in.Batch(t.Context(), group, msgs, func(context.Context, []*message.Message) error { return err }))
}

func TestTrialOfTheDiskLeavesNoRowOnEachDatabase(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetInbox)
		var trials atomic.Int64
		in, err := inbox.New(d.Hooked(t, dialecttest.Hooks{Before: func(_ context.Context, text string, _ []driver.NamedValue) error {
			if strings.HasPrefix(text, "DELETE FROM seambus_parked WHERE grp = ''") { // the insert has succeeded
				trials.Add(1)
			}
			return nil
		}}))
		if err != nil {
			t.Fatal(err)
		}
		_ = failWith(t, in, errors.New("unsupported format"))
		if n := trials.Load(); n != 0 {
			t.Errorf("%d trials after an ordinary error", n)
		}
		if err := failWith(t, in, errQuotesFullDisk); consume.IsUncounted(err) || trials.Load() != 1 {
			t.Errorf("got %v after %d trials, want a counted attempt after one", err, trials.Load())
		}
		var rows int
		if err := db.QueryRow(`SELECT count(*) FROM seambus_parked`).Scan(&rows); err != nil || rows != 0 {
			t.Errorf("%d rows are left, %v", rows, err)
		}
	})
}
