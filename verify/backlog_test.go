package verify_test

import (
	"context"
	"database/sql"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/verifytest"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
)

// countsOnly is a durable broker that reports how many events wait, but neither their IDs nor their
// age, like SQS and RabbitMQ.
type countsOnly struct {
	transport.Transport
	lag *atomic.Int64
}

func (countsOnly) Capabilities() transport.Capabilities {
	return transport.Capabilities{Name: "counts-only", Durable: true}
}

func (c countsOnly) Lag(context.Context, string, string) (int64, error) { return c.lag.Load(), nil }

// withBacklog calls fn when the group has handled a1, and has then kept running for three sweeps
// while a2 was waiting on the broker.
func withBacklog(t *testing.T, fn func(s *verifytest.Scene, lag *atomic.Int64), opts ...inbox.Option) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		lag := new(atomic.Int64)
		s := verifytest.NewScene(t, dialecttest.SQLite(t), func(*testing.T, *sql.DB) transport.Transport { return countsOnly{memory.New(), lag} })
		s.Virtual = true
		var err error
		s.Inbox, err = inbox.New(s.DB, append(opts, inbox.WithSweepInterval(time.Minute))...)
		s.Must(err)
		s.Start()
		s.Publish("a1")
		s.Applied("a1")
		await.Virtual(90 * time.Second)
		lag.Store(1)
		s.Publish("a2!") // the scene never delivers it
		await.Virtual(3 * time.Minute)
		fn(s, lag)
	})
}

func TestEventThatWaitsLongerThanTheIDRetentionIsNotComplete(t *testing.T) {
	withBacklog(t, func(s *verifytest.Scene, lag *atomic.Int64) {
		s.Want("unknown Unknown=1", "its ID may have been deleted")

		lag.Store(0)
		await.Virtual(time.Minute)
		s.Want("complete")
	}, inbox.WithRetention(time.Minute), inbox.WithStrictRetention())
}

func TestRepairLeavesABacklogOfUnknownAgeToTheNextService(t *testing.T) {
	withBacklog(t, func(s *verifytest.Scene, lag *atomic.Int64) {
		s.Stop()
		d, err := dialect.For(s.DB)
		s.Must(err)
		store, err := inboxstore.Open(s.Context(), s.DB, d, sql.LevelDefault)
		s.Must(err)
		billing := inboxstore.Subscription{Group: "billing", Topic: "orders"}
		reading, err := store.Subscriptions.Reading(s.Context(), billing)
		s.Must(err)
		s.Must(store.Subscriptions.Retire(s.Context(), billing, reading))

		lag.Store(0) // another service has handled a2
		await.Virtual(time.Minute)
		s.Start()
		s.Repair(verifytest.Signed, "unknown Applied=1 Unknown=1")
	})
}
