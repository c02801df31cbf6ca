package nats

import (
	"testing"

	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/standbytest"
)

func TestOthersTakeOverFromAMemberOnStandby(t *testing.T) {
	t.Parallel()
	standbytest.OthersTakeOver(t, standbyBroker(t))
}

func TestNothingMovesIfAllMembersAreOnStandby(t *testing.T) {
	t.Parallel()
	standbytest.NothingMoves(t, standbyBroker(t))
}

func standbyBroker(t *testing.T) standbytest.Broker {
	t.Helper()
	s := newServer(t, "").settings()
	admin := open(t, s)
	shows := func(fact func(*group) bool) func() bool {
		return func() bool {
			g, _, err := admin.look(t.Context(), "orders", standbytest.Group)
			return err == nil && fact(g)
		}
	}
	return standbytest.Broker{
		Topic:  "orders",
		Open:   func() transport.Transport { return open(t, s) },
		Marked: shows(func(g *group) bool { return len(g.staying()) == 1 }),
		Divided: shows(func(g *group) bool {
			owned := make(map[string]int)
			for _, p := range g.Partitions {
				owned[p.Owner]++
			}
			return len(owned) == 2 && owned[""] == 0 && owned[g.Partitions[0].Owner] == 2
		}),
	}
}
