package sqs_test

import (
	"testing"
	"testing/synctest"

	"github.com/seambus/seambus/internal/testkit/fakeaws"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/standbytest"
	"github.com/seambus/seambus/transport/sqs"
)

func TestOthersTakeOverFromAMemberOnStandby(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { standbytest.OthersTakeOver(t, standbyBroker(t)) })
}

func TestMessagesAreReturnedOnceIfAllMembersAreOnStandby(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { standbytest.NothingMoves(t, standbyBroker(t)) })
}

func TestMemberOnStandbyKeepsItsCallsForTenMinutes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { standbytest.CallsStay(t, standbyBroker(t)) })
}

func standbyBroker(t *testing.T) standbytest.Broker {
	t.Helper()
	b := fakeaws.New()
	return standbytest.Broker{Topic: "orders", Open: func() transport.Transport {
		tr, err := sqs.New(b, sqs.WithCreate(), sqs.WithSoleGroup(standbytest.Group))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { tr.Close() })
		return tr
	}}
}
