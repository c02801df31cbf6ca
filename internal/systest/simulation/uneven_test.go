package simulation_test

import (
	"strings"
	"sync"
	"testing"

	"github.com/seambus/seambus/internal/systest/model"
	"github.com/seambus/seambus/internal/systest/simulation"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport/memory"
)

// uneven has the features that the tests with chosen seeds leave out.
const uneven = "backlogs,lost-database," + costly

func TestBacklogsKeepThePromises(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	const others = costly + ",sql,calls,watchers,sagas,swap,schedules,follow-ups,outages,rate-limit,late-start"
	n, plans := 1, simulation.Plans(strings.Split(others, ",")...)
	for !plans.Example(n).HasAll("backlogs", "crashes", "shutdowns", "schedule") {
		n++
	}
	h := simulation.Run(t, dialecttest.SQLite(t), plans.Example(n), *patience)
	if found := model.Check(h); len(found) > 0 {
		t.Fatalf("%s\n%v\nrepeat: make simulate DATABASE=sqlite SEED=%d WITHOUT=%s", report(h, found), plans.Example(n), n, others)
	}
	if h.HeldRows == 0 {
		t.Errorf("no relay has held the rows of a backlog in seed %d: choose another seed", n)
	}
}

// Each history waits for some tens of seconds, so all run at the same time.
func TestOthersGoOnBesideAProcessWithoutItsDatabase(t *testing.T) {
	testlevel.All(t)
	t.Parallel()
	var wg sync.WaitGroup
	for name, mode := range map[string]memory.Mode{"memory": 0, "kafka": memory.Kafka} {
		wg.Go(func() {
			t.Run(name, func(t *testing.T) {
				h := simulation.Run(t, dialecttest.Postgres(t), simulation.OneProcessLosesItsDatabase(mode), *patience)
				if found := model.Check(h); len(found) > 0 {
					t.Fatalf("%s%s", found[0].Rule, report(h, found))
				}
				if len(h.Isolations) != 1 || len(h.Isolations[0].During) == 0 || len(h.Isolations[0].After) == 0 {
					t.Errorf("the process has not lost its database: %+v", h.Isolations)
				}
			})
		})
	}
	wg.Wait()
}
