package simulation_test

import (
	"slices"
	"testing"

	"github.com/seambus/seambus/internal/systest/model"
	"github.com/seambus/seambus/internal/systest/simulation"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

func TestRolloutDuringCallsKeepsThePromises(t *testing.T) {
	t.Parallel()
	h := simulation.Run(t, dialecttest.SQLite(t), simulation.RolloutDuringCalls(), *patience)
	if found := model.Check(h); len(found) > 0 {
		t.Fatal(report(h, found))
	}
	duringACall := func(d model.Disturbance) bool {
		return d.Move && slices.ContainsFunc(h.Calls, func(c model.Call) bool { return c.Begin < d.At && d.At < c.End })
	}
	if !slices.ContainsFunc(h.Disturbances, duringACall) {
		t.Error("no partition has moved during a call")
	}
}
