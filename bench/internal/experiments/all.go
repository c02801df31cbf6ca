// Package experiments has all experiments. Each answers a question that a user may ask.
package experiments

import (
	"context"
	"time"

	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
)

// All returns every experiment, in the order of the run and of the report. The seconds are for a
// full run on two cores. Without "steady" they must add up to at most 19 minutes.
func All() []frame.Experiment {
	plan := func(e frame.Experiment, seconds, least, most int) frame.Experiment {
		e.Time, e.Least, e.Most = time.Duration(seconds)*time.Second, least, most
		return e
	}
	extra := func(e frame.Experiment) frame.Experiment {
		e.Extra = true
		return plan(e, 300, 3, 3)
	}
	return []frame.Experiment{
		plan(wholePath(), 150, 5, 9),
		plan(wholePathWays(), 55, 3, 5),
		plan(wholePathSlow(), 18, 3, 5),
		plan(wholePathElsewhere(), 80, 3, 5),
		plan(wholePathLatency(), 30, 3, 5),
		plan(wholePathQuiet(), 25, 3, 5),
		plan(wholePathKafka(), 55, 3, 5),
		plan(roundTrips(), 30, 1, 1),
		plan(topicsCost(), 30, 3, 5),
		plan(topicsLatency(), 25, 3, 5),
		plan(topicsIdle(), 35, 1, 1),
		plan(drain(), 50, 3, 5),
		plan(sqlLog(), 45, 3, 5),
		plan(kafkaConsume(), 35, 3, 5),
		plan(sqsEndToEnd(), 25, 3, 5),
		plan(natsConsume(), 42, 3, 5),
		plan(chain(), 15, 5, 15),
		plan(inboxCost(), 30, 5, 15),
		plan(batches(), 20, 5, 9),
		plan(encryption(), 48, 3, 9),
		plan(swapPause(), 30, 1, 3),
		plan(sagaStep(), 80, 5, 9),
		plan(verifyAll(), 45, 1, 3),
		plan(consolePages(), 100, 3, 3),
		extra(latency()), extra(failingKey()), extra(growth()), extra(kafkaLag()),
		plan(steady(), 1210, 1, 1),
	}
}

// handlerTime is the duration of a slow handler.
const handlerTime = 2 * time.Millisecond

var notes = stand.Topic("notes")

// run does the work of one side once.
type run = func(ctx context.Context) (frame.Sample, error)

// onDatabase returns a run that uses a new, empty database and drops it afterwards.
func onDatabase(service string, do func(ctx context.Context, d *stand.Database) (frame.Sample, error)) run {
	return func(ctx context.Context) (frame.Sample, error) {
		d, err := stand.NewDatabase(ctx, service)
		if err != nil {
			return nil, err
		}
		defer d.Close()
		return do(ctx, d)
	}
}

// bothServers lists the databases that run as servers.
var bothServers = []string{frame.Postgres, frame.MariaDB}

// needs returns the services that an experiment on this database needs. SQLite needs none.
func needs(service string) []string {
	if service == stand.SQLite {
		return nil
	}
	return []string{service}
}
