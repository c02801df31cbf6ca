//go:build !earlier

package experiments

import (
	"time"

	"github.com/seambus/seambus/bench/internal/frame"
)

// All returns every experiment, in the order of the run and of the report. The seconds are the
// durations in results/latest.json, rounded up. The README shows a figure of fewer than nine rounds only
// with its range.
func All() []frame.Experiment {
	plan := func(e frame.Experiment, rounds, seconds int) frame.Experiment {
		e.Rounds, e.Time = rounds, time.Duration(seconds)*time.Second
		return e
	}
	return []frame.Experiment{
		plan(ordinaryGrowth(), 3, 167), // first, because it would count the server's cleanup after other experiments
		plan(wholePath(), 9, 131),
		plan(ordinaryNeighbours(), 3, 42),
		plan(wholePathFar(), 5, 54),
		plan(producerAlone(), 5, 18),
		plan(backlog(), 5, 45),
		plan(wholePathGroups(), 5, 42),
		plan(wholePathQuiet(), 3, 42),
		plan(wholePathKafka(), 3, 32),
		plan(distantBrokers(), 9, 120),
		plan(distantQueue(), 2, 62),
		plan(busyKey(), 3, 17),
		plan(slowKey(), 3, 65),
		plan(slowCalls(), 3, 44),
		plan(wholePathMariaDB(), 3, 9),
		plan(wholePathSQLite(), 5, 17),
		plan(bulks(), 5, 22),
		plan(tenReplicas(), 5, 72),
		plan(roundTrips(), 1, 1),
		plan(watchLatency(), 3, 29),
		plan(requestReply(), 3, 196),
		plan(backlogSaga(), 5, 34),
		plan(operatorCommands(), 9, 13),
		plan(recoveryRedrive(), 5, 109),
		plan(recoveryBackfill(), 5, 20),
		plan(recoveryIDs(), 1, 16),
		plan(backlogMemory(), 1, 77),
		plan(largeBacklog(), 3, 112),
		plan(largePath(), 5, 131),
		plan(bareClients(), 3, 19),
		plan(manyLetters(), 1, 17),
		plan(idleRoundTrips(), 5, 188),
		plan(ordinaryIdle(), 1, 179), // after all rates, because the server writes its large table for a long time
		plan(watchIdle(), 1, 19),
		plan(oldSnapshot(), 1, 17),
		plan(ordinaryDelay(), 3, 123),
	}
}
