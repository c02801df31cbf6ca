package exchange_test

import (
	"context"
	"database/sql"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/url"
	"testing"
	"time"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

var phaseLength = flag.Duration("phase", 500*time.Millisecond, "how long each phase of the rollout with hints lasts")

func TestReleasedProgramExchangesHintsWithThisVersion(t *testing.T) {
	testlevel.Nightly(t)
	testlevel.All(t)
	t.Parallel()
	d := ownDatabase(t)
	released, current := buildRelease(t, "hints"), build(t, ".", "hints")
	t.Run("old_relay", func(t *testing.T) { wakeEachOther(t, d, current, released) })
	t.Run("new_relay", func(t *testing.T) { wakeEachOther(t, d, released, current) })
	t.Run("rollout", func(t *testing.T) { logDelaysOfRollout(t, d, released, current) })
}

// wakeEachOther records each event when the previous one has arrived everywhere. The producer must wake
// the relay of the other process, which must wake the producer's members of the log. The process that
// copies an event must wake the other one's watcher.
//
// About half of the events or more need each kind of hint, and all polls are 10 seconds apart. So without
// one kind they would take 8 minutes, and await gives up after 2.
func wakeEachOther(t *testing.T, d dialecttest.Database, producer, relay string) {
	const events = 100
	db := openEmpty(t, d)
	p, r := start(t, producer, d, "-poll=10s", "-relay=false"), start(t, relay, d, "-poll=10s")
	await.That(t, "both watchers listen, and so poll seldom", func() bool {
		return countRows(t, db, `pg_stat_activity WHERE datname = current_database() AND query LIKE 'LISTEN%seambus_watch%'`) == 2
	})
	awaitHalves(t, db, "seambus_log_positions")
	recorded := 0
	await.Success(t, "the events arrive without waiting for polls", func() error {
		if countRows(t, db, `arrivals`) >= 3*recorded { // one handler and two watchers
			if recorded == events {
				return nil
			}
			recorded++
			_, err := fmt.Fprintln(p.in, "order", recorded)
			check(t, err)
		}
		return fmt.Errorf("event %d of %d is under way", recorded, events)
	})
	p.stop(t)
	r.stop(t)
}

// logDelaysOfRollout replaces two replicas one by one, and takes that back. They have the default settings,
// and each records about 50 events a second. Each event must take effect once; its delay is only logged.
func logDelaysOfRollout(t *testing.T, d dialecttest.Database, released, current string) {
	const traffic = "-every=20ms"
	db := openEmpty(t, d)
	replicas := []*process{start(t, released, d, traffic), start(t, released, d, traffic)}
	awaitHalves(t, db, "seambus_log_positions")
	awaitHalves(t, db, "seambus_outbox_leases")

	var periods []period
	measure := func(name string, do func()) {
		begin := time.Now()
		do()
		periods = append(periods, period{name, begin, time.Now()})
	}
	work := func() { await.Work(*phaseLength) }
	measure("old", work)
	for _, phase := range []struct{ name, program string }{{"mixed", current}, {"new", current}, {"mixed", released}, {"old", released}} {
		measure("(change)", func() {
			next := start(t, phase.program, d, traffic)
			replicas[0].stop(t)
			replicas = []*process{replicas[1], next}
			awaitHalves(t, db, "seambus_log_positions")
			if phase.name != "new" {
				awaitHalves(t, db, "seambus_outbox_leases")
				return
			}
			await.That(t, "one relay has all ranges", func() bool {
				return countRows(t, db, `(SELECT FROM seambus_outbox_leases WHERE owner <> '' GROUP BY owner HAVING count(*) = 16) AS active`) == 1
			})
		})
		measure(phase.name, work)
	}

	last := start(t, released, d) // it records nothing, and handles the rest
	for _, p := range replicas {
		p.stop(t)
	}
	await.That(t, "each event is handled", func() bool {
		return countRows(t, db, `seambus_outbox WHERE partition_key NOT IN (SELECT name FROM arrivals WHERE receiver = 'handler')`) == 0
	})
	last.stop(t)
	if got, want := countRows(t, db, `arrivals WHERE receiver = 'handler'`), countRows(t, db, `seambus_outbox`); got != want {
		t.Errorf("%d events have %d effects", want, got)
	}
	for _, p := range periods {
		t.Logf("%-8s  %s; %s", p.name, p.delays(t, db, "handler"), p.delays(t, db, "watcher"))
	}
}

// period is a part of a rollout.
type period struct {
	name       string
	begin, end time.Time
}

// delays describes the delays of the events that were recorded in p.
func (p period) delays(t *testing.T, db *sql.DB, receiver string) string {
	t.Helper()
	const query = `SELECT count(*), coalesce(percentile_disc(0.5) WITHIN GROUP (ORDER BY delay), 0), coalesce(max(delay), 0)
FROM arrivals WHERE receiver = $1 AND recorded >= $2 AND recorded < $3`
	var calls int
	var median, longest time.Duration
	check(t, db.QueryRowContext(t.Context(), query, receiver, p.begin, p.end).Scan(&calls, &median, &longest))
	return fmt.Sprintf("%s: %4d calls, median %5.1f ms, longest %4d ms", receiver, calls, 1000*median.Seconds(), longest.Milliseconds())
}

// awaitHalves waits until each owner in a table has half of the 16 ranges or partitions.
func awaitHalves(t *testing.T, db *sql.DB, table string) {
	t.Helper()
	await.That(t, "two processes share "+table, func() bool {
		return countRows(t, db, `(SELECT FROM `+table+` GROUP BY owner HAVING owner = '' OR count(*) <> 8) AS uneven`) == 0
	})
}

// ownDatabase creates a database. In a shared one, the listeners of other tests would count too.
func ownDatabase(t *testing.T) dialecttest.Database {
	t.Helper()
	shared := dialecttest.Postgres(t)
	shared.NeedSuperuser(t)
	admin, name := shared.Open(t), fmt.Sprintf("seambus_test_%016x", rand.Uint64())
	execute(t, admin, `CREATE DATABASE `+name+` TEMPLATE template0`)
	t.Cleanup(func() {
		_, err := admin.ExecContext(context.WithoutCancel(t.Context()), `DROP DATABASE `+name+` WITH (FORCE)`)
		check(t, err)
	})
	address, err := url.Parse(testlevel.Server(t, dialecttest.PostgresVariable))
	check(t, err)
	address.Path = name
	return dialecttest.Database{Name: shared.Name, Driver: shared.Driver, DSN: address.String()}
}

// openEmpty leaves d with only an empty table arrivals. That is quicker than a new database.
func openEmpty(t *testing.T, d dialecttest.Database) *sql.DB {
	t.Helper()
	db := d.Open(t)
	execute(t, db, `DROP SCHEMA public CASCADE; CREATE SCHEMA public`)
	execute(t, db, `CREATE TABLE arrivals (receiver text, name text, recorded timestamptz, delay bigint)`)
	return db
}
