package simulation_test

import (
	"testing"

	"github.com/seambus/seambus/internal/systest/model"
	"github.com/seambus/seambus/internal/systest/simulation"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

func TestADeadlineWaitsForAnEventOnABrokerThatItsProcessDoesNotRead(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	h := simulation.Run(t, dialecttest.SQLite(t), simulation.CancellationOnTheNewBroker(), *patience)
	if found := model.Check(h); len(found) > 0 {
		t.Error(report(h, found))
	}
}
