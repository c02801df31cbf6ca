// Package experiments has all experiments, one per file. Each answers a question that a critical
// reader may ask.
package experiments

import (
	"context"

	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
)

// All returns every experiment, in the order of the report.
func All() []frame.Experiment {
	return []frame.Experiment{
		wholePath(), wholePathElsewhere(),
		drain(), relays(), growth(), insert(), orderPath(), latency(), afterDrain(), poll(), failingKey(), relayKill(), outage(),
		lanes(), router(), chain(), links(), hotKeys(), inboxCost(), batches(), sagaStep(), parkedPage(), consolePages(),
		kafkaConsume(), kafkaPublish(), kafkaLag(), sqsEndToEnd(), natsConsume(), mainJob(), encryption(),
		sqlLog(), verifyAll(), swapPause(),
	}
}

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
