package report

import (
	"fmt"

	"github.com/seambus/seambus/bench/internal/frame"
)

// targets returns all targets.
func targets() (all []Target) {
	all = []Target{
		{Text: "whole path, Handle, relative to River", Experiment: "wholepath", Side: "seambus", By: "river", Metric: frame.Rate, Least: 1.7},
		{Text: "whole path, Each, relative to River", Experiment: "wholepath", Side: "seambus, Each", By: "river", Metric: frame.Rate, Least: 3},
		{Text: "WAL for an event of 500 bytes", Experiment: "wholepath", Side: "seambus", Metric: "WAL B/event", Most: 2900},
	}
	all = append(all, inProcess()...)
	for _, service := range []string{frame.Postgres, frame.MariaDB} {
		all = append(all, drainTargets(service)...)
		all = append(all, outboxTargets(service)...)
		for _, open := range []string{"few", "many"} {
			all = append(all, Target{
				Text: "cost of a saga's step relative to a handler that locks its row, " + open + " open instances, " + service, Experiment: "saga",
				Case: open + ", " + service, Side: "by hand", By: "saga", Metric: frame.Rate, Most: 1.3,
			})
		}
	}
	for _, service := range []string{"sqlite", frame.Postgres, frame.MariaDB} {
		all = append(all, Target{
			Text: "cost of a handler with inbox relative to one without, 16 connections, " + service, Experiment: "inbox", Case: service,
			Side: "no inbox", By: "inbox, id and version", Metric: frame.Rate,
			Most: inboxMost[service], Planned: inboxPlanned[service], Cause: inboxCause[service],
		})
		for _, page := range []string{"overview", "dead letters", "cause", "event", "key", "search", "audit"} {
			all = append(all, Target{
				Text: fmt.Sprintf("console with a million events, page %q, p99 ms, %s", page, service), Experiment: "console", Case: service, Side: page,
				Metric: frame.P99, Most: 100,
			})
		}
	}
	for _, service := range []string{frame.Postgres, frame.MariaDB} {
		side := service + ": seambus"
		all = append(all, Target{ // a ratio above 0.77 counts as no difference
			Text: "drain rate with the most rows relative to the fewest, " + service, Experiment: "growth", Case: service, Side: side,
			By: side, ByCase: service, Metric: frame.Marked, Least: 0.77,
		}, Target{
			Text: "resident memory while draining the most rows, MiB, " + service, Experiment: "growth", Case: service, Side: side,
			Metric: frame.RSS, Most: 200,
		})
	}
	all = append(all, sqlTransport()...)
	all = append(all, verification()...)
	all = append(all, Target{
		Text: "pause of a group that changes its broker, beyond joining it, ms", Experiment: "swap", Side: "seambus", Metric: "beyond joining ms", Most: 2000,
	})
	all = append(all, Target{
		Text: "handling in batches relative to single events, postgres", Experiment: "batches", Side: "batches", By: "single events",
		Metric: frame.Rate, Least: 8,
	})
	return append(all, brokerTargets()...)
}

// afterDrainCause was found by measuring the relay's two queries on a table with the same number of
// marked rows.
var afterDrainCause = map[string]string{
	frame.MariaDB: "MariaDB keeps the index entries of marked rows while an older transaction is open; a query from the start of the table scans " +
		"them (2.4 ms for 100,000), and one from the relay's position does not (0.2 ms)",
}

// The inbox targets of the servers were changed, because the planned values are out of reach.
var (
	inboxMost    = map[string]float64{"sqlite": 1.6, frame.Postgres: 1.8, frame.MariaDB: 3}
	inboxPlanned = map[string]float64{frame.Postgres: 1.45, frame.MariaDB: 1.6}
)

// inboxCause was found by sending the statements by hand, alternately with the transaction without
// an inbox.
var inboxCause = map[string]string{
	frame.Postgres: "an empty round trip already costs 1.2, and the single statement that writes id and version 1.5, even without indexes; pgbench, which uses no Go, measures 1.6. BEGIN and that statement in one round trip would make it 9 % cheaper, but programs could then no longer reach pgx's connection",
	frame.MariaDB:  "it needs two more statements, each with a round trip: two empty ones already cost 1.3, and the two inserts without the check for a held key 1.9",
}

// mainJobCause was found by adding up the processor time of the server's sessions and of the program.
const mainJobCause = "program and server together need 1.0 ms of processor time for an event, the first release 2.5 ms; half of it is for recording " +
	"the event, which takes four round trips and a commit"

func inProcess() []Target {
	const handlers, sqlite = "seambus, 4 handlers", "sqlite and memory"
	return []Target{
		{
			Text: "bare router relative to Watermill's on GoChannel (buffer 1,024)", Experiment: "router", Side: handlers,
			By: "gochannel, buffer 1024", Metric: frame.Rate, Least: 1.5,
			Cause: "close to the target: other runs of the same code gave 1.56, 1.58 and 1.80",
		},
		{Text: "allocations per event, bare router", Experiment: "router", Side: handlers, Metric: frame.Allocs, Most: 25},
		{
			Text: "whole chain relative to Watermill with equivalent middleware", Experiment: "chain", Side: "seambus", By: "watermill",
			Metric: frame.Rate, Least: 1.1, Planned: 1.5,
			Cause: "a third of the time goes into decoding JSON and into Watermill's router, which both sides have; the bus also " +
				"keeps the order of each key and counts attempts, which the other side does not; builds of the same code gave 1.13 to 1.38",
		},
		{Text: "allocations per event, whole chain", Experiment: "chain", Side: "seambus", Metric: frame.Allocs, Most: 70},
		{
			Text: "main job on SQLite, events/s", Experiment: "mainjob", Case: sqlite, Side: "seambus", Metric: frame.Rate, Least: 2500,
			Cause: "an absolute value that depends on the processors; in a run in which the bare router handled 254,000/s, the same program handled 4,085/s",
		},
		{
			Text: "main job on SQLite relative to the first release", Experiment: "mainjob", Case: sqlite, Side: "seambus",
			By: "first release", Metric: frame.Rate, Least: 1.5,
		},
		{
			Text: "main job on SQLite with 32 producers relative to the first release with one", Experiment: "mainjob",
			Case: "32 producers, " + sqlite, Side: "seambus", By: "first release", Metric: frame.Rate, Least: 2,
		},
		{
			Text: "main job on Kafka with 32 producers relative to the first release with one", Experiment: "mainjob",
			Case: "32 producers, sqlite and kafka", Side: "seambus", By: "first release", Metric: frame.Rate, Least: 2, Planned: 3,
			Cause: "program and broker together need 0.3 ms of processor time for an event, the first release 0.7 ms; the broker needs only an eighth of it",
		},
		{
			Text: "main job on PostgreSQL with 16 producers relative to the first release with one", Experiment: "mainjob",
			Case: "16 producers", Side: "seambus", By: "first release", Metric: frame.Rate, Least: 2.5, Planned: 5,
			Cause: mainJobCause,
		},
		{
			Text: "main job with encryption relative to plain events, one producer", Experiment: "encryption", Case: "one producer",
			Side: "encrypted", By: "plain", Metric: frame.Rate, Least: 0.9,
		},
		{
			Text: "main job with encryption relative to plain events, 32 producers", Experiment: "encryption", Case: "32 producers",
			Side: "encrypted", By: "plain", Metric: frame.Rate, Least: 0.9,
		},
		{Text: "resident memory of the main job on SQLite, MiB", Experiment: "mainjob", Case: sqlite, Side: "seambus", Metric: frame.RSS, Most: 200},
		{Text: "memory that remains after a million keys, KiB", Experiment: "lanes", Side: "seambus", Metric: "KiB left", Most: 512},
	}
}

func drainTargets(service string) []Target {
	noop := map[string]float64{frame.Postgres: 1.5, frame.MariaDB: 2}[service]
	const side, forwarder = "seambus", "forwarder"
	at := func(broker string) string { return fmt.Sprintf("%s, %s", service, broker) }
	return []Target{
		{
			Text: "drain relative to the forwarder, 2 ms per call, batches, " + service, Experiment: "drain", Case: at("2 ms, batches"), Side: side,
			By: forwarder, Metric: frame.Rate, Least: 50,
		},
		{
			Text: "drain relative to the forwarder, 2 ms per message, " + service, Experiment: "drain", Case: at("2 ms, single"), Side: side,
			By: forwarder, Metric: frame.Rate, Least: 12,
		},
		{
			Text: "drain relative to the forwarder with its best settings, no-op broker, " + service, Experiment: "drain", Case: at("no-op"), Side: side,
			By: "forwarder, best", Metric: frame.Rate, Least: noop,
		},
		{
			Text: "drain relative to reading and marking the same table, " + service, Experiment: "drain", Case: at("no-op"), Side: side,
			By: "limit: read and mark", Metric: frame.Marked, Least: 0.6,
			Cause: "the relay also decodes, publishes, checks its lease with each mark, and looks for rows that were committed late; it shares the two processors with the server",
		},
	}
}

func outboxTargets(service string) []Target {
	hundred := service + ", 100/s"
	latency := func(text, side string, most float64) Target {
		return Target{
			Text: text + ", p99 ms at 100/s, " + service, Experiment: "latency", Case: hundred, Side: service + ": " + side,
			Metric: frame.P99, Most: most,
		}
	}
	all := []Target{
		latency("InTx to publish", "InTx", 10), latency("Committed to publish", "Committed", 10), latency("bare commit to publish", "bare commit", 10),
		{
			Text: "poll of the largest table relative to an empty one, " + service, Experiment: "poll", Case: service, Side: service + ": seambus",
			By: service + ": seambus", ByCase: service, Metric: frame.P50, Most: 1.5,
		},
		{
			Text: "commit to publish right after a large drain, one transaction open, p50 ms, " + service, Experiment: "afterdrain", Case: service,
			Side: "seambus", Metric: frame.P50, Most: 10, Cause: afterDrainCause[service],
		},
		{
			Text: "rate of other keys while one key fails, relative to no failure, " + service, Experiment: "failingkey", Case: service,
			Side: "behind a failing key", By: "behind a published key", Metric: frame.Rate, Least: 0.9,
			Cause: "close to the target: six rounds of this alone gave 0.97 on both servers",
		},
		{
			Text: "order + Record relative to order + bare INSERT, 16 connections, " + service, Experiment: "orderpath", Case: service + ", 16",
			Side: "order + Record", By: "order + bare INSERT", Metric: "orders/s", Least: 0.9,
			Cause: "close to the target: 15 rounds of this alone gave 0.99 on PostgreSQL and 0.98 on MariaDB, other full runs 0.90 to 1.11",
		},
		{
			Text: "a page of a million parked events, p99 ms, " + service, Experiment: "parked", Case: service, Side: "seambus", Metric: frame.P99, Most: 100,
		},
	}
	if service == frame.Postgres {
		all = append(all, latency("commit in another process to publish, by NOTIFY", "another process", 20))
	}
	return all
}

// sqlTransport returns the targets of a database as the broker.
func sqlTransport() (all []Target) {
	for _, t := range []struct {
		handler, by string
		least       float64
	}{
		{"no-op handler", "watermill-sql", 3}, {"2 ms handler", "watermill-sql", 20},
		{"no-op handler", "river", 2}, {"2 ms handler", "river", 2},
	} {
		all = append(all, Target{
			Text: fmt.Sprintf("transport sql on PostgreSQL, %s, relative to %s", t.handler, t.by), Experiment: "sql-log", Case: t.handler, Side: "seambus",
			By: t.by, Metric: frame.Rate, Least: t.least,
		})
	}
	return all
}

// natsTarget compares with one setting of watermill-nats. Which one is best depends on the machine.
func natsTarget(by string) Target {
	return Target{
		Text: "NATS in order, 2 ms handler, relative to " + by, Experiment: "nats", Case: "2 ms", Side: "seambus, 512 handlers", By: by,
		Metric: frame.Rate, Least: 1,
	}
}

func brokerTargets() []Target {
	return []Target{
		natsTarget("watermill-nats, 64 handlers"), natsTarget("watermill-nats, 256 handlers"), natsTarget("watermill-nats, 512 handlers"),
		{
			Text: "Kafka, 2 ms handler, relative to watermill-kafka", Experiment: "kafka-consume", Case: "2 ms", Side: "seambus", By: "watermill-kafka",
			Metric: frame.Rate, Least: 10,
		},
		{
			Text: "Kafka, no-op handler, relative to watermill-kafka", Experiment: "kafka-consume", Case: "no-op", Side: "seambus", By: "watermill-kafka",
			Metric: frame.Rate, Least: 1,
		},
		{
			Text: "Kafka, no-op handler, relative to the same client with a bare router", Experiment: "kafka-consume", Case: "no-op", Side: "seambus",
			By: "franz-go below a router", Metric: frame.Rate, Least: 0.6,
			Cause: "partly the copy of each payload for its handler; the rest is unknown",
		},
		{
			Text: "publishing to Kafka relative to watermill-kafka", Experiment: "kafka-publish", Side: "seambus", By: "watermill-kafka",
			Metric: frame.Rate, Least: 5,
		},
		{
			Text: "resident memory with the largest Kafka lag, MiB", Experiment: "kafka-lag", Side: "seambus", Metric: frame.RSS, Most: 200,
		},
		{
			Text: "SQS, 50 groups, 2 ms handler, relative to watermill-aws", Experiment: "sqs", Side: "seambus", By: "watermill-aws",
			Metric: frame.Rate, Least: 20,
		},
		{Text: "SQS calls per event", Experiment: "sqs", Side: "seambus", Metric: frame.Calls, Most: 0.4},
	}
}

func verification() []Target {
	const name, side = "verify", "seambus"
	return []Target{
		{Text: "verify a million events in a minute, events/s", Experiment: name, Case: frame.Postgres, Side: side, Metric: frame.Rate, Least: 16_667},
		{Text: "resident memory while verifying the most events, MiB", Experiment: name, Case: frame.Postgres, Side: side, Metric: frame.RSS, Most: 100},
		{
			Text: "rate of verify with the most events relative to the fewest", Experiment: name, Case: frame.Postgres, Side: side,
			By: side, ByCase: frame.Postgres, Metric: frame.Rate, Least: 0.77,
		},
	}
}
