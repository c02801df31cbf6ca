package mail_test

import (
	"context"
	"testing"

	"go.uber.org/goleak"

	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/examples/fulfillment/contract"
	"github.com/seambus/seambus/examples/notifications/mail"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestReadyOrderGetsOneMailAfterEveryCrash(t *testing.T) {
	t.Parallel()
	bustest.EveryCrash(t, func(t *testing.T, k *bustest.Kit) {
		sent := make(map[string]bool) // by idempotency key, as in a mail service
		err := mail.Subscribe(t.Context(), k.DB(), k.Bus(), func(ctx context.Context, key string, _ int64, _ string) (string, error) {
			sent[key] = true
			return key, k.DB().PingContext(ctx) // the only connection is free during the call
		})
		if err != nil {
			t.Fatal(err)
		}
		k.Start()
		k.Record(contract.Orders,
			contract.OrderStatusChanged{ID: "7-2", OrderID: 7, Version: 2, Status: contract.Ready},
			contract.OrderStatusChanged{ID: "7-3", OrderID: 7, Version: 3, Status: contract.PickedUp})
		k.Settle()
		var stored int
		if err := k.DB().QueryRow(`SELECT count(*) FROM mails`).Scan(&stored); err != nil || stored != 1 || len(sent) != 1 {
			t.Errorf("%d mails sent and %d stored, %v; want 1 of each", len(sent), stored, err)
		}
	}, bustest.WithConfig("../kafka.yaml"))
}
