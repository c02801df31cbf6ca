// Package frame runs experiments. It measures the sides of an experiment alternately, in several
// rounds, and collects everything that is needed to judge the result.
package frame

import (
	"context"
	"fmt"
	"slices"
	"time"
)

// Size says how much work an experiment does.
type Size string

// Sizes.
const (
	Tiny  Size = "tiny"  // takes seconds, and only shows that an experiment works
	Quick Size = "quick" // takes about five minutes
	Full  Size = "full"  // for published results
	Long  Size = "long"  // has the largest tables, and takes hours
)

// Of returns the value for this size. If long is missing, it returns full for [Long].
func Of[T any](s Size, tiny, quick, full T, long ...T) T {
	switch {
	case s == Tiny:
		return tiny
	case s == Quick:
		return quick
	case s == Long && len(long) > 0:
		return long[0]
	default:
		return full
	}
}

// Services that experiments may need. scripts/services uses the same names.
const (
	Postgres = "postgres"
	MariaDB  = "mariadb"
	Kafka    = "kafka"
	NATS     = "nats"
	RabbitMQ = "rabbitmq"
)

// Experiment answers one question.
type Experiment struct {
	// Name selects the experiment with --only. Question is the question that it answers.
	Name     string
	Question string
	// How explains how the figure is measured, and which side does less work.
	How string
	// Needs lists services.
	Needs []string
	// Metric is the metric for the ratios.
	Metric string
	// Rounds is the number of rounds in a full run, and Time its expected duration.
	Rounds int
	Time   time.Duration
	// Meanwhile names the next experiments, if they may run while this one waits.
	Meanwhile []string
	// Cases returns the cases. It must be fast; expensive preparation belongs in Case.Prepare.
	Cases func(size Size) []Case
}

// Case is one setting in which the sides are compared.
type Case struct {
	Name string
	// Needs lists services that this case needs besides the experiment's.
	Needs []string
	// Once limits the case to one round.
	Once bool
	// Prepare creates data that all sides use. undo removes it. Prepare may be nil.
	Prepare func(ctx context.Context) (undo func(), err error)
	// Sides are measured alternately. The others are compared with the first one.
	Sides []Side
}

// Side is one way of doing the case's work.
type Side struct {
	Name string
	// Run does the work once, checks that all of it was done, and returns the measurements. Only
	// one side runs at a time.
	Run func(ctx context.Context) (Sample, error)
}

// Sample holds the measurements of one run of a side, by metric.
type Sample map[string]float64

// Names of metrics that several experiments use.
const (
	Rate   = "events/s"
	P50    = "p50 ms"
	P90    = "p90 ms"
	P99    = "p99 ms"
	Max    = "max ms"
	Allocs = "allocs/event"
	Bytes  = "allocated B/event"
	CPU    = "cpu µs/event"
	RSS    = "peak RSS MiB"

	MachineCPU  = "cpu µs/event with servers"
	SessionCPU  = "cpu µs/event with sessions"   // of this process, and of PostgreSQL's processes that serve it
	PostgresCPU = "cpu µs/event with PostgreSQL" // of the replicas, and of all processes of the server
	Trips       = "round trips/event"
	Delay       = "delay ms/round trip"
)

// metricOrder is the order of metrics in tables.
var metricOrder = []string{Rate, P50, P90, P99, Max, Trips, Delay, MachineCPU, PostgresCPU, SessionCPU, CPU, Allocs, Bytes, RSS}

// Metrics returns the names of all metrics in the samples, in the order for tables.
func Metrics(samples []Sample) []string {
	var names []string
	for _, s := range samples {
		for name := range s {
			if !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	place := func(name string) string {
		if i := slices.Index(metricOrder, name); i >= 0 {
			return fmt.Sprintf("%03d", i)
		}
		return "100" + name
	}
	slices.SortFunc(names, func(a, b string) int {
		if place(a) < place(b) {
			return -1
		}
		return 1
	})
	return names
}
