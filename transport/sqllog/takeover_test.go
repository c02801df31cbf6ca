package sqllog_test

import (
	"context"
	"database/sql/driver"
	"errors"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/flow/stopping"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport/sqllog"
)

func TestMemberTakesOverOnlyAfterTheLeaseOfAKilledOne(t *testing.T) {
	testlevel.Central(t)
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetLog)
		killed, other := openQuiet(t, db), openQuiet(t, db)
		check(t, other.Publisher().Publish("orders", newMessage("a", "1"), newMessage("a", "2")))
		next(t, subscribe(t, killed, "orders", "billing"))
		endLeases := killed.Kill("billing")
		const ownership = `SELECT owner FROM seambus_log_positions`
		owner := column(t, db, ownership)

		out := subscribe(t, other, "orders", "billing")
		renewals := make(map[string]bool)
		await.That(t, "the other member has looked at the group several times", func() bool {
			other.Renew()
			renewals[column(t, db, `SELECT max(expires_at) FROM seambus_log_members`)] = true
			return len(renewals) > 3
		})
		if got := column(t, db, ownership); got != owner {
			t.Fatalf("%s has taken the partition during the lease of %s", got, owner)
		}

		check(t, endLeases(t.Context()))
		other.Renew()
		receive(t, out, "1")
		receive(t, out, "2")
	})
}

func TestLeaseLastsWhileItsHandlerRunsAndEndsAfterACrash(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const lease = 3 * time.Second
		db := dialecttest.SQLite(t).Open(t)
		db.SetMaxOpenConns(1)
		first := openQuiet(t, db, sqllog.WithLease(lease))
		check(t, first.Publisher().Publish("orders", newMessage("a", "1")))
		held := next(t, subscribe(t, first, "orders", "billing"))
		await.Virtual(5 * lease)
		const alive = `SELECT count(*) FROM seambus_log_members WHERE expires_at > {now}`
		if got := column(t, db, alive); got != "1" || held.Context().Err() != nil {
			t.Fatalf("%s members have a lease, and the handler's context has the error %v", got, held.Context().Err())
		}

		first.Crash("billing")
		crashed := time.Now()
		receive(t, subscribe(t, openQuiet(t, db, sqllog.WithLease(lease)), "orders", "billing"), "1")
		if took := time.Since(crashed); took < lease*2/3 || took > lease*4/3 {
			t.Errorf("another member took over after %v, want the lease of %v, give or take a renewal", took, lease)
		}
	})
}

// returner nacks a message when it is recalled, as a bus does before the handler begins.
type returner struct{ *message.Message }

func (r returner) Recall() stopping.Call {
	r.Nack()
	return stopping.Call{}
}

func TestMovingPartitionDoesNotWaitForMessagesWithoutAHandler(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db := dialecttest.SQLite(t).Open(t)
		db.SetMaxOpenConns(1)
		opts := []sqllog.Option{sqllog.WithPartitions(2), sqllog.WithRevokeGrace(time.Hour)}
		first := openQuiet(t, db, opts...)
		const keys = 4 // as many as the subscription has workers
		for k := range keys {
			check(t, first.Publisher().Publish("orders", newMessage(strconv.Itoa(k), strconv.Itoa(k))))
		}
		out := subscribe(t, first, "orders", "billing")
		for range keys {
			msg := next(t, out)
			stopping.OnRecall(msg.Context(), returner{msg})
		}
		began := time.Now()
		next(t, subscribe(t, openQuiet(t, db, opts...), "orders", "billing"))
		if took := time.Since(began); took > time.Minute {
			t.Errorf("the partition moved after %v", took)
		}
	})
}

func TestPartitionMovesAlthoughItsFirstReleaseFails(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var failed atomic.Bool
		db := dialecttest.SQLite(t).Hooked(t, dialecttest.Hooks{Before: func(_ context.Context, text string, _ []driver.NamedValue) error {
			if strings.Contains(text, "SET owner = ''") && !failed.Swap(true) {
				return errors.New("connection lost")
			}
			return nil
		}})
		db.SetMaxOpenConns(1)
		first := openQuiet(t, db, sqllog.WithPartitions(2))
		subscribe(t, first, "orders", "billing")
		await.Virtual(time.Minute)
		second := subscribe(t, openQuiet(t, db, sqllog.WithPartitions(2)), "orders", "billing")
		await.Virtual(time.Minute)
		if !failed.Load() {
			t.Fatal("no release has failed")
		}
		for k := range 4 {
			check(t, first.Publisher().Publish("orders", newMessage(strconv.Itoa(k), strconv.Itoa(k))))
		}
		next(t, second)
	})
}
