package sqllog_test

import (
	"database/sql"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqllog"
)

// Each call under this patience is repeated until it succeeds, because a busy machine may miss it.
const shortPatience = 1500 * time.Millisecond

// openImpatient is openQuiet with shortPatience.
func openImpatient(t *testing.T, db *sql.DB) (tr *sqllog.Transport) {
	t.Helper()
	await.Success(t, "the transport opens", func() (err error) {
		tr, err = sqllog.New(t.Context(), db, append(quiet(), sqllog.WithPatience(shortPatience))...)
		return err
	})
	t.Cleanup(func() { check(t, tr.Close()) })
	return tr
}

// The lease is an hour, so only the pool's deadline ends the member's statement. On PostgreSQL the
// polls are rare then, so the listener must notice the silence too.
func TestSubscriptionContinuesAfterItsConnectionsWentSilent(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		publisher := openQuiet(t, d.Migrated(t, dialect.SetLog)).Publisher()
		check(t, publisher.Publish("orders", newMessage("a", "1")))
		behind, proxy := dialecttest.Behind(t, d)
		tr := openImpatient(t, behind.Open(t))
		defer proxy.Cut()
		var out <-chan *message.Message
		await.Success(t, "the group subscribes", func() error {
			sub, err := tr.Subscriber(transport.SubscriberConfig{Group: "billing"})
			check(t, err)
			out, err = sub.Subscribe(t.Context(), "orders")
			return err
		})
		receive(t, out, "1")
		proxy.Silence()
		check(t, publisher.Publish("orders", newMessage("a", "2")))
		receiveUntil(t, out, "2")
	})
}

// The process has locked the partition, and its INSERT never arrives. All transactions of the
// transport begin in the same way.
func TestFrozenPublisherDoesNotStopOthers(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		healthy := openQuiet(t, d.Migrated(t, dialect.SetLog)).Publisher()
		check(t, healthy.Publish("orders", newMessage("a", "1")))
		behind, proxy := dialecttest.Behind(t, d)
		frozen := openImpatient(t, behind.Open(t)).Publisher()
		defer proxy.Cut()
		proxy.SilenceOn("the frozen one")
		await.That(t, "the publisher is frozen", func() bool {
			return frozen.Publish("orders", newMessage("a", "the frozen one")) != nil && proxy.IsSilent()
		})
		await.Success(t, "another one publishes", func() error { return healthy.Publish("orders", newMessage("a", "2")) })
	})
}

// awaitRenewals returns when the renewer has renewed all leases twice, in the database and in the process.
// The test starts each renewal, because the lease is an hour. The process takes the time that its read
// needs off the lease, so a slow renewal may not move the end that it knows. Then the next one must.
func awaitRenewals(t *testing.T, tr *sqllog.Transport, admin *sql.DB) {
	t.Helper()
	const firstEnd = `SELECT min(expires_at) FROM seambus_log_members`
	for range 2 {
		known := tr.LeaseEnd()
		await.That(t, "the leases are renewed in the process", func() bool {
			stored := column(t, admin, firstEnd)
			tr.StartRenewal()
			await.That(t, "the leases are renewed in the database", func() bool { return column(t, admin, firstEnd) != stored })
			return tr.LeaseEnd() > known
		})
	}
}

// No deadline ends the silent statement here. With a full pool, members send all statements on the kept connection.
func TestLeasesAreRenewedWhileOneConnectionIsSilent(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		admin := d.Migrated(t, dialect.SetLog)
		for _, c := range []struct {
			name, text string
			onKept     bool
			send       func(*sqllog.Transport)
		}{
			{"the renewer's renewal", "UPDATE seambus_log_members", false, (*sqllog.Transport).StartRenewal},
			{"the renewer's read", "FROM seambus_log_positions o", false, (*sqllog.Transport).StartRenewal},
			{"a member's renewal", "UPDATE seambus_log_members", false, (*sqllog.Transport).Renew},
			{"a member's read", "FROM seambus_log WHERE", false, func(tr *sqllog.Transport) { tr.Look("orders") }},
			{"a member's renewal on the kept connection", "UPDATE seambus_log_members", true, (*sqllog.Transport).Renew},
			{"a commit on the kept connection", "COMMIT", true, (*sqllog.Transport).ReadAgain},
		} {
			t.Run(c.name, func(t *testing.T) {
				tr, db, proxy := twoMembersBehindAProxy(t, d, admin)
				free := func() {}
				if c.onKept {
					free = fillPool(t, d, db)
				}
				proxy.SilenceOn(c.text)
				c.send(tr)
				await.That(t, "a connection is silent", proxy.IsSilent)
				free()
				awaitRenewals(t, tr, admin)
			})
		}
	})
}

// twoMembersBehindAProxy returns a transport with the smallest pool that the manual allows.
func twoMembersBehindAProxy(t *testing.T, d dialecttest.Database, admin *sql.DB) (*sqllog.Transport, *sql.DB, *dialecttest.Proxy) {
	t.Helper()
	_, err := admin.Exec(`DELETE FROM seambus_log_members`)
	check(t, err)
	behind, proxy := dialecttest.Behind(t, d)
	if d.Name == dialect.Postgres {
		behind.DSN += "&default_query_exec_mode=exec" // so the proxy sees the text of each statement
	}
	db := behind.Open(t)
	db.SetMaxOpenConns(6)
	tr := openQuiet(t, db, sqllog.WithPatience(time.Hour), sqllog.WithPoll(time.Hour), sqllog.WithPoolWait(200*time.Millisecond))
	subscribe(t, tr, "orders", "billing")
	subscribe(t, tr, "refunds", "billing")
	await.That(t, "the members have their partitions", func() bool { return tr.Owned() == 2 })
	t.Cleanup(func() {
		tr.Crash("billing")
		proxy.Cut()
	})
	return tr, db, proxy
}

// Only the kept connection's place in the pool is left. But a server that is just slow must not make all
// members read again.
func TestSilentKeptConnectionOfAFullPoolIsGivenUpBeforeALeaseEnds(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		admin := d.Migrated(t, dialect.SetLog)
		tr, db, proxy := twoMembersBehindAProxy(t, d, admin)
		fillPool(t, d, db)
		proxy.SilenceOn("expires_at < ")
		tr.StartRenewal()
		await.That(t, "the kept connection is silent", proxy.IsSilent)
		tr.Age(30 * time.Minute)
		if tr.GivesUpKeptConnection() {
			t.Error("the kept connection is given up although half of the lease is left")
		}
		tr.Age(11 * time.Minute)
		awaitRenewals(t, tr, admin)
	})
}

// The transport cannot tell an overloaded server from one that has crashed. So it repeats a message whose
// position is not stored, and does so before the next one of its key.
func TestServerThatAnswersTooLateCausesARedeliveryInOrder(t *testing.T) {
	t.Parallel()
	d := dialecttest.MySQL(t)
	publisher := openQuiet(t, d.Migrated(t, dialect.SetLog)).Publisher()
	check(t, publisher.Publish("orders", newMessage("a", "1")))
	behind, proxy := dialecttest.Behind(t, d)
	db := behind.Open(t)
	db.SetMaxOpenConns(6)
	tr := openQuiet(t, db, sqllog.WithPatience(time.Hour), sqllog.WithPoll(time.Hour))
	defer proxy.Cut()
	defer tr.Crash("billing")
	out := subscribe(t, tr, "orders", "billing")
	receive(t, out, "1")

	fillPool(t, d, db)
	proxy.SilenceOn("expires_at < ")
	tr.StartRenewal()
	await.That(t, "the kept connection waits for an answer", proxy.IsSilent)
	check(t, publisher.Publish("orders", newMessage("a", "2")))
	tr.Age(41 * time.Minute) // less than a third of the lease is left
	tr.StartRenewal()
	receive(t, out, "1")
	receive(t, out, "2")
}
