package simulation_test

import (
	"testing"

	"github.com/seambus/seambus/internal/systest/model"
	"github.com/seambus/seambus/internal/systest/simulation"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

func TestEventThatKillsItsProcessHarmsNoOtherEvent(t *testing.T) {
	t.Parallel()
	h := simulation.Run(t, dialecttest.SQLite(t), simulation.EventThatKillsItsProcess(), *patience)
	if found := model.Check(h); len(found) > 0 {
		t.Fatalf("%s%s", found[0].Rule, report(h, found))
	}
	if e := h.End.Effects; len(e) != 3 || !disturbedBy(h, "crashes") {
		t.Errorf("the effects are %v, want those of the three other events after crashes", e)
	}
}
