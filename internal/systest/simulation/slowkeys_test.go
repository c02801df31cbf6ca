package simulation_test

import (
	"testing"

	"github.com/seambus/seambus/internal/systest/model"
	"github.com/seambus/seambus/internal/systest/simulation"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

func TestSlowKeyKeepsItsOrderAndDelaysNoOtherKey(t *testing.T) {
	t.Parallel()
	for _, crashes := range []bool{false, true} {
		h := simulation.Run(t, dialecttest.SQLite(t), simulation.SlowKeyBeforeOthers(crashes), *patience)
		if found := model.Check(h); len(found) > 0 {
			t.Fatalf("%s%s", found[0].Rule, report(h, found))
		}
	}
}
