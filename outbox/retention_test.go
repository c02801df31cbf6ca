package outbox_test

import (
	"database/sql"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/outbox"
)

// runService starts a relay, and waits until it has published three events of a key.
func runService(t *testing.T, db *sql.DB, source, key string, retention time.Duration) (stop func() error) {
	t.Helper()
	f := newFake()
	box := newBox(t, db, f, outbox.WithSource(source), outbox.WithRetention(retention))
	record(t, box, keyed(key, 3)...)
	stop = start(t, t.Context(), box)
	f.await(t, 3)
	return stop
}

func wantPublishedRows(t *testing.T, db *sql.DB, want int) {
	t.Helper()
	if n := count(t, db, "state = 3"); n != want {
		t.Errorf("%d published rows are kept, want %d", n, want)
	}
}

// A relay sweeps as it starts. SQLite keeps the newest row.
func TestPublishedRowsStay21Days(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db := openDB(t)
		box := newBox(t, db, newFake())
		record(t, box, keyed("a", 3)...)
		for _, step := range []struct {
			later time.Duration
			rows  int
		}{{0, 3}, {21*24*time.Hour - time.Minute, 3}, {time.Minute, 1}} {
			await.Virtual(step.later)
			stop := start(t, t.Context(), box)
			await.Virtual(time.Second)
			check(t, stop())
			wantPublishedRows(t, db, step.rows)
		}
	})
}

func TestRetentionHoldsWhileItsServiceIsStopped(t *testing.T) {
	t.Parallel()
	eachDialectInBubble(t, func(t *testing.T, db *sql.DB) {
		check(t, runService(t, db, "/billing", "a", time.Hour)())
		check(t, runService(t, db, "/mail", "b", 0)()) // a relay sweeps as it starts
		wantPublishedRows(t, db, 6)
	})
}

func TestServiceLowersItsRetention(t *testing.T) {
	t.Parallel()
	eachDialect(t, func(t *testing.T, db *sql.DB) {
		for _, source := range []string{"", "/billing"} {
			check(t, runService(t, db, source, "a"+source, time.Hour)())
			stop := runService(t, db, source, "b"+source, time.Millisecond)
			await.That(t, "the rows are deleted", func() bool { return count(t, db, "1 = 1") <= 1 })
			check(t, stop())
		}
	})
}

func TestServiceLowersItsRetentionInARollingDeployment(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db := openDB(t)
		db.SetMaxOpenConns(1)
		stop := runService(t, db, "/billing", "a", time.Hour)
		start(t, t.Context(), newBox(t, db, newFake(), outbox.WithSource("/billing"), outbox.WithRetention(time.Second)))
		await.Virtual(time.Second)
		check(t, stop())
		await.Virtual(15 * time.Second)
		wantPublishedRows(t, db, 1) // SQLite keeps the newest row
	})
}

// The idle relay does not renew its leases, so it does not see the other relay come and go.
func TestIdleRelayKeepsTheRowsOfARemovedServiceForItsRetention(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db := openDB(t)
		db.SetMaxOpenConns(1)
		runService(t, db, "/mail", "a", time.Second)
		await.Virtual(time.Hour)
		check(t, runService(t, db, "/billing", "b", time.Hour)())
		await.Virtual(59 * time.Minute)
		wantPublishedRows(t, db, 3)
		await.Virtual(2 * time.Minute)
		wantPublishedRows(t, db, 1)
		check(t, runService(t, db, "/mail", "c", time.Second)())
		await.Virtual(10 * time.Minute)
		wantPublishedRows(t, db, 1)
	})
}
