// Package experiments has all experiments. Each answers a question that a user may ask.
package experiments

import (
	"context"
	"time"

	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
)

// All returns every experiment, in the order of the run and of the report. The seconds are what a full
// run needs on two cores. Each figure of the README needs at least nine rounds.
func All() []frame.Experiment {
	plan := func(e frame.Experiment, rounds, seconds int) frame.Experiment {
		e.Rounds, e.Time = rounds, time.Duration(seconds)*time.Second
		return e
	}
	return []frame.Experiment{
		plan(wholePath(), 9, 370),
		plan(wholePathFar(), 5, 95),
		plan(producerAlone(), 5, 40),
		plan(backlog(), 5, 80),
		plan(wholePathGroups(), 5, 90),
		plan(wholePathQuiet(), 5, 73),
		plan(wholePathKafka(), 3, 43),
		plan(slowCalls(), 3, 42),
		plan(rabbitConsume(), 3, 38),
		plan(wholePathMariaDB(), 3, 28),
		plan(roundTrips(), 1, 1),
		plan(oldSnapshot(), 1, 18),
		plan(chain(), 5, 20),
		plan(topicsCost(), 3, 50),
		plan(topicsLatency(), 3, 36),
		plan(topicsIdle(), 1, 35),
		plan(watchLatency(), 3, 25),
		plan(watchIdle(), 1, 18),
		plan(sqsEndToEnd(), 3, 15),
		plan(sagaStep(), 3, 75),
		plan(consolePages(), 1, 194),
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
