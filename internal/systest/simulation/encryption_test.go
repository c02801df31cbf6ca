package simulation_test

import (
	"testing"

	"github.com/seambus/seambus/internal/systest/model"
	"github.com/seambus/seambus/internal/systest/simulation"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

func TestErrorsOfPlainEventsDoNotCountAsContentOfEncryptedEvents(t *testing.T) {
	t.Parallel()
	h := simulation.Run(t, dialecttest.SQLite(t), simulation.CrashWhilePlainEventsFail(), *patience)
	if found := model.Check(h); len(found) > 0 {
		t.Errorf("%s%s", found[0].Rule, report(h, found))
	}
}
