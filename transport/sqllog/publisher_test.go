package sqllog_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/seambus/seambus/internal/await"
	"github.com/seambus/seambus/internal/dialect"
	"github.com/seambus/seambus/internal/dialect/dialecttest"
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
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		const calls = 10
		db := d.Migrated(t, dialect.SetLog)
		if d.Name == dialect.SQLite {
			db.SetMaxOpenConns(1) // as package config does
		}
		tr, err := sqllog.New(t.Context(), db, sqllog.WithPartitions(1), sqllog.WithWriteTimeout(time.Second), sqllog.WithLogger(logger()))
		check(t, err)
		defer func() { check(t, tr.Close()) }()
		publish := func() error { return tr.Publisher().Publish("orders", newMessage("a", "1")) }
		await.Success(t, "the topic is created", publish) // a busy machine may pass the timeout
		await.That(t, "its writer has ended", func() bool { return tr.Waiting("orders") < 0 })
		lock, err := db.BeginTx(t.Context(), nil)
		check(t, err)
		_, err = lock.Exec(`DELETE FROM seambus_log_partitions`)
		check(t, err)
		failed := make(chan error, calls+1)
		go func() { failed <- publish() }()
		await.That(t, "the first call is being written", func() bool { return tr.Waiting("orders") == 0 })
		for range calls {
			go func() { failed <- publish() }()
		}
		await.That(t, "the other calls wait", func() bool { return tr.Waiting("orders") == calls })
		for n := range calls + 1 {
			if err := <-failed; !errors.Is(err, transport.ErrUnavailable) {
				t.Errorf("call %d = %v, want ErrUnavailable", n, err)
			}
			if n == 1 { // now the database would accept the others
				check(t, lock.Rollback())
			}
		}
	})
}
