package sqllog_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqllog"
)

// Handlers may use all connections that they can get. The members must still renew their leases, read
// messages and store their positions.
func TestMembersKeepTheirLeasesWhileHandlersUseThePool(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		const connections, groups = 6, 8
		other := d.Migrated(t, dialect.SetLog)
		db := d.Open(t)
		db.SetMaxOpenConns(connections)
		tr, err := sqllog.New(t.Context(), db, sqllog.WithLease(time.Hour), sqllog.WithPartitions(1),
			sqllog.WithCommitInterval(10*time.Millisecond), sqllog.WithLogger(logger()))
		check(t, err)
		t.Cleanup(func() {
			check(t, tr.Close())
			if n, kept := db.Stats().InUse, dbpool.Of(db).Connections().Kept(); n != 0 || kept != 0 {
				t.Errorf("%d connections are in use after Close, and %d count as kept", n, kept)
			}
		})
		var outs []<-chan *message.Message
		for n := range groups {
			outs = append(outs, subscribe(t, tr, "orders", fmt.Sprint("group", n)))
		}
		check(t, tr.Publisher().Publish("orders", newMessage("a", "1")))
		var running []*message.Message
		for _, out := range outs {
			running = append(running, next(t, out))
		}
		fillPool(t, d, db)
		ends := make(map[string]bool)
		await.Success(t, "each lease is renewed again and again", func() error {
			tr.Renew()
			var end string
			err := other.QueryRowContext(t.Context(), `SELECT min(expires_at) FROM seambus_log_members`).Scan(&end)
			if ends[end] = true; err == nil && len(ends) < groups+3 { // joining the group renews it too
				err = fmt.Errorf("%d renewals", len(ends)-1)
			}
			return err
		})
		check(t, openQuiet(t, other).Publisher().Publish("orders", newMessage("b", "2")))
		tr.Look("orders") // its own query waits for the pool
		for i, msg := range running {
			receive(t, outs[i], "2")
			if err := msg.Context().Err(); err != nil {
				t.Errorf("a handler was interrupted: %v", err)
			}
			msg.Ack()
		}
		awaitColumn(t, other, `SELECT min(position) FROM seambus_log_positions`, "2")
	})
}

// A frozen process may hold a lock on the rows of one group. With a full pool, the member waits for it on
// the connection that the others need too.
func TestMemberThatWaitsForALockDoesNotStopOthers(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		other := d.Migrated(t, dialect.SetLog)
		db := d.Open(t)
		db.SetMaxOpenConns(6)
		tr := openQuiet(t, db, sqllog.WithLease(time.Hour), sqllog.WithPartitions(1), sqllog.WithPatience(time.Hour))
		subscribe(t, tr, "refunds", "billing")
		out := subscribe(t, tr, "orders", "billing")
		await.That(t, "the members have their partitions", func() bool { return tr.Owned() == 2 })
		check(t, tr.Publisher().Publish("orders", newMessage("a", "1")))
		running := next(t, out)
		fillPool(t, d, db)
		blocker, err := other.BeginTx(t.Context(), &sql.TxOptions{Isolation: sql.LevelReadCommitted})
		check(t, err)
		defer blocker.Rollback()
		_, err = blocker.Exec(`UPDATE seambus_log_members SET member = member WHERE topic = 'refunds'`)
		check(t, err)
		tr.Renew()
		await.That(t, "the rounds have begun", tr.Renewing)
		publisher := openQuiet(t, other).Publisher()
		for _, id := range []string{"2", "3"} {
			check(t, publisher.Publish("orders", newMessage("b", id)))
			tr.Look("orders")
			receive(t, out, id)
		}
		if err := running.Context().Err(); err != nil {
			t.Errorf("the handler was interrupted: %v", err)
		}
	})
}

// fillPool takes all connections except the one that is kept for the members, as handlers may do.
func fillPool(t *testing.T, d dialecttest.Database, db *sql.DB) (free func()) {
	t.Helper()
	kept := 1
	if d.Name == dialect.Postgres {
		kept++ // one listens
	}
	await.That(t, "one connection is kept for all members", func() bool {
		return dbpool.Of(db).Connections().Kept() == kept && db.Stats().InUse == kept
	})
	var taken []*sql.Conn
	free = func() {
		for _, c := range taken {
			_ = c.Close()
		}
	}
	t.Cleanup(free)
	for range db.Stats().MaxOpenConnections - 1 { // the listener returns its connection when the pool is full
		c, err := db.Conn(t.Context())
		check(t, err)
		taken = append(taken, c)
	}
	return free
}

// A pool replaces its broken connections without a word. Here it has no idle ones that could fail, and the
// members are idle, so only the kept connection shows the crash.
func TestNewConnectionAfterACrashIsNotUsedBeforeAllMembersReadAgain(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetLog)
		db.SetMaxIdleConns(0)
		tr := openQuiet(t, db, sqllog.WithLease(time.Hour), sqllog.WithCommitInterval(time.Hour), sqllog.WithPartitions(1))
		orders, refunds := subscribe(t, tr, "orders", "billing"), subscribe(t, tr, "refunds", "billing")
		check(t, tr.Publisher().Publish("orders", newMessage("a", "1")))
		check(t, tr.Publisher().Publish("refunds", newMessage("a", "1")))
		receive(t, orders, "1")
		receive(t, refunds, "1")
		tr.BreakKeptConnection()
		check(t, tr.Publisher().Publish("orders", newMessage("a", "2")))
		receive(t, orders, "1")
		receive(t, orders, "2")
		receive(t, refunds, "1")
	})
}

// The effects may be lost, so the position must stay. That is no failure of the stop.
func TestDrainThatFindsACrashStoresNoPosition(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetLog)
		db.SetMaxIdleConns(0)
		tr := openQuiet(t, db, sqllog.WithLease(time.Hour), sqllog.WithCommitInterval(time.Hour), sqllog.WithPoolWait(time.Hour))
		sub, err := tr.Subscriber(transport.SubscriberConfig{Group: "billing"})
		check(t, err)
		out, err := sub.Subscribe(t.Context(), "orders")
		check(t, err)
		check(t, tr.Publisher().Publish("orders", newMessage("a", "1")))
		msg := next(t, out)
		tr.Freeze()
		msg.Ack()
		tr.BreakKeptConnection()
		check(t, sub.Drain(t.Context()))
		if lag, err := tr.Lag(t.Context(), "orders", "billing"); lag != 1 || err != nil {
			t.Errorf("after Drain %d messages are left, %v", lag, err)
		}
	})
}

// Under serializable, the statements of a group's members conflict with each other.
func TestStopTriesAgainAfterAConflict(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		if d.Name != dialect.Postgres {
			return
		}
		db := d.Migrated(t, dialect.SetLog)
		for _, text := range []string{
			`CREATE SEQUENCE tries`,
			`CREATE FUNCTION conflict() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
IF nextval('tries') % 3 <> 0 THEN RAISE serialization_failure; END IF; RETURN NULL; END $$`,
			`CREATE TRIGGER conflict AFTER UPDATE OF position ON seambus_log_positions FOR EACH ROW EXECUTE FUNCTION conflict()`,
			`CREATE TRIGGER conflict AFTER DELETE ON seambus_log_members FOR EACH ROW EXECUTE FUNCTION conflict()`,
		} {
			_, err := db.Exec(text)
			check(t, err)
		}
		tr := openQuiet(t, db, sqllog.WithLease(time.Hour), sqllog.WithCommitInterval(time.Hour), sqllog.WithPartitions(1))
		for _, id := range []string{"1", "2"} {
			sub, err := tr.Subscriber(transport.SubscriberConfig{Group: "billing"})
			check(t, err)
			out, err := sub.Subscribe(t.Context(), "orders")
			check(t, err)
			check(t, tr.Publisher().Publish("orders", newMessage("a", id)))
			tr.Look("orders")
			receive(t, out, id)
			check(t, sub.Drain(t.Context()))
			if lag, err := tr.Lag(t.Context(), "orders", "billing"); lag != 0 || err != nil {
				t.Errorf("after Drain %d messages are left, %v", lag, err)
			}
			check(t, sub.Close())
			if state, err := tr.Inspect(t.Context(), "orders", "billing"); state.Members != 0 || err != nil {
				t.Fatalf("after Close the group has %d members, %v", state.Members, err)
			}
		}
	})
}

// movingAddress opens connections to the data source name that it has at this moment.
type movingAddress struct {
	driver driver.Driver
	dsn    atomic.Value
}

func (a *movingAddress) Driver() driver.Driver { return a.driver }

func (a *movingAddress) Connect(context.Context) (driver.Conn, error) {
	return a.driver.Open(fmt.Sprint(a.dsn.Load()))
}

// During a failover new connections may reach another server than the old ones. A member must not
// continue there with what it has read.
func TestMembersDoNotUseConnectionsToAnotherServer(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		another, _ := dialecttest.Replaceable(t, d)
		address := &movingAddress{driver: d.Migrated(t, dialect.SetLog).Driver()}
		address.dsn.Store(d.DSN)
		db := sql.OpenDB(address)
		t.Cleanup(func() { check(t, db.Close()) })
		db.SetMaxIdleConns(0)
		tr := openQuiet(t, db, sqllog.WithLease(time.Hour), sqllog.WithPoolWait(time.Hour), sqllog.WithPartitions(1))
		subscribe(t, tr, "orders", "billing")
		await.That(t, "the member has its partition", func() bool { return tr.Owned() == 1 })
		kept, err := tr.ServerOfMembers(t.Context())
		check(t, err)
		address.dsn.Store(another.DSN)
		if server, err := tr.ServerOfMembers(t.Context()); server != kept || err != nil {
			t.Errorf("the members use server %d after %d: %v", server, kept, err)
		}
	})
}

// With few connections, members share them with the handlers. Each handler has a transaction.
func TestSmallPoolsHandleEvents(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		const events, groups = 10, 3
		other := d.Migrated(t, dialect.SetLog, dialect.SetInbox)
		_, err := other.Exec(`CREATE TABLE effects (topic VARCHAR(20) NOT NULL)`)
		check(t, err)
		for _, connections := range []int{1, 2, 3, 6} {
			db, topic := d.Open(t), event.NewTopic(fmt.Sprint("orders", connections), placed{})
			db.SetMaxOpenConns(connections)
			tr, err := sqllog.New(t.Context(), db, sqllog.WithPoll(10*time.Millisecond), sqllog.WithLogger(logger()))
			check(t, err)
			in, err := inbox.New(db)
			check(t, err)
			b, err := bus.New(tr, bus.WithInbox(in))
			check(t, err)
			for group := range groups {
				bus.Handle(b, topic, fmt.Sprint("group", group), func(ctx context.Context, _ placed) error {
					_, err := inbox.Tx(ctx).ExecContext(ctx, fmt.Sprintf(`INSERT INTO effects VALUES ('%s')`, topic.Name()))
					return err
				})
			}
			ctx, stop := context.WithCancel(t.Context())
			ended := make(chan error, 1)
			go func() { ended <- b.Run(ctx) }()
			for n := range events {
				check(t, b.Publish(t.Context(), topic, placed{fmt.Sprint(n)}))
			}
			await.That(t, fmt.Sprintf("all events are handled with %d connections", connections), func() bool {
				var n int
				check(t, other.QueryRow(fmt.Sprintf(`SELECT count(*) FROM effects WHERE topic = '%s'`, topic.Name())).Scan(&n))
				return n == events*groups
			})
			stop()
			check(t, <-ended)
			check(t, tr.Close())
		}
	})
}

// A server that has crashed may have lost the effects of messages whose position was not stored
// yet.
func TestMessagesAreReadAgainAfterTheServerHasCrashed(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		tr, err := sqllog.New(t.Context(), d.Migrated(t, dialect.SetLog), sqllog.WithCommitInterval(time.Hour), sqllog.WithLogger(logger()))
		check(t, err)
		defer func() { check(t, tr.Close()) }()
		out := subscribe(t, tr, "orders", "billing")
		check(t, tr.Publisher().Publish("orders", newMessage("a", "1"), newMessage("a", "2")))
		for range 2 {
			receive(t, out, "1")
			receive(t, out, "2")
			dropConnections(t, d)
		}
	})
}

// The database may have lost a stored position, and with it the effects of the latest messages.
func TestMessagesAreReadAgainIfTheirStoredPositionIsLost(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetLog)
		tr, err := sqllog.New(t.Context(), db, sqllog.WithLease(time.Hour), sqllog.WithCommitInterval(10*time.Millisecond), sqllog.WithLogger(logger()))
		check(t, err)
		defer func() { check(t, tr.Close()) }()
		out := subscribe(t, tr, "orders", "billing")
		check(t, tr.Publisher().Publish("orders", newMessage("a", "1")))
		receive(t, out, "1")
		await.Success(t, "the position is lost", func() error {
			n, err := dbpool.Changed(db.Exec(`UPDATE seambus_log_positions SET position = 0 WHERE position = 1`))
			if n == 0 {
				err = errors.Join(err, errors.New("it is not stored yet"))
			}
			return err
		})
		tr.Renew()
		receive(t, out, "1")
	})
}

// A pooler's connection does not break when the server behind it is replaced.
func TestMessagesAreReadAgainFromAnotherServerBehindAPooler(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		d, failOver := dialecttest.Replaceable(t, d)
		db := d.Migrated(t, dialect.SetLog)
		tr, err := sqllog.New(t.Context(), db, sqllog.WithPartitions(1), sqllog.WithPoll(10*time.Millisecond), sqllog.WithCommitInterval(10*time.Millisecond), sqllog.WithLogger(logger()))
		check(t, err)
		defer func() { check(t, tr.Close()) }()
		out := subscribe(t, tr, "orders", "billing")
		check(t, tr.Publisher().Publish("orders", newMessage("a", "1")))
		first := next(t, out) // while it is not acked, the position cannot be stored
		check(t, tr.Publisher().Publish("orders", newMessage("b", "2")))
		receive(t, out, "2")
		check(t, failOver())
		first.Ack()
		again := map[string]bool{}
		for range 2 {
			msg := next(t, out)
			again[msg.UUID] = true
			msg.Ack()
		}
		if !again["1"] || !again["2"] {
			t.Errorf("got %v again, want 1 and 2", again)
		}
	})
}

// The end of the context ends the subscription while Drain still stores its positions.
func TestSubscriptionMayEndDuringDrain(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetLog)
		tr, err := sqllog.New(t.Context(), db, sqllog.WithCommitInterval(time.Hour), sqllog.WithLogger(logger()))
		check(t, err)
		for n := range 10 {
			sub, err := tr.Subscriber(transport.SubscriberConfig{Group: "billing"})
			check(t, err)
			ctx, end := context.WithCancel(t.Context())
			out, err := sub.Subscribe(ctx, "orders")
			check(t, err)
			check(t, tr.Publisher().Publish("orders", newMessage("a", fmt.Sprint(n))))
			receive(t, out, fmt.Sprint(n))
			go end()
			check(t, sub.Drain(t.Context()))
			check(t, sub.Close())
			if lag, err := tr.Lag(t.Context(), "orders", "billing"); lag != 0 || err != nil {
				t.Errorf("after Drain %d messages are left, %v", lag, err)
			}
		}
		check(t, tr.Close())
		if n := db.Stats().InUse; n != 0 {
			t.Errorf("%d connections are in use after Close", n)
		}
	})
}

func TestSlowRoundDoesNotCostThePositionsAtTheEnd(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetLog)
		tr, err := sqllog.New(t.Context(), db, sqllog.WithLease(time.Hour), sqllog.WithCommitInterval(time.Hour), sqllog.WithLogger(logger()))
		check(t, err)
		defer func() { check(t, tr.Close()) }()
		sub, err := tr.Subscriber(transport.SubscriberConfig{Group: "billing"})
		check(t, err)
		out, err := sub.Subscribe(t.Context(), "orders")
		check(t, err)
		check(t, tr.Publisher().Publish("orders", newMessage("a", "1")))
		receive(t, out, "1")

		blocker, err := d.Open(t).BeginTx(t.Context(), nil)
		check(t, err)
		_, err = blocker.Exec(`UPDATE seambus_log_members SET member = member`)
		check(t, err)
		go func() {
			await.Work(1500 * time.Millisecond)
			_ = blocker.Rollback()
		}()
		tr.Renew()
		await.That(t, "a round has begun", tr.Renewing)
		check(t, sub.Drain(t.Context()))
		if lag, err := tr.Lag(t.Context(), "orders", "billing"); lag != 0 || err != nil {
			t.Errorf("after Drain %d messages are left, %v", lag, err)
		}
	})
}

// The old connection is the only witness of a crash or a failover.
func TestMessagesAreReadAgainIfTheNextConnectionFollowsACrash(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetLog)
		dbpool.Of(db).Describe(dbpool.Settings{Lifetime: time.Second})
		tr, err := sqllog.New(t.Context(), db, sqllog.WithLease(time.Hour), sqllog.WithCommitInterval(time.Hour), sqllog.WithLogger(logger()))
		check(t, err)
		defer func() {
			check(t, tr.Close())
			if n := db.Stats().InUse; n != 0 {
				t.Errorf("%d connections are in use after Close", n)
			}
		}()
		out := subscribe(t, tr, "orders", "billing")
		check(t, tr.Publisher().Publish("orders", newMessage("a", "1")))
		receive(t, out, "1")
		dropConnections(t, d) // the member is idle, and sends no statement
		receive(t, out, "1")
	})
}
