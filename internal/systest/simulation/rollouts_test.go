package simulation_test

import (
	"slices"
	"testing"

	"github.com/seambus/seambus/internal/systest/model"
	"github.com/seambus/seambus/internal/systest/simulation"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

func TestARolloutAndSharedIDsKeepThePromises(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		h := simulation.Run(t, d, simulation.RolloutWithSharedIDs(), *patience)
		if found := model.Check(h); len(found) > 0 {
			t.Fatalf("%s%s", found[0].Rule, report(h, found))
		}
		healed := slices.ContainsFunc(h.Orders, func(o model.Order) bool { return o.Automatic })
		if !healed || len(h.End.Effects) != 6 {
			t.Errorf("automatic redrive: %t, effects: %v; want one, and all six events", healed, h.End.Effects)
		}
	})
}
