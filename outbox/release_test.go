package outbox_test

import (
	"database/sql"
	"fmt"
	"testing"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/outbox"
)

func owners(t *testing.T, db *sql.DB) (n, free int) {
	t.Helper()
	check(t, db.QueryRow(`SELECT count(DISTINCT NULLIF(owner, '')), count(CASE WHEN owner = '' THEN 1 END) FROM seambus_outbox_leases`).Scan(&n, &free))
	return n, free
}

// No notification arrives in virtual time, as on MySQL, behind a pooler, and from an earlier release.
func TestReleasedRangesAreTakenAtTheNextPoll(t *testing.T) {
	t.Parallel()
	eachDialectInBubble(t, func(t *testing.T, db *sql.DB) {
		f := newFake()
		stop := start(t, t.Context(), newBox(t, db, f, outbox.WithLeaseTTL(longLease), outbox.WithPoll(10*time.Minute)))
		await.Virtual(time.Second)
		second := newBox(t, db, f, outbox.WithLeaseTTL(longLease), outbox.WithPoll(time.Minute), outbox.WithActiveRelays(2))
		start(t, t.Context(), second)
		await.Virtual(longLease/3 + 61*time.Second) // the first relay renews, and releases half of the ranges
		if n, free := owners(t, db); n != 2 || free != 0 {
			t.Fatalf("a poll after the release: %d owners and %d free ranges", n, free)
		}
		check(t, stop())
		await.Virtual(61 * time.Second)
		if n, free := owners(t, db); n != 1 || free != 0 {
			t.Fatalf("a poll after the stop: %d owners and %d free ranges", n, free)
		}
		for k := range 40 {
			record(t, second, keyed(fmt.Sprint("k", k), 1)...)
		}
		f.awaitVirtual(t, 40)
	})
}

// The second relay polls once an hour, and renews every six minutes.
func TestRelayThatStopsWakesAnotherOne(t *testing.T) {
	t.Parallel()
	testlevel.Central(t)
	d := dialecttest.Postgres(t)
	db, f := d.Migrated(t, dialect.SetOutbox), newFake()
	options := []outbox.Option{outbox.WithLeaseTTL(longLease), outbox.WithPoll(time.Hour)}
	stop := start(t, t.Context(), newBox(t, db, f, options...))
	await.That(t, "the first relay has all ranges", func() bool {
		n, free := owners(t, db)
		return n == 1 && free == 0
	})
	start(t, t.Context(), newBox(t, d.Open(t), f, options...))
	await.That(t, "the second relay has joined, and both listen", func() bool {
		var joined, listening int
		check(t, db.QueryRow(`SELECT (SELECT count(*) FROM seambus_outbox_relays), count(*) FROM pg_stat_activity
WHERE query LIKE 'LISTEN%' AND application_name = current_setting('application_name')`).Scan(&joined, &listening))
		return joined == 2 && listening == 2
	})
	check(t, stop())
	await.That(t, "the second relay has all ranges", func() bool {
		n, free := owners(t, db)
		return n == 1 && free == 0
	})
}
