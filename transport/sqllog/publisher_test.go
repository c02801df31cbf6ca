package sqllog_test

import (
	"database/sql"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqllog"
)

// An idle publisher remembers the number of partitions. The events of a key must not be in two
// partitions.
func TestPublisherNoticesAnotherNumberOfPartitions(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetLog)
		open := func(partitions int) *sqllog.Transport {
			tr, err := sqllog.New(t.Context(), db, sqllog.WithPartitions(partitions), sqllog.WithLogger(logger()))
			check(t, err)
			t.Cleanup(func() { check(t, tr.Close()) })
			return tr
		}
		idle, other := open(16).Publisher(), open(32).Publisher()
		for n := range 10 {
			check(t, idle.Publish("orders", newMessage(fmt.Sprint(n), "old")))
		}
		check(t, sqllog.RemoveTopic(t.Context(), db, "orders"))
		for n := range 10 {
			check(t, other.Publish("orders", newMessage(fmt.Sprint(n), "new")))
		}
		if err := idle.Publish("orders", newMessage("0", "newer")); !errors.Is(err, transport.ErrUnavailable) {
			t.Errorf("publishing with the old number of partitions = %v, want ErrUnavailable", err)
		}
		for n := range 10 {
			check(t, idle.Publish("orders", newMessage(fmt.Sprint(n), "newer")))
		}
		var keys, places int
		check(t, db.QueryRow(`SELECT count(DISTINCT partition_key) FROM seambus_log`).Scan(&keys))
		check(t, db.QueryRow(`SELECT count(*) FROM (SELECT DISTINCT partition_key, part FROM seambus_log) AS x`).Scan(&places))
		if keys != 10 || places != 10 {
			t.Errorf("the events of %d keys are in %d places", keys, places)
		}
	})
}

// The calls that wait while the database does not answer are written together. If it still does not
// answer, they must not wait for another timeout each.
func TestCallsFailTogetherIfTheDatabaseDoesNotAnswer(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const calls, timeout = 10, time.Second
		db := dialecttest.SQLite(t).Open(t)
		db.SetMaxOpenConns(1) // as package config does
		tr := openQuiet(t, db, sqllog.WithWriteTimeout(timeout))
		publish := func() error { return tr.Publisher().Publish("orders", newMessage("a", "1")) }
		check(t, publish())
		only, err := db.Conn(t.Context())
		check(t, err)
		defer only.Close()
		began := time.Now()
		failed := make(chan error, calls+1)
		for range calls + 1 {
			go func() { failed <- publish() }()
			synctest.Wait()
		}
		if n := tr.Waiting("orders"); n != calls {
			t.Errorf("%d calls wait for the first one, want %d", n, calls)
		}
		for n := range calls + 1 {
			if err := <-failed; !errors.Is(err, transport.ErrUnavailable) {
				t.Errorf("call %d = %v, want ErrUnavailable", n, err)
			}
		}
		if took := time.Since(began); took > 2*timeout {
			t.Errorf("the last call failed after %v, want at most two timeouts", took)
		}
	})
}

func TestPublishThatWaitsTooLongForALockIsUnavailable(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetLog)
		tr := openQuiet(t, db, sqllog.WithWriteTimeout(time.Second))
		publish := func() error { return tr.Publisher().Publish("orders", newMessage("a", "1")) }
		await.Success(t, "the topic is created", publish) // a busy machine may pass the timeout
		lock, err := db.BeginTx(t.Context(), nil)
		check(t, err)
		_, err = lock.Exec(`DELETE FROM seambus_log_partitions`)
		check(t, err)
		if err := publish(); !errors.Is(err, transport.ErrUnavailable) {
			t.Errorf("got %v, want ErrUnavailable", err)
		}
		check(t, lock.Rollback())
	})
}

// A publisher commits late. If a later one could pass it, a group would read beyond the first message
// before that is visible.
func TestMessageWithALateCommitIsNotOvertaken(t *testing.T) {
	testlevel.Central(t)
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetLog)
		tr := openQuiet(t, db, sqllog.WithPatience(time.Hour), sqllog.WithWriteTimeout(time.Hour))
		out := subscribe(t, tr, "orders", "billing")
		late, err := db.BeginTx(t.Context(), &sql.TxOptions{Isolation: sql.LevelReadCommitted})
		check(t, err)
		check(t, tr.AppendIn(t.Context(), late, "orders", "a", "1"))
		published := make(chan error, 1)
		go func() { published <- tr.Publisher().Publish("orders", newMessage("a", "2")) }()
		awaitColumn(t, db, map[dialect.Name]string{
			dialect.Postgres: `SELECT count(*) FROM pg_stat_activity WHERE application_name = '` + d.Schema() + `' AND wait_event_type = 'Lock'`,
			dialect.MySQL:    `SELECT count(*) FROM information_schema.processlist WHERE db = database() AND info LIKE 'UPDATE seambus_log_partitions%'`,
		}[d.Name], "1")
		check(t, late.Commit())
		check(t, await.Receive(t, "the later call returns", published))
		receive(t, out, "1")
		receive(t, out, "2")
	})
}
