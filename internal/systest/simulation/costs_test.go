package simulation_test

import (
	"testing"
	"time"

	"github.com/seambus/seambus/internal/systest/model"
	"github.com/seambus/seambus/internal/systest/simulation"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// costly has the features that rule out others, so that their plan is drawn again.
const costly = "unordered,filter,dead-letter-topic,crowds,rollouts,shared-ids,large-payloads"

func TestManyEventsWithOneFateCostFewCallsAndLittleTime(t *testing.T) {
	t.Parallel()
	for name, plan := range map[string]*simulation.Plan{
		"failing key":         simulation.FailingKeyWithoutOrder(),
		"outage of one key":   simulation.OutageWithoutOrder(1, 24, time.Minute),
		"outage of many keys": simulation.OutageWithoutOrder(6, 12, 3*time.Minute),
		"filter":              simulation.ChangeOfBrokerWithoutRecords("filter"),
		"dead letter topic":   simulation.ChangeOfBrokerWithoutRecords("dead-letter-topic"),
	} {
		t.Run(name, func(t *testing.T) {
			h := simulation.Run(t, dialecttest.SQLite(t), plan, *patience)
			if found := model.Check(h); len(found) > 0 {
				t.Errorf("%s%s", found[0].Rule, report(h, found))
			}
			t.Logf("%d calls for %d events", len(h.Calls), len(h.Writes))
			if len(h.Calls)+len(h.Exits) <= len(h.Writes) {
				t.Errorf("%d events have had only %d calls and %d ends without a record", len(h.Writes), len(h.Calls), len(h.Exits))
			}
		})
	}
}
