package sqllog_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/flow/subscribing"
	"github.com/seambus/seambus/internal/store/loggroups"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqllog"
)

func newMessage(key, id string) *message.Message {
	return (&event.Envelope{ID: id, Source: "sqllog", Type: "log.tested", PartitionKey: key, Data: []byte(id)}).Message()
}

func subscribe(t *testing.T, tr *sqllog.Transport, topic, group string) <-chan *message.Message {
	t.Helper()
	return subscribeWith(t.Context(), t, tr, topic, group)
}

func subscribeWith(ctx context.Context, t *testing.T, tr *sqllog.Transport, topic, group string) <-chan *message.Message {
	t.Helper()
	sub, err := tr.Subscriber(transport.SubscriberConfig{Group: group, Concurrency: 4})
	check(t, err)
	out, err := sub.Subscribe(ctx, topic)
	check(t, err)
	return out
}

func next(t *testing.T, out <-chan *message.Message) *message.Message {
	t.Helper()
	return await.Receive(t, "a message comes", out)
}

func receive(t *testing.T, out <-chan *message.Message, want string) {
	t.Helper()
	msg := next(t, out)
	if msg.UUID != want {
		t.Fatalf("got message %s, want %s", msg.UUID, want)
	}
	msg.Ack()
}

func TestOldMessagesAreDeletedOnceAllGroupsHaveHandledThem(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetLog)
		open := func(opts ...sqllog.Option) *sqllog.Transport {
			tr, err := sqllog.New(t.Context(), db, append(opts, sqllog.WithPartitions(2), sqllog.WithCommitInterval(10*time.Millisecond), sqllog.WithLogger(logger()))...)
			check(t, err)
			t.Cleanup(func() { check(t, tr.Close()) })
			return tr
		}
		tr, sweeper := open(sqllog.WithRetention(0)), open()
		sweeps := func(tr *sqllog.Transport, want int64) {
			t.Helper()
			if n, err := tr.Sweep(t.Context()); err != nil || n != want {
				t.Fatalf("deleted %d messages, %v, want %d", n, err, want)
			}
		}
		handled := func(group string) {
			t.Helper()
			await.Success(t, "the positions of "+group+" are stored", func() error {
				n, err := tr.Lag(t.Context(), "orders", group)
				if n > 0 {
					err = errors.Join(err, fmt.Errorf("%d left", n))
				}
				return err
			})
		}
		billing := subscribe(t, tr, "orders", "billing")
		for round := range 3 {
			var msgs []*message.Message
			for i := range 100 {
				msgs = append(msgs, newMessage("a", fmt.Sprint(round, "/", i)))
			}
			check(t, tr.Publisher().Publish("orders", msgs...))
			for i := range 100 {
				receive(t, billing, fmt.Sprint(round, "/", i))
			}
			handled("billing")
			if round == 0 {
				sweeps(sweeper, 99) // the newest one stays
			} else {
				sweeps(sweeper, 100)
			}
		}
		subscribe(t, tr, "orders", "mail")
		check(t, tr.Publisher().Publish("orders", newMessage("a", "last"), newMessage("a", "very last")))
		receive(t, billing, "last")
		receive(t, billing, "very last")
		handled("billing")
		sweeps(sweeper, 0) // mail has not acknowledged them

		if err := sqllog.RemoveGroup(t.Context(), db, "orders", "billing"); !errors.Is(err, sqllog.ErrInUse) {
			t.Errorf("removing a group that runs = %v, want ErrInUse", err)
		}
		check(t, tr.Close())
		groups, err := sqllog.Groups(t.Context(), db)
		check(t, err)
		if len(groups) != 2 || groups[0].Name != "billing" || groups[0].Lag != 0 || groups[1].Lag != 2 || groups[1].Members != 0 || groups[1].Abandoned() {
			t.Errorf("groups are %+v", groups)
		}
		check(t, sqllog.RemoveGroup(t.Context(), db, "orders", "mail"))
		sweeps(sweeper, 2)
		if err := sqllog.RemoveGroup(t.Context(), db, "orders", "mail"); !errors.Is(err, loggroups.ErrNoGroup) {
			t.Errorf("removing it again = %v, want ErrNoGroup", err)
		}

		if err := sqllog.RemoveTopic(t.Context(), db, "orders"); !errors.Is(err, sqllog.ErrHasGroups) {
			t.Errorf("removing a topic with a group = %v, want ErrHasGroups", err)
		}
		check(t, sqllog.RemoveGroup(t.Context(), db, "orders", "billing"))
		check(t, sqllog.RemoveTopic(t.Context(), db, "orders"))
		var left int
		check(t, db.QueryRow(`SELECT count(*) FROM seambus_log`).Scan(&left))
		if err := sqllog.RemoveTopic(t.Context(), db, "orders"); left != 0 || !errors.Is(err, sqllog.ErrNoTopic) {
			t.Errorf("%d messages are left; removing the topic again = %v, want ErrNoTopic", left, err)
		}
	})
}

func TestOnlyFinishedGroupsAndTopicsAreRemovedWithoutLoss(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetLog)
		tr, err := sqllog.New(t.Context(), db, sqllog.WithLogger(logger()))
		check(t, err)
		defer func() { check(t, tr.Close()) }()
		refused := func(err error, want int64) {
			t.Helper()
			if left, ok := errors.AsType[*loggroups.NotHandledError](err); !ok || left.Messages != want {
				t.Errorf("the removal returns %v, want %d messages that are not handled", err, want)
			}
		}
		check(t, tr.Publisher().Publish("orders", newMessage("a", "1"), newMessage("a", "2")))
		refused(sqllog.RemoveFinishedTopic(t.Context(), db, "orders"), 2) // it never had a group

		billing := func(want ...string) {
			t.Helper()
			member, err := sqllog.New(t.Context(), db, sqllog.WithLogger(logger()))
			check(t, err)
			out := subscribe(t, member, "orders", "billing")
			for _, id := range want {
				receive(t, out, id)
			}
			check(t, member.Close()) // stores the positions
		}
		billing("1")
		refused(sqllog.RemoveFinishedGroup(t.Context(), db, "orders", "billing"), 1)
		billing("2")
		check(t, sqllog.RemoveFinishedGroup(t.Context(), db, "orders", "billing"))
		if err := sqllog.RemoveFinishedGroup(t.Context(), db, "orders", "billing"); !errors.Is(err, loggroups.ErrNoGroup) {
			t.Errorf("removing it again = %v, want ErrNoGroup", err)
		}

		check(t, tr.Publisher().Publish("orders", newMessage("a", "3")))
		refused(sqllog.RemoveFinishedTopic(t.Context(), db, "orders"), 1) // published without a group
		billing("1", "2", "3")
		check(t, sqllog.RemoveFinishedGroup(t.Context(), db, "orders", "billing"))
		check(t, sqllog.RemoveFinishedTopic(t.Context(), db, "orders"))
	})
}

// A killed process cannot leave its group. Until its lease is over it counts as a member.
func TestGroupOfAKilledProcessCanBeRemovedAfterItsLease(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetLog)
		tr, err := sqllog.New(t.Context(), db, sqllog.WithLease(time.Hour), sqllog.WithLogger(logger()))
		check(t, err)
		defer func() { check(t, tr.Close()) }()
		subscribe(t, tr, "orders", "billing")
		await.That(t, "the group has a member", func() bool {
			groups, err := sqllog.Groups(t.Context(), db)
			check(t, err)
			return len(groups) == 1 && groups[0].Members == 1
		})
		endLeases := tr.Kill("billing")
		err = sqllog.RemoveFinishedGroup(t.Context(), db, "orders", "billing")
		if !errors.Is(err, sqllog.ErrInUse) || !strings.Contains(err.Error(), "leases to expire: 1, at most 59m") && !strings.HasSuffix(err.Error(), "1h0m0s") {
			t.Errorf("removing the group at once = %v, want ErrInUse and the rest of the lease", err)
		}
		check(t, endLeases(t.Context()))
		check(t, sqllog.RemoveFinishedGroup(t.Context(), db, "orders", "billing"))
	})
}

// The newest handled message of a partition is never deleted, however old it is.
func TestNewGroupSkipsExpiredMessages(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		tr, err := sqllog.New(t.Context(), d.Migrated(t, dialect.SetLog), sqllog.WithRetention(0), sqllog.WithPartitions(1),
			sqllog.WithPoll(10*time.Millisecond), sqllog.WithCommitInterval(10*time.Millisecond), sqllog.WithLogger(logger()))
		check(t, err)
		defer func() { check(t, tr.Close()) }()
		check(t, tr.Publisher().Publish("orders", newMessage("a", "1")))
		billing := subscribe(t, tr, "orders", "billing")
		receive(t, billing, "1") // the first group gets all messages
		await.That(t, "the position is stored", func() bool {
			n, err := tr.Lag(t.Context(), "orders", "billing")
			return err == nil && n == 0
		})
		mail := subscribe(t, tr, "orders", "mail")
		check(t, tr.Publisher().Publish("orders", newMessage("a", "2")))
		receive(t, mail, "2")
		audit := subscribe(t, tr, "orders", "audit")
		receive(t, audit, "2") // billing has not handled it
	})
}

// A member that has nothing to do must keep its lease, even if it stores positions less often than
// the lease lasts. Otherwise another member would take the partitions of running handlers.
func TestIdleMemberKeepsItsLease(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetLog)
		tr, err := sqllog.New(t.Context(), db, sqllog.WithCommitInterval(time.Hour), sqllog.WithLease(500*time.Millisecond), sqllog.WithLogger(logger()))
		check(t, err)
		defer func() { check(t, tr.Close()) }()
		subscribe(t, tr, "orders", "billing")
		ends := make(map[string]bool)
		await.Success(t, "the lease is renewed again and again", func() error {
			var end string
			err := db.QueryRowContext(t.Context(), `SELECT expires_at FROM seambus_log_members`).Scan(&end)
			if ends[end] = true; err == nil && len(ends) < 8 { // joining the group renews it a few times
				err = fmt.Errorf("%d renewals", len(ends)-1)
			}
			return err
		})
	})
}

func TestLeaseThatEndsTooLateIsShortenedToItsLength(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetLog)
		join := func(lease time.Duration) *sqllog.Transport {
			tr, err := sqllog.New(t.Context(), db, sqllog.WithLease(lease), sqllog.WithPartitions(2), sqllog.WithLogger(logger()))
			check(t, err)
			t.Cleanup(func() { check(t, tr.Close()) })
			subscribe(t, tr, "orders", "billing")
			return tr
		}
		of, err := dialect.For(db)
		check(t, err)
		run := dbpool.NewRunner(db, of, "")
		endingAfter := func(d time.Duration) (n int) {
			check(t, run.Row(t.Context(), db, `SELECT count(*) FROM seambus_log_members WHERE expires_at > {later $1}`, d.Microseconds()).Scan(&n))
			return n
		}
		dead := join(time.Hour)
		await.That(t, "the first member has joined", func() bool { return endingAfter(time.Minute) == 1 })
		dead.Kill("billing")
		for _, c := range []struct{ ends, want time.Duration }{{110 * time.Minute, 100 * time.Minute}, {5 * time.Hour, 50 * time.Minute}, {3 * time.Hour, 50 * time.Minute}} {
			_, err = run.Exec(t.Context(), db, `UPDATE seambus_log_members SET expires_at = {later $1}`, c.ends.Microseconds()) // the clock goes back
			check(t, err)
			next := join(time.Minute)
			await.That(t, "the next member has joined, and no lease ends too late", func() bool { return endingAfter(0) == 2 && endingAfter(c.want+20*time.Minute) == 0 })
			if n := endingAfter(c.want); n != 1 {
				t.Errorf("a lease that ended after %v now ends before %v", c.ends, c.want)
			}
			check(t, next.Close())
		}
	})
}

func TestFirstMemberAfterAnOutageLeavesTheOthersTheirPartitionsForALease(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetLog)
		first := openQuiet(t, db, sqllog.WithPartitions(2))
		subscribeWith(subscribing.With(t.Context(), subscribing.Options{Sticky: true}), t, first, "orders", "billing")
		divide := func() int { return ownedAfterARound(t, first) }
		for range 2 {
			late := openQuiet(t, db, sqllog.WithPartitions(2))
			subscribe(t, late, "orders", "billing")
			await.That(t, "each member has a partition", func() bool { return divide() == 1 && late.Owned() == 1 })
			endLeases := late.Kill("billing")
			await.That(t, "the member has returned after the end of its lease", func() bool {
				first.Age(2 * time.Hour) // a round that is under way may still renew the lease
				divide()
				return first.InGrace()
			})
			check(t, endLeases(t.Context()))
			if n := divide(); n != 1 {
				t.Fatalf("the first member has %d partitions just after the outage, want its own", n)
			}
			first.EndGrace()
			await.That(t, "the member takes over from one that has not returned", func() bool { return divide() == 2 })
		}
	})
}

func TestFirstMemberAfterAnOutageTakesOverAtOnceIfItIsNotSticky(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetLog)
		first := openQuiet(t, db, sqllog.WithPartitions(2))
		subscribe(t, first, "orders", "billing")
		for range 2 {
			late := openQuiet(t, db, sqllog.WithPartitions(2))
			subscribe(t, late, "orders", "billing")
			await.That(t, "each member has a partition", func() bool { return ownedAfterARound(t, first) == 1 && late.Owned() == 1 })
			endLeases := late.Kill("billing")
			for range 3 { // a round that is under way may still renew the lease
				first.Age(2 * time.Hour)
				ownedAfterARound(t, first)
			}
			check(t, endLeases(t.Context()))
			await.That(t, "the member takes over", func() bool { return ownedAfterARound(t, first) == 2 || first.InGrace() })
			if first.InGrace() {
				t.Fatal("the member waits for one that has not returned")
			}
		}
	})
}

func ownedAfterARound(t *testing.T, tr *sqllog.Transport) int {
	t.Helper()
	for range 2 { // the second round begins after the end of the first
		tr.Renew()
		await.That(t, "the member begins a round", tr.Renewing)
	}
	return tr.Owned()
}
