package memory_test

import (
	"testing"
	"testing/synctest"

	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/standbytest"
	"github.com/seambus/seambus/transport/memory"
)

func TestOthersTakeOverFromAMemberOnStandby(t *testing.T) {
	t.Parallel()
	onEachQueue(t, standbytest.OthersTakeOver)
}

func TestNothingMovesIfAllMembersAreOnStandby(t *testing.T) {
	t.Parallel()
	onEachQueue(t, standbytest.NothingMoves)
}

func onEachQueue(t *testing.T, test func(*testing.T, standbytest.Broker)) {
	t.Helper()
	for name, opts := range map[string][]memory.Option{"direct": nil, "SQS": {memory.WithStrict(memory.SQS)}, "Kafka": {memory.WithStrict(memory.Kafka)}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				tr := memory.New(opts...)
				t.Cleanup(func() { tr.Close() })
				b := standbytest.Broker{Topic: "orders", Open: func() transport.Transport { return tr }}
				if name == "Kafka" {
					b.Marked = func() bool { synctest.Wait(); return true }
				}
				test(t, b)
			})
		})
	}
}
