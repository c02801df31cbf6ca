package simulation_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/seambus/seambus/internal/systest/model"
	"github.com/seambus/seambus/internal/systest/simulation"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

func TestQueuedStatementsKeepThePromises(t *testing.T) {
	t.Parallel()
	// These features are slow, or excuse a repeated call.
	const others = uneven + ",sql,watchers,sagas,swap,schedules,inbox-retention,consumer-restore,producer-restore,rate-limit,outages,late-commits,slow-renewals," +
		"late-start,long-delays,pause,serializable,verify"
	for name, n := range map[string]int{"held_keys": 1996, "rollbacks": 1268, "large_batches": 2478} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			plan := simulation.Plans(strings.Split(others, ",")...).Example(n)
			h := simulation.Run(t, dialecttest.Postgres(t), plan, *patience)
			if found := model.Check(h); len(found) > 0 {
				t.Fatalf("%s%s\n%v\nrepeat: make simulate DATABASE=postgres SEED=%d WITHOUT=%s", found[0].Rule, report(h, found), plan, n, others)
			}
			lostConnection := func(d model.Disturbance) bool { return strings.Contains(d.What, "terminating connection") }
			if !plan.HasAll("pgxbus", "late-copies", "error", "concurrency") || !slices.ContainsFunc(h.Disturbances, lostConnection) {
				t.Errorf("seed %d lacks a feature, or no queued statement has lost its connection: choose another seed", n)
			}
		})
	}
}
