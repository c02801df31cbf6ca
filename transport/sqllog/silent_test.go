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
