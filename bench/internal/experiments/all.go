//go:build !earlier

package experiments

import (
	"time"

	"github.com/seambus/seambus/bench/internal/frame"
)

// All returns every experiment, in the order of the run and of the report. The seconds are what a full
// run needs on two cores. The README shows a figure of fewer than nine rounds only with its range.
func All() []frame.Experiment {
	plan := func(e frame.Experiment, rounds, seconds int) frame.Experiment {
		e.Rounds, e.Time = rounds, time.Duration(seconds)*time.Second
		return e
	}
	return []frame.Experiment{
		plan(ordinaryGrowth(), 3, 200), // first, because it would count the server's cleanup after other experiments
		plan(wholePath(), 9, 275),
		plan(ordinaryNeighbours(), 3, 50),
		plan(wholePathFar(), 5, 90),
		plan(producerAlone(), 5, 35),
		plan(backlog(), 5, 75),
		plan(wholePathGroups(), 5, 75),
		plan(wholePathQuiet(), 3, 44),
		plan(wholePathKafka(), 3, 50),
		plan(distantBrokers(), 9, 120),
		plan(distantQueue(), 2, 65),
		plan(busyKey(), 3, 25),
		plan(slowKey(), 3, 80),
		plan(slowCalls(), 3, 60),
		plan(wholePathMariaDB(), 3, 25),
		plan(wholePathSQLite(), 5, 25),
		plan(bulks(), 5, 35),
		plan(tenReplicas(), 5, 100),
		plan(roundTrips(), 1, 1),
		plan(watchLatency(), 3, 25),
		plan(requestReply(), 3, 90),
		plan(backlogSaga(), 5, 50),
		plan(operatorCommands(), 9, 25),
		plan(recoveryRedrive(), 5, 65),
		plan(recoveryBackfill(), 5, 25),
		plan(recoveryIDs(), 1, 40),
		plan(backlogMemory(), 1, 100),
		plan(largeBacklog(), 3, 120),
		plan(largePath(), 5, 100),
		plan(bareClients(), 3, 25),
		plan(idleRoundTrips(), 5, 200),
		plan(manyLetters(), 1, 35),
		plan(ordinaryIdle(), 1, 195), // after all rates, because the server writes its large table for a long time
		plan(watchIdle(), 1, 18),
		plan(oldSnapshot(), 1, 18),
		plan(ordinaryDelay(), 3, 140),
	}
}
