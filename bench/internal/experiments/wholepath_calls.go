package experiments

import (
	"time"

	"github.com/seambus/seambus/bench/internal/frame"
)

func slowCalls() frame.Experiment {
	return frame.Experiment{
		Name:     "wholepath-calls",
		Question: "How many events a second take effect if each handler waits 200 ms for another system?",
		How: "The workload of \"wholepath\", but each handler sleeps for 200 ms before it inserts its invoice. Each side is one process with 1,000 workers " +
			"and a pool of 20 connections, which the producers use too. `Call` sleeps in its first step, and `Handle` in the inbox's transaction. " +
			"River sleeps before its transaction, and then inserts the job's id with the invoice. Unlike `Call`, it keeps no order, and does not ask " +
			"before the call whether the id is new. River has a fetch cooldown of 10 ms. So workers and timers allow each of the two " +
			"more than 4,700 events a second. `Call` and River get 8,000 events, and `Handle` 300. The last call is part of the measured time.",
		Needs:  []string{frame.Postgres},
		Metric: frame.Rate,
		Cases: func(size frame.Size) []frame.Case {
			const workers = 1000
			many := load{service: frame.Postgres, events: frame.Of(size, 50, 2000, 8000, 24_000), work: 200 * time.Millisecond, pool: 20}
			few := many
			few.events = frame.Of(size, 30, 150, 300, 1200)
			return []frame.Case{{Name: "postgres", Sides: []frame.Side{
				many.side("seambus, Call", viaSeambus{call: true, workers: workers}.onSQL),
				many.side("river", viaRiver{once: waitFirst, workers: workers, fetch: shortFetch}.start),
				few.side("seambus", viaSeambus{workers: workers}.onSQL),
			}}}
		},
	}
}
