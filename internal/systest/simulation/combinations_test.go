package simulation_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/internal/systest/model"
	"github.com/seambus/seambus/internal/systest/simulation"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

// later has the features that came after most seeds of this file were chosen.
const later = "sql,calls,watchers,run-now," + uneven

// The fixed seeds of TestRandomHistoriesKeepThePromises seldom have these combinations.
func TestRareCombinationsKeepThePromises(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	for _, c := range []struct {
		features string
		seed     int // the search for a plan with the features begins here
		happened func(*model.History) bool
	}{
		{"sagas,erase,verify,swap,encryption", 553, func(h *model.History) bool {
			return slices.ContainsFunc(h.Erasures, func(e model.Erasure) bool { return e.Instance })
		}},
		{"swap,inbox-retention,second-try", 975, func(h *model.History) bool { return len(h.SecondTries) > 0 }},
		{"consumer-restore,producer-restore,verify,versions", 574, func(h *model.History) bool { return len(h.Restores) == 2 }},
		{"begin-with-new,backfill,verify", 1, func(h *model.History) bool {
			return slices.ContainsFunc(h.Groups, func(g model.Group) bool { return g.LeavesOut })
		}},
		// The next two notice an id that changes when its event is recorded again after the restore.
		{"schedules,producer-restore", 21476079, func(h *model.History) bool {
			return len(h.Restores) > 0 && len(h.End.Ticks) > 1
		}},
		{"follow-ups,consumer-restore", 458487249, func(h *model.History) bool {
			return len(h.Restores) > 0 && len(h.End.FollowUps) > 0
		}},
		{"late-start,verify", 974, func(h *model.History) bool { return len(h.Traces) > 0 }},
	} {
		t.Run(c.features, func(t *testing.T) {
			n := c.seed
			for !simulation.Plans(strings.Split(later, ",")...).Example(n).HasAll(strings.Split(c.features, ",")...) {
				n++
			}
			plan := simulation.Plans(strings.Split(later, ",")...).Example(n)
			h := simulation.Run(t, dialecttest.SQLite(t), plan, *patience)
			if found := model.Check(h); len(found) > 0 {
				t.Errorf("%s\n%v\nrepeat: make simulate DATABASE=sqlite SEED=%d WITHOUT=%s", report(h, found), plan, n, later)
			}
			if !c.happened(h) {
				t.Errorf("the steps of these features had no effect in seed %d: choose another seed", n)
			}
		})
	}
}

// Whether the random histories have these situations depends on timing.
func TestArrangedHistoriesKeepThePromises(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		open func(testing.TB) dialecttest.Database
		plan *simulation.Plan
	}{
		"calls":       {dialecttest.SQLite, simulation.CopyAfterKeptResults()},
		"writes":      {dialecttest.Postgres, simulation.CopyAfterKeptResults()},
		"batches":     {dialecttest.Postgres, simulation.ArrangedBatches()},
		"two brokers": {dialecttest.SQLite, simulation.OneOfTwoBrokersFails()},
		"watchers":    {dialecttest.SQLite, simulation.PageWithAStaleEvent()},
		"follow-ups":  {dialecttest.SQLite, simulation.FollowUpsBeforeARestore()},
	} {
		t.Run(name, func(t *testing.T) {
			h := simulation.Run(t, c.open(t), c.plan, *patience)
			if found := model.Check(h); len(found) > 0 {
				t.Errorf("%s%s", found[0].Rule, report(h, found))
			}
		})
	}
}

// The plan has no other feature that cancels a handler.
func TestHandlersOnThePoolOfPgxAreCancelledInStatements(t *testing.T) {
	t.Parallel()
	const others = uneven + ",sql,run-now,watchers,calls,crashes,lost-leases,shutdowns,late-start,consumer-restore,producer-restore,swap,serializable,slow-renewals"
	n, plans := 1, simulation.Plans(strings.Split(others, ",")...)
	for !plans.Example(n).HasAll("pgxpool", "cancelled-statements", "batches", "two-services") {
		n++
	}
	h := simulation.Run(t, dialecttest.Postgres(t), plans.Example(n), *patience)
	if found := model.Check(h); len(found) > 0 {
		t.Errorf("%s\n%v\nrepeat: make simulate DATABASE=postgres SEED=%d WITHOUT=%s", report(h, found), plans.Example(n), n, others)
	}
	lost := slices.ContainsFunc(h.Disturbances, func(d model.Disturbance) bool { return strings.HasSuffix(d.What, "in a statement") })
	if !lost || !slices.ContainsFunc(h.Calls, func(c model.Call) bool { return c.Result == model.Interrupted }) {
		t.Errorf("no handler was cancelled in seed %d: choose another seed", n)
	}
}

func TestALateCommitBesideIdleRelaysKeepsThePromises(t *testing.T) {
	t.Parallel()
	const others = uneven + ",sql,watchers,calls,rollbacks,serializable,sagas,swap,outages,slow-renewals,late-start,long-delays,rate-limit,schedules"
	n, plans := 1, simulation.Plans(strings.Split(others, ",")...)
	for !plans.Example(n).HasAll("late-commits") {
		n++
	}
	h := simulation.Run(t, dialecttest.Postgres(t), plans.Example(n), *patience)
	if found := model.Check(h); len(found) > 0 {
		t.Errorf("%s\n%v\nrepeat: make simulate DATABASE=postgres SEED=%d WITHOUT=%s", report(h, found), plans.Example(n), n, others)
	}
	if !slices.ContainsFunc(h.Writes, func(w model.Write) bool { return w.Key == "late" }) {
		t.Errorf("no transaction has committed late in seed %d: choose another seed", n)
	}
}

func TestARepairOnAnOpaqueBrokerKeepsThePromises(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	const others, n = uneven + ",sql,watchers,calls,sagas,swap,producer-restore,inbox-retention,outbox-retention,decoders,outages", 13
	plan := simulation.Plans(strings.Split(others, ",")...).Example(n)
	h := simulation.Run(t, dialecttest.SQLite(t), plan, *patience)
	if found := model.Check(h); len(found) > 0 {
		t.Errorf("%s\n%v\nrepeat: make simulate DATABASE=sqlite SEED=%d WITHOUT=%s", report(h, found), plan, n, others)
	}
	if !plan.HasAll("opaque-broker") || len(h.Restores) == 0 || len(h.Lost) == 0 || len(h.Ages) == 0 {
		t.Errorf("seed %d has no restore, loss or age on an opaque broker: choose another seed", n)
	}
}

// The group has begun with snapshots, and older scheduled events still wait on the broker.
func TestARepairOvertakesEventsFromBeforeTheGroupOnlyOnRequest(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	const n = 787470061
	plan := simulation.Plans(strings.Split("sql,"+uneven, ",")...).Example(n)
	h := simulation.Run(t, dialecttest.SQLite(t), plan, *patience)
	if found := model.Check(h); len(found) > 0 {
		t.Fatalf("%s%s\n%v\nrepeat: make simulate DATABASE=sqlite SEED=%d WITHOUT=sql,%s", found[0].Rule, report(h, found), plan, n, uneven)
	}
	if !slices.ContainsFunc(h.Repaired, forced) {
		t.Errorf("seed %d has no repair out of order: choose another seed", n)
	}
}

func forced(r model.Repaired) bool { return r.Forced }

func TestTheRunbookRepairsAnEventThatADueOneHasPassed(t *testing.T) {
	t.Parallel()
	h := simulation.Run(t, dialecttest.Postgres(t), simulation.RepairOfAnEventThatADueOneHasPassed(), *patience)
	if found := model.Check(h); len(found) > 0 {
		t.Fatal(report(h, found))
	}
	refused := slices.ContainsFunc(h.Comparisons, func(c model.Comparison) bool { return c.Rows[0].Refused == 1 })
	if !refused || slices.ContainsFunc(h.Repaired, forced) {
		t.Errorf("refused first: %t, repaired: %+v; want a refusal, and no exemption from the order", refused, h.Repaired)
	}
}

// The repair cannot tell the event of a late commit from the late copy of a lost event, so it goes by the numbers.
func TestARepairGivesConcurrentEventsThatStillWaitByTheirNumbers(t *testing.T) {
	t.Parallel()
	for name, plan := range map[string]*simulation.Plan{
		"restore": simulation.RestoreWhileConcurrentEventsWait(),
		"loss":    simulation.LossBehindConcurrentEvents(),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := simulation.Run(t, dialecttest.Postgres(t), plan, *patience)
			if found := model.Check(h); len(found) > 0 {
				t.Fatal(report(h, found))
			}
			if sent, applied := h.Sends[0].Name, h.End.Effects[0].ID; sent != "e2" || applied != "e1" {
				t.Errorf("%s was sent first, and %s applied first; want the scheduled e2, and the recorded e1", sent, applied)
			}
		})
	}
}

func TestDeadlinesOnAnOpaqueBrokerKeepThePromises(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	const n = 257262396
	plan := simulation.Plans(strings.Split(later, ",")...).Example(n)
	h := simulation.Run(t, dialecttest.SQLite(t), plan, *patience)
	if found := model.Check(h); len(found) > 0 {
		t.Errorf("%s\n%v\nrepeat: make simulate DATABASE=sqlite SEED=%d WITHOUT=%s", report(h, found), plan, n, later)
	}
	if !plan.HasAll("opaque-broker", "sagas") || len(h.Sagas) == 0 {
		t.Errorf("seed %d has no saga on an opaque broker: choose another seed", n)
	}
}

// The reader of follow-up events parks them during an outage that lasts longer than all other work.
func TestAHistoryWaitsForFollowUpEventsThatAreParked(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	const n = 610248593
	plan := simulation.Plans(strings.Split(later, ",")...).Example(n)
	h := simulation.Run(t, dialecttest.SQLite(t), plan, *patience)
	if found := model.Check(h); len(found) > 0 {
		t.Errorf("%s\n%v\nrepeat: make simulate DATABASE=sqlite SEED=%d WITHOUT=%s", report(h, found), plan, n, later)
	}
	if !plan.HasAll("follow-ups", "outages", "long-delays") || len(h.End.FollowUps) == 0 {
		t.Errorf("seed %d has no follow-up events in an outage: choose another seed", n)
	}
}

// The parked event of a cancelled deadline changes no instance, but verify counts it. It is tried at growing
// intervals, so some of these histories would end between two tries.
func TestAHistoryWaitsForDeadlinesThatAreParked(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	for till := 6 * time.Second; till < 7*time.Second; till += 200 * time.Millisecond {
		t.Run(till.String(), func(t *testing.T) {
			h := simulation.Run(t, dialecttest.SQLite(t), simulation.DeadlineBehindItsCancellation(till), *patience)
			if found := model.Check(h); len(found) > 0 {
				t.Error(report(h, found))
			}
			if h.MaxParkedSagaEvents != 2 {
				t.Errorf("%d events were parked, want the cancellation and the deadline", h.MaxParkedSagaEvents)
			}
		})
	}
}

func TestHandlersWithTwoStepsKeepThePromises(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	const others = uneven + ",sql,watchers,sagas,swap,schedules,inbox-retention,consumer-restore,producer-restore,rate-limit"
	// Few seeds keep a result between two attempts, because a lost connection does not end the attempt.
	n, plans := 804, simulation.Plans(strings.Split(others, ",")...)
	for !plans.Example(n).HasAll("calls", "broken-connections", "late-copies", "outages", "error", "permanent", "crashes") {
		n++
	}
	h := simulation.Run(t, dialecttest.SQLite(t), plans.Example(n), *patience)
	if found := model.Check(h); len(found) > 0 {
		t.Errorf("%s\n%v\nrepeat: make simulate DATABASE=sqlite SEED=%d WITHOUT=%s", report(h, found), plans.Example(n), n, others)
	}
	keptResult := func(try model.Try) bool { return len(try.Steps) > 0 && try.Steps[0].Input != 0 }
	if !t.Failed() && !slices.ContainsFunc(h.Tries, keptResult) {
		t.Errorf("no attempt has used the result of an earlier one in seed %d: choose another seed", n)
	}
}

func TestWatchersKeepThePromises(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	// These features are slow, start all processes again, or are further causes for OnMissed.
	const others = uneven + ",sql,calls,sagas,swap,schedules,follow-ups,consumer-restore,producer-restore,outages,rate-limit,missing-key,decoders,validate-panic"
	for name, c := range map[string]struct {
		with, without string
		cause         string // of OnMissed, as the plan's steps show it
	}{
		"healthy":     {"slow-watchers,versions,rollbacks,late-copies,panic", "erase,invalid", ""},
		"erased":      {"paused-copiers,erase", "invalid,reused-ids,crashes,shutdowns,late-start", "Erases:true"},
		"undecodable": {"invalid", "erase,crashes,shutdowns,late-start", "Record invalid"},
	} {
		t.Run(name, func(t *testing.T) {
			without := others + "," + c.without
			n, plans := 1, simulation.Plans(strings.Split(without, ",")...)
			for !plans.Example(n).HasAll(strings.Split("watchers,"+c.with, ",")...) || !strings.Contains(plans.Example(n).String(), c.cause) {
				n++
			}
			h := simulation.Run(t, dialecttest.SQLite(t), plans.Example(n), *patience)
			if found := model.Check(h); len(found) > 0 {
				t.Fatalf("%s%s\n%v\nrepeat: make simulate DATABASE=sqlite SEED=%d WITHOUT=%s", found[0].Rule, report(h, found), plans.Example(n), n, without)
			}
			if seen, told := len(h.Watching.Sights), len(h.Watching.Misses); seen == 0 || c.cause != "" && told == 0 {
				t.Errorf("seed %d has %d calls of watchers and %d of OnMissed: choose another seed", n, seen, told)
			}
		})
	}
}

func TestAnErasureBeforeTheCopyKeepsThePromises(t *testing.T) {
	t.Parallel()
	h := simulation.Run(t, dialecttest.SQLite(t), simulation.ErasureBeforeCopy(), *patience)
	if found := model.Check(h); len(found) > 0 {
		t.Fatalf("%s%s", found[0].Rule, report(h, found))
	}
	if sent, seen, told := len(h.Sends), len(h.Watching.Sights), len(h.Watching.Misses); sent == 0 || seen > 0 || told == 0 {
		t.Errorf("the history has %d messages, %d calls of watchers and %d of OnMissed, want a message and only OnMissed", sent, seen, told)
	}
}
