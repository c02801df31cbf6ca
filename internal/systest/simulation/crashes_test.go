package simulation_test

import (
	"fmt"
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

func TestCrashLoopWithAnotherCauseHarmsNoEvent(t *testing.T) {
	t.Parallel()
	for killer, effects := range map[bool]int{false: 24, true: 23} {
		t.Run(fmt.Sprint("killer=", killer), func(t *testing.T) {
			t.Parallel()
			h := simulation.Run(t, dialecttest.SQLite(t), simulation.CrashLoopWithAnotherCause(6, killer), *patience)
			if found := model.Check(h); len(found) > 0 {
				t.Fatalf("%s%s", found[0].Rule, report(h, found))
			}
			if n := len(h.End.Effects); n != effects {
				t.Errorf("%d events have an effect, want %d", n, effects)
			}
		})
	}
}
