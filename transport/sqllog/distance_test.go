package sqllog_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqllog"
)

// before returns a pool that calls fn before each statement.
func before(t *testing.T, d dialecttest.Database, fn func(text string) error) *sql.DB {
	return d.Hooked(t, dialecttest.Hooks{Before: func(_ context.Context, text string, _ []driver.NamedValue) error { return fn(text) }})
}

// With a statement for each partition, a distant server would not finish before the deadlines.
func TestWritesDoNotGrowWithTheNumberOfPartitions(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		const partitions, keys = 256, 60
		admin := d.Migrated(t, dialect.SetLog)
		var writes atomic.Int64
		tr := openQuiet(t, before(t, d, func(text string) error {
			if strings.HasPrefix(text, "UPDATE seambus_log_positions") || strings.HasPrefix(text, "INSERT INTO seambus_log_p") {
				writes.Add(1)
			}
			return nil
		}), sqllog.WithPartitions(partitions))
		_, err := tr.BeginWithNew(t.Context(), "orders", "billing")
		check(t, err)
		for k := range keys {
			check(t, tr.Publisher().Publish("orders", newMessage(strconv.Itoa(k), strconv.Itoa(k))))
		}
		sub, err := tr.Subscriber(transport.SubscriberConfig{Group: "billing"})
		check(t, err)
		out, err := sub.Subscribe(t.Context(), "orders")
		check(t, err)
		for range keys {
			next(t, out).Ack()
		}
		check(t, sub.Drain(t.Context()))
		check(t, sub.Close())
		awaitColumn(t, admin, `SELECT sum(position) FROM seambus_log_positions WHERE owner = ''`, strconv.Itoa(keys))
		if n := writes.Load(); n != 6 {
			t.Errorf("creating the topic and the group, skipping, taking, storing and releasing took %d statements, want 6", n)
		}
	})
}

// Positions keep messages, so a group that no command lists must have none.
func TestGroupIsCreatedWholeOrNotAtAll(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		admin := d.Migrated(t, dialect.SetLog)
		tr := openQuiet(t, before(t, d, func(text string) error {
			if strings.HasPrefix(text, "INSERT INTO seambus_log_groups") {
				return errors.New("the process ends here")
			}
			return nil
		}))
		sub, err := tr.Subscriber(transport.SubscriberConfig{Group: "billing"})
		check(t, err)
		if _, err := sub.Subscribe(t.Context(), "orders"); err == nil {
			t.Fatal("the subscription has begun without its group")
		}
		var positions int
		check(t, admin.QueryRowContext(t.Context(), `SELECT count(*) FROM seambus_log_positions`).Scan(&positions))
		if positions > 0 {
			t.Errorf("%d positions have no group", positions)
		}
	})
}

// A slow member waits between its statements. It must then hold no lock that the others need, and must
// not take a member that joins meanwhile for a dead one.
func TestOthersJoinBetweenAnyTwoStatementsOfASlowMember(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		admin := d.Migrated(t, dialect.SetLog)
		for i, waitsAt := range []string{"COMMIT", "SELECT o.part, o.position", "SELECT member, "} {
			topic, fast := topicNumber(i), openQuiet(t, admin)
			_, err := fast.BeginWithNew(t.Context(), topic, "billing")
			check(t, err)
			waits, goOn := make(chan struct{}), make(chan struct{})
			var waited atomic.Bool
			slow := openQuiet(t, before(t, d, func(text string) error {
				if strings.Contains(strings.ReplaceAll(text, "COMMITTED", ""), waitsAt) && !waited.Swap(true) {
					close(waits)
					<-goOn
				}
				return nil
			}), sqllog.WithPoolWait(time.Hour))
			release := sync.OnceFunc(func() { close(goOn) })
			t.Cleanup(release)
			sub, err := slow.Subscriber(transport.SubscriberConfig{Group: "billing"})
			check(t, err)
			joined := make(chan error, 1)
			go func() {
				_, err := sub.Subscribe(t.Context(), topic)
				joined <- err
			}()
			await.Receive(t, "the slow member waits", waits)
			// This member is the last in the order, so the only partition is the slow one's share.
			for _, text := range []string{
				`UPDATE seambus_log_groups SET changes = changes + 1 WHERE topic = '@'`,
				`INSERT INTO seambus_log_members (topic, grp, member, expires_at) VALUES ('@', 'billing', 'z', '2999-01-01')`,
				`UPDATE seambus_log_positions SET owner = 'z', token = token + 1 WHERE topic = '@'`,
			} {
				_, err := admin.ExecContext(t.Context(), strings.Replace(text, "@", topic, 1))
				check(t, err)
			}
			release()
			check(t, await.Receive(t, "the slow member joins", joined))
			for range 2 { // the second round begins after the first has ended
				slow.Renew()
				await.That(t, "a round begins", slow.Renewing)
			}
			if slow.Owned() != 0 {
				t.Errorf("after a wait at %q the slow member has taken the partition of a living one", waitsAt)
			}
		}
	})
}

// Here the members see each other before any of them takes a partition.
func TestMembersThatStartTogetherWantDifferentPartitions(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const members = 4
		d := dialecttest.SQLite(t)
		var takes atomic.Int64
		for range members {
			db := before(t, d, func(text string) error {
				taking := strings.Contains(text, "token = token + 1")
				if taking {
					takes.Add(1)
				}
				if taking || strings.HasPrefix(text, "SELECT o.part, o.position") {
					await.Work(140 * time.Millisecond)
				}
				return nil
			})
			subscribe(t, openQuiet(t, db, sqllog.WithPartitions(6)), "orders", "billing")
			synctest.Wait()
		}
		await.Virtual(time.Second)
		if free := column(t, d.Open(t), `SELECT count(*) FROM seambus_log_positions WHERE owner = ''`); free != "0" || takes.Load() != members {
			t.Errorf("%s partitions are free after %d tries, want none after %d", free, takes.Load(), members)
		}
	})
}

// Each partition has a query of its own here, and all of them together take longer than a round may.
func TestMemberLooksAtItsGroupBetweenManyReads(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var reads, renewals atomic.Int64
		db := before(t, dialecttest.SQLite(t), func(text string) error {
			if strings.HasPrefix(text, "UPDATE seambus_log_members") && reads.Load() > 0 {
				renewals.Add(1)
			}
			if strings.HasPrefix(text, "SELECT part, position, message_uuid") {
				reads.Add(1)
				await.Work(140 * time.Millisecond)
			}
			return nil
		})
		subscribe(t, openQuiet(t, db, sqllog.WithPartitions(128), sqllog.WithLease(15*time.Second)), "orders", "billing")
		await.Virtual(6 * time.Second)
		early := renewals.Load()
		if await.Virtual(14 * time.Second); early != 1 || reads.Load() < 128 {
			t.Errorf("%d renewals after 6 seconds, and %d reads after 20; want 1 and 128", early, reads.Load())
		}
	})
}

// distantLogin needs two seconds for a new connection.
type distantLogin struct{ driver.Connector }

func (l distantLogin) Connect(ctx context.Context) (driver.Conn, error) {
	await.Work(2 * time.Second)
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	return l.Connector.Connect(ctx)
}

// A member waits for one second. All members would have to share the kept connection forever.
func TestLoginGoesOnWhenAMemberStopsWaitingForIt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := dialecttest.SQLite(t)
		db := sql.OpenDB(distantLogin{dialecttest.Hooks{}.Connector(d.Open(t).Driver(), d.DSN)})
		t.Cleanup(func() { check(t, db.Close()) })
		ping := openQuiet(t, db).KeepConnection()
		check(t, ping(t.Context())) // takes the only connection, and keeps it
		check(t, ping(t.Context()))
		await.Virtual(2 * time.Second)
		if idle := db.Stats().Idle; idle != 1 {
			t.Errorf("the pool has %d idle connections, want the new one", idle)
		}
	})
}

// A proxy may keep all connections open while the server crashes, and has errors of its own.
func TestMemberReadsAgainAfterAnUnknownError(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		d.Migrated(t, dialect.SetLog)
		failures := make(chan error, 1)
		tr := openQuiet(t, before(t, d, func(text string) error {
			if len(failures) > 0 && strings.HasPrefix(text, "UPDATE seambus_log_members") {
				return <-failures
			}
			return nil
		}))
		out := subscribe(t, tr, "orders", "billing")
		fail := func(text string) {
			failures <- errors.New(text)
			tr.Renew()
			await.That(t, "a statement fails", func() bool { return len(failures) == 0 })
		}
		check(t, tr.Publisher().Publish("orders", newMessage("a", "1")))
		receive(t, out, "1")
		fail("Error 1205: Lock wait timeout exceeded")
		check(t, tr.Publisher().Publish("orders", newMessage("a", "2")))
		receive(t, out, "2")
		fail("Error 9001: Max connect timeout reached while reaching hostgroup 0")
		check(t, tr.Publisher().Publish("orders", newMessage("a", "3")))
		receive(t, out, "1")
	})
}
