package inbox_test

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

func TestPauseIsRecordedOnceAndListed(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		in, err := inbox.New(d.Migrated(t, dialect.SetInbox))
		if err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		ctx, order := t.Context(), inbox.Pause{Topic: "orders", Group: "shipping", By: "ann", Why: "the depot moves"}
		for _, want := range []bool{true, false} {
			if done, err := in.Pause(ctx, order); done != want || err != nil {
				t.Errorf("Pause = %t, %v, want %t", done, err, want)
			}
		}
		all, err := in.Pauses(ctx)
		if err != nil || len(all) != 1 {
			t.Fatalf("pauses %+v, %v", all, err)
		}
		wantSince(t, "the time of the pause", all[0].At, began)
		if all[0].At = (time.Time{}); all[0] != order {
			t.Errorf("pause %+v, want %+v", all[0], order)
		}
		await.Success(t, "the pauses are read", func() error { // each read has a timeout of two seconds
			_, _, err := in.Paused(ctx, "orders", "shipping")
			return err
		})
		if p, paused, err := in.Paused(ctx, "orders", "shipping"); !paused || err != nil || p.By != "ann" {
			t.Errorf("Paused = %+v, %t, %v", p, paused, err)
		}
		if _, paused, err := in.Paused(ctx, "orders", "billing"); paused || err != nil {
			t.Errorf("another group: %t, %v", paused, err)
		}
		order.By, order.Why = "bob", "it has moved"
		for _, want := range []bool{true, false} {
			if done, err := in.Resume(ctx, order); done != want || err != nil {
				t.Errorf("Resume = %t, %v, want %t", done, err, want)
			}
		}
		notes, err := in.Audits(ctx, 0, 0)
		if err != nil || len(notes) != 2 || notes[0].Action != "pause" || notes[0].Why != "the depot moves" || notes[1].Action != "resume" ||
			notes[1].By != "bob" || notes[1].Group != "shipping" || notes[1].Topic != "orders" {
			t.Errorf("audit %+v, %v", notes, err)
		}
	})
}

// If the database does not answer, the last known state holds: a paused subscription stays paused.
func TestPauseHoldsWhileTheDatabaseDoesNotAnswer(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		db := dialecttest.SQLite(t).Open(t)
		in, err := inbox.New(db, inbox.WithLogger(slog.New(slog.NewTextHandler(&log, nil))))
		if err != nil {
			t.Fatal(err)
		}
		unread, err := inbox.New(db)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := in.Pause(t.Context(), inbox.Pause{Topic: "orders", Group: "shipping", By: "ann", Why: "test"}); err != nil {
			t.Fatal(err)
		}
		for range 3 {
			if _, paused, err := in.Paused(t.Context(), "orders", "shipping"); !paused || err != nil {
				t.Errorf("paused %t, %v", paused, err)
			}
			if err := db.Close(); err != nil {
				t.Fatal(err)
			}
			await.Virtual(time.Minute)
		}
		if n := strings.Count(log.String(), "could not be read"); n != 1 {
			t.Errorf("the log reports the failed reads %d times, want once", n)
		}
		if _, _, err := unread.Paused(t.Context(), "orders", "shipping"); err == nil {
			t.Error("an inbox that has never read the state reports one")
		}
	})
}

func TestPauseNamesWhatIsMissing(t *testing.T) {
	t.Parallel()
	in, err := inbox.New(dialecttest.SQLite(t).Open(t))
	if err != nil {
		t.Fatal(err)
	}
	_, err = in.Pause(t.Context(), inbox.Pause{})
	for _, want := range []string{"group", "topic", "for the audit"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// A service whose database user may not read the table of pauses continues.
func TestWithoutTheTableOfPausesNothingIsPaused(t *testing.T) {
	t.Parallel()
	db := dialecttest.SQLite(t).Open(t)
	in, err := inbox.New(db)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := db.Exec(`DROP TABLE seambus_pauses`); err != nil {
		t.Fatal(err)
	}
	if _, paused, err := in.Paused(t.Context(), "orders", "shipping"); paused || err != nil {
		t.Errorf("paused %t, %v", paused, err)
	}
}
