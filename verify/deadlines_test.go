package verify_test

import (
	"context"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/saga"
)

func TestDeadlineThatARestoreHasTakenBackIsNoOrphan(t *testing.T) {
	bubble(t, func(s *scene) {
		type instance = saga.Instance[struct{}]
		b, err := bus.New(s.broker, bus.WithInbox(s.in), bus.WithLogger(quiet))
		s.must(err)
		s.must(saga.Saga[struct{}]{Name: "billing", Steps: []saga.Step[struct{}]{
			saga.Start(orders, changed.PartitionKey, func(_ context.Context, in *instance, _ changed) error {
				in.SetDeadline("payment", in.Time().Add(time.Second))
				return nil
			}),
			saga.Ignore[struct{}, viewed](orders),
			saga.OnDeadline("payment", func(context.Context, *instance) error { return nil }),
		}}.Register(b, s.box))
		s.background(b.Run)
		await.Receive(s, "the bus is ready", b.Ready())
		s.await(`SELECT count(*) FROM seambus_retentions WHERE types IS NOT NULL`, "2")
		s.publish("a1 b1")
		s.await(`SELECT count(*) FROM seambus_inbox`, "4")

		s.exec(`DELETE FROM seambus_outbox WHERE partition_key = 'b'`)
		s.options.Topics = []string{"billing-deadlines"}
		s.want("complete Applied=1")
		s.options.Topics = []string{"orders"}
		s.want("missing Applied=1 Orphans=1")
	})
}
