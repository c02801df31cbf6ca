package verify_test

import (
	"context"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/verifytest"
	"github.com/seambus/seambus/saga"
)

func TestDeadlineThatARestoreHasTakenBackIsNoOrphan(t *testing.T) {
	bubble(t, func(s *verifytest.Scene) {
		type instance = saga.Instance[struct{}]
		b, err := bus.New(s.Broker, bus.WithInbox(s.Inbox), bus.WithLogger(verifytest.Quiet))
		s.Must(err)
		s.Must(saga.Saga[struct{}]{Name: "billing", Steps: []saga.Step[struct{}]{
			saga.Start(verifytest.Orders, verifytest.Changed.PartitionKey, func(_ context.Context, in *instance, _ verifytest.Changed) error {
				in.SetDeadline("payment", in.Time().Add(time.Second))
				return nil
			}),
			saga.Ignore[struct{}, verifytest.Viewed](verifytest.Orders),
			saga.OnDeadline("payment", func(context.Context, *instance) error { return nil }),
		}}.Register(b, s.Outbox))
		s.Background(b.Run)
		await.Receive(s, "the bus is ready", b.Ready())
		s.Await(`SELECT count(*) FROM seambus_retentions WHERE types IS NOT NULL`, "2")
		s.Publish("a1 b1")
		s.Await(`SELECT count(*) FROM seambus_inbox`, "4")

		s.Exec(`DELETE FROM seambus_outbox WHERE partition_key = 'b'`)
		s.Options.Topics = []string{"billing-deadlines"}
		s.Want("complete Applied=1")
		s.Options.Topics = []string{"orders"}
		s.Want("missing Applied=1 Orphans=1")
	})
}
