package report

import (
	"fmt"
	"slices"

	"github.com/seambus/seambus/bench/internal/frame"
)

// headline returns the rows with which the report opens. There are at most twelve.
func headline() []Target {
	const side, last = "seambus", "quarter 4"
	return []Target{
		{
			Text: "Whole path on PostgreSQL with `Handle`, relative to River", Experiment: "wholepath", Side: side, By: "river", Metric: frame.Rate, Least: 1.1,
			Cause: "both sides have the same two transactions and six round trips, and ours also keep order. No cost dominates the profile. Sending the outbox's " +
				"INSERT with COMMIT gained a tenth, but `Record` could then not return its error; without the outbox's checks the gain was a twentieth; " +
				"keeping the handles of database/sql gained nothing",
		},
		{
			Text: "The same with `Each`", Experiment: "wholepath", Side: "seambus, Each", By: "river", Metric: frame.Rate, Least: 1.7,
			Cause: "each event still has the producer's transaction for itself. The three changes named for `Handle` gained a sixth together",
		},
		{Text: "`Each` with a handler of 10 ms, relative to `Handle`", Experiment: "wholepath-slow", Side: "Each", By: "Handle", Metric: frame.Rate, Least: 1},
		{
			Text: "Median latency at 100 events/s, relative to River with its shortest cooldown", Experiment: "wholepath-quiet", Side: side,
			By: "river, cooldown 1 ms", Metric: frame.P50,
		},
		{
			Text: "Whole path through Kafka, 2 ms handler, relative to Watermill", Experiment: "wholepath-kafka", Side: side, By: "watermill",
			Metric: frame.Rate, Least: 2,
			Cause: "the rate is about that of the transport sql, so the same two transactions for each event are the limit",
		},
		{Text: "Whole path on MariaDB with `Handle`, events/s", Experiment: "wholepath-db", Case: frame.MariaDB, Side: side, Metric: frame.Rate},
		{Text: "Whole path with 1 ms to PostgreSQL, with `Handle`, events/s", Experiment: "wholepath-db", Case: frame.Postgres, Side: side, Metric: frame.Rate},
		{Text: "From order to effect at half the highest rate, p99 in ms", Experiment: "wholepath-latency", Case: "Handle", Side: side, Metric: frame.P99},
		{
			Text: "Processor time for an event with 200 topics, relative to one", Experiment: "topics", Side: "200 topics", By: "one topic",
			Metric: frame.MachineCPU, Most: 1.3,
			Cause: "topics share their writes and reads, and a member stores its positions with one statement. But each subscription still " +
				"stores them once a second, and asks for backfills as often; writes have five times as many transactions as with one topic",
		},
		{
			Text: "Median latency with 200 topics and a publisher in another process, relative to one topic", Experiment: "topics-latency",
			Side: "200 topics", By: "one topic", Metric: frame.P50, Most: 2,
		},
		{Text: "Round trips a second of 200 idle subscriptions", Experiment: "topics-idle", Side: side, Metric: "round trips/s", Most: 30},
		{
			Text: "20 minutes with retention: rate in the last quarter, relative to the first", Experiment: "steady", Side: last, By: "quarter 1",
			Metric: frame.Rate, Least: 0.8,
		},
	}
}

// pathTargets returns the other targets of the whole path.
func pathTargets() []Target {
	const side, last = "seambus", "quarter 4"
	way := func(text, side, by string) Target {
		return Target{Text: text, Experiment: "wholepath-ways", Side: side, By: by, Metric: frame.Rate}
	}
	return []Target{
		way("`Handle` relative to River with a table of ids and a round trip for BEGIN", side, "river, BEGIN alone"),
		way("`Handle` relative to River with `JobCompleteTx`", side, "river, JobCompleteTx"),
		way("`Handle` relative to River with an idempotent insert", side, "river, idempotent"),
		way("`Handle` on a pool from `sql.Open`, relative to the pool of `pgxdb`", "seambus, sql.Open", side),
		{Text: "goroutines of 200 idle subscriptions", Experiment: "topics-idle", Side: side, Metric: "goroutines", Most: 3000},
		{Text: "resident memory of 200 idle subscriptions without the program's code, MiB", Experiment: "topics-idle", Side: side, Metric: "RSS without code MiB", Most: 60},
		{Text: "the same with the code of this benchmark program", Experiment: "topics-idle", Side: side, Metric: "RSS MiB"},
		{
			Text: "Bytes of WAL for an event of 500 bytes", Experiment: "wholepath", Side: side, Metric: "WAL B/event", Most: 2900,
			Cause: "the payload is written to the outbox, to the log, and for half of the rows again by the mark; a fill factor and shorter metadata " +
				"were not enough, and a retention of 0 gives up replay and repair",
		},
		{Text: "Round trips to record an event with one business statement", Experiment: "roundtrips", Case: "record", Side: side, Metric: trips, Most: 4.1},
		{Text: "Round trips a second of an idle relay that listens", Experiment: "roundtrips", Case: "idle relay", Side: side, Metric: trips, Most: 3},
		{Text: "20 minutes with retention: memory in the last quarter, relative to the first", Experiment: "steady", Side: last, By: "quarter 1", Metric: "mean RSS MiB", Most: 1.2},
		{Text: "The same for the size of the tables, relative to the second quarter", Experiment: "steady", Side: last, By: "quarter 2", Metric: "tables MiB", Most: 1.2},
	}
}

const trips = "round trips"

var bothServers = []string{frame.Postgres, frame.MariaDB}

// partTargets returns the targets of single parts.
func partTargets() []Target {
	return slices.Concat(pathTargets(), drainTargets(), sqlTransport(), brokerTargets(), handlerTargets(), operatorTargets(), extraTargets())
}

func drainTargets() (all []Target) {
	for _, service := range bothServers {
		drain := func(text, broker, by string, least float64) Target {
			return Target{
				Text: text + ", " + service, Experiment: "drain", Case: service + ", " + broker, Side: "seambus", By: by,
				Metric: frame.Rate, Least: least, Long: service == frame.MariaDB,
			}
		}
		limit := drain("drain relative to reading and marking the same table", "no-op", "limit: read and mark", 0.6)
		limit.Metric = frame.Marked
		limit.Cause = "the relay also decodes, publishes, checks its lease with each mark, and looks for rows that were committed late; it shares the two processors with the server"
		all = append(all,
			drain("drain relative to the forwarder, 2 ms per call, batches", "2 ms, batches", "forwarder", 50),
			drain("drain relative to the forwarder, 2 ms per message", "2 ms, single", "forwarder", 12),
			drain("drain relative to the forwarder with its best settings, no-op broker", "no-op", "forwarder, best",
				map[string]float64{frame.Postgres: 1.5, frame.MariaDB: 2}[service]),
			limit)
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
			Text: fmt.Sprintf("transport sql alone on PostgreSQL, %s, relative to %s", t.handler, t.by), Experiment: "sql-log", Case: t.handler, Side: "seambus",
			By: t.by, Metric: frame.Rate, Least: t.least,
		})
	}
	return append(all, Target{
		Text: "round trips a second of an idle subscription to the transport sql", Experiment: "roundtrips", Case: "idle subscription", Side: "seambus",
		Metric: trips, Most: 2,
	})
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
			Text: "SQS, 50 groups, 2 ms handler, relative to watermill-aws", Experiment: "sqs", Side: "seambus", By: "watermill-aws",
			Metric: frame.Rate, Least: 20,
			Cause: "the target was set against one subscription and one publishing goroutine; with many of both, only the number of calls differs",
		},
		{Text: "SQS calls per event", Experiment: "sqs", Side: "seambus", Metric: frame.Calls, Most: 0.4},
		natsTarget("watermill-nats, 64 handlers"), natsTarget("watermill-nats, 256 handlers"), natsTarget("watermill-nats, 512 handlers"),
		{Text: "pause of a group that changes its broker, beyond joining it, ms", Experiment: "swap", Side: "seambus", Metric: "beyond joining ms", Most: 2000},
	}
}

func handlerTargets() []Target {
	inbox := func(service string, most float64, cause string) Target {
		return Target{
			Text: "cost of a handler with inbox relative to one without, 16 connections, " + service, Experiment: "inbox", Case: service,
			Side: "no inbox", By: "inbox, id and version", Metric: frame.Rate, Most: most, Cause: cause,
		}
	}
	all := []Target{
		{
			Text: "whole chain relative to Watermill with equivalent middleware", Experiment: "chain", Side: "seambus", By: "watermill",
			Metric: frame.Rate, Least: 1.5,
			Cause: "a third of the time goes into decoding JSON and into Watermill's router, which both sides have; the bus also " +
				"keeps the order of each key and counts attempts, which the other side does not",
		},
		{Text: "allocations per event, whole chain", Experiment: "chain", Side: "seambus", Metric: frame.Allocs, Most: 70},
		inbox("sqlite", 1.6, ""),
		// These causes were found by sending the statements by hand.
		inbox(frame.Postgres, 1.45, "an empty round trip already costs 1.2, and the single statement that writes id and version 1.5, even without indexes; "+
			"pgbench, which uses no Go, measures 1.6; the claim also looks for a dead letter of its event"),
		inbox(frame.MariaDB, 1.6, "it needs two more statements, each with a round trip: two empty ones already cost 1.3, and the two inserts without the "+
			"check for a held key 1.9; the claim also looks for a dead letter, and limits the time for which the transaction may be idle"),
		{
			Text: "handling in batches relative to single events, postgres", Experiment: "batches", Side: "batches", By: "single events",
			Metric: frame.Rate, Least: 8,
		},
	}
	for _, producers := range []string{"one producer", "32 producers"} { // the example's default is one
		all = append(all, Target{
			Text: "example with encryption relative to plain events, " + producers, Experiment: "encryption", Case: producers,
			Side: "encrypted", By: "plain", Metric: frame.Rate, Least: 0.9,
			Cause: "not profiled; each payload has its own derived key, and the processors are the limit",
		})
	}
	for _, service := range bothServers {
		for _, open := range []string{"few", "many"} {
			all = append(all, Target{
				Text: "cost of a saga's step relative to a handler that locks its row, " + open + " open instances, " + service, Experiment: "saga",
				Case: open + ", " + service, Side: "by hand", By: "saga", Metric: frame.Rate, Most: 1.3,
			})
		}
	}
	return all
}

func operatorTargets() []Target {
	const name, side = "verify", "seambus"
	all := []Target{
		{Text: "verify a million events in a minute, events/s", Experiment: name, Case: frame.Postgres, Side: side, Metric: frame.Rate, Least: 16_667},
		{Text: "resident memory while verifying the most events, MiB", Experiment: name, Case: frame.Postgres, Side: side, Metric: frame.RSS, Most: 100},
		{ // a ratio above 0.77 counts as no difference
			Text: "rate of verify with the most events relative to the fewest", Experiment: name, Case: frame.Postgres, Side: side,
			By: side, ByCase: frame.Postgres, Metric: frame.Rate, Least: 0.77,
		},
	}
	for _, service := range []string{frame.Postgres, frame.MariaDB, "sqlite"} {
		for _, page := range []string{"overview", "dead letters", "cause", "event", "key", "search", "audit"} {
			all = append(all, Target{
				Text: fmt.Sprintf("console with a million events, page %q, p99 ms, %s", page, service), Experiment: "console", Case: service, Side: page,
				Metric: frame.P99, Most: 100, Long: service == "sqlite",
			})
		}
	}
	return all
}

// extraTargets returns the targets of experiments that a full run leaves out.
func extraTargets() (all []Target) {
	latency := func(service, text, side string, most float64) Target {
		return Target{
			Text: text + ", p99 ms at 100/s, " + service, Experiment: "latency", Case: service + ", 100/s", Side: service + ": " + side,
			Metric: frame.P99, Most: most,
		}
	}
	for _, service := range bothServers {
		side := service + ": seambus"
		all = append(all,
			latency(service, "InTx to publish", "InTx", 10), latency(service, "Committed to publish", "Committed", 10),
			latency(service, "bare commit to publish", "bare commit", 10),
			Target{
				Text: "rate of other keys while one key fails, relative to no failure, " + service, Experiment: "failingkey", Case: service,
				Side: "behind a failing key", By: "behind a published key", Metric: frame.Rate, Least: 0.9,
			},
			Target{
				Text: "drain rate with the most rows relative to the fewest, " + service, Experiment: "growth", Case: service, Side: side,
				By: side, ByCase: service, Metric: frame.Marked, Least: 0.77,
			},
			Target{
				Text: "resident memory while draining the most rows, MiB, " + service, Experiment: "growth", Case: service, Side: side,
				Metric: frame.RSS, Most: 200,
			})
	}
	return append(all,
		latency(frame.Postgres, "commit in another process to publish, by NOTIFY", "another process", 20),
		Target{Text: "resident memory with the largest Kafka lag, MiB", Experiment: "kafka-lag", Side: "seambus", Metric: frame.RSS, Most: 200})
}
