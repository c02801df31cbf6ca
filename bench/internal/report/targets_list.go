package report

import (
	"fmt"
	"slices"

	"github.com/seambus/seambus/bench/internal/frame"
)

// headline returns the rows with which the report opens. There are at most twelve.
func headline() []target {
	return []target{
		{
			text: "Whole path with 1 ms to PostgreSQL, `Each` relative to River", figure: figures["far.each/river"], least: 1.5,
			cause: "the processors are the limit also with 1 ms, and batches share only the handler's transaction. With the prototype " +
				"of the third row it was 1.27, and 1.36 without the check constraint",
		},
		{
			text: "The same with `Handle`", figure: figures["far.handle/river"], least: 1.1,
			cause: "the processors are the limit for both sides also with 1 ms, so the cause is that of the next row. Its " +
				"prototype reached 0.97",
		},
		{
			text: "Whole path with PostgreSQL on the same host, `Handle` relative to River", figure: figures["handle/river"], least: 0.9,
			cause: "an event needs about a fifth more processor time than a job: half more in the program, and a tenth more in the server. Both " +
				"profiles are flat. Unlike v0.4.0, `Outbox.InTx` sends BEGIN alone, so that it has a deadline. A prototype without this round trip " +
				"reached 0.85. It reached 0.90 when the outbox also lost its check constraint, and so accepted invalid rows",
		},
		{text: "Round trips for an event on MariaDB", figure: figures["mariadb.trips"], most: 9},
		{text: "Blocks that an idle relay reads beside an old snapshot, relative to none", figure: figures["snapshot.old"].over("no snapshot"), most: 1.5},
		{
			text: "Whole path through Kafka, 2 ms handler, relative to Watermill", figure: figures["kafka/watermill"], least: 2,
			cause: "the rate is about that of the transport sql, so the same two transactions for each event are the limit",
		},
		{text: "RabbitMQ in order, 2 ms handler, relative to the fastest setting of watermill-amqp", figure: figures["rabbitmq/watermill"], least: 1},
		{text: "Median latency at 100 events/s, relative to River with its shortest cooldown", figure: figures["quiet"].over("river, cooldown 1 ms")},
		{
			text: "Processor time for an event with 200 topics, relative to one", figure: figures["topics.cpu"], most: 1.3,
			cause: "topics share their writes and reads, and a member stores its positions with one statement. But each subscription still " +
				"stores them once a second, and asks for backfills as often; writes have five times as many transactions as with one topic",
		},
		{text: "Median latency with 200 topics and a publisher in another process, relative to one topic", figure: figures["topics.latency"], most: 2},
		{text: "Round trips a second of 200 idle subscriptions", figure: figures["idle.trips"], most: 30},
		{text: "Whole path with calls of 200 ms and 20 connections, `Call` relative to `Handle`", figure: figures["calls.call/handle"], least: 8},
	}
}

// earlierGoals returns the goals that came from runs that were too short. No design that keeps the
// promises has reached them.
func earlierGoals() []target {
	return []target{
		{
			text: "Whole path with PostgreSQL on the same host, `Handle` relative to River", figure: figures["handle/river"], least: 1.1,
			cause: "the goal came from runs that were too short. Both sides commit two transactions for each event, and ours also keep order. " +
				"With a transaction for each event, no prototype that keeps the promises got beyond 1.03",
		},
		{
			text: "The same with `Each`", figure: figures["each/river"], least: 1.7,
			cause: "the goal came from the same runs. Each event still has the producer's transaction for itself; the best prototype reached 1.48",
		},
	}
}

var bothServers = []string{frame.Postgres, frame.MariaDB}

// partTargets returns the targets of single parts.
func partTargets() []target {
	return slices.Concat([]target{
		{
			text: "Bytes of WAL for an event of 500 bytes", figure: figures["wal"], most: 2900,
			cause: "the payload is written to the outbox, to the log, and for half of the rows again by the mark; a fill factor and shorter metadata " +
				"were not enough, and a retention of 0 gives up replay and repair",
		},
		{text: "goroutines of 200 idle subscriptions", figure: figures["idle.goroutines"], most: 3000},
		{text: "resident memory of 200 idle subscriptions without the program's code, MiB", figure: figures["idle.memory"], most: 60},
		{
			text: "SQS, 50 groups, 2 ms handler, relative to watermill-aws", figure: figures["sqs/watermill"], least: 20,
			cause: "the target was set against one subscription and one publishing goroutine; with many of both, only the number of calls differs",
		},
		{text: "SQS calls per event", figure: figures["sqs.calls"], most: 0.4},
		{
			text: "whole chain relative to Watermill with equivalent middleware", figure: figures["chain/watermill"], least: 1.5,
			cause: "a third of the time goes into decoding JSON and into Watermill's router, which both sides have; the bus also " +
				"keeps the order of each key and counts attempts, which the other side does not",
		},
		{text: "allocations per event, whole chain", figure: figure{experiment: "chain", side: ours, metric: frame.Allocs}, most: 70},
	}, sagaTargets(), consoleTargets())
}

// sagaCauses come from counting the round trips, the WAL and the allocations of both sides.
var sagaCauses = map[string]string{
	frame.Postgres: "both sides have five round trips and update their row in place. The saga also decodes and encodes its state and its deadlines as JSON, " +
		"which makes a quarter more allocations, and its wider row writes a quarter more WAL. The rest is the noise that the brackets show",
	frame.MariaDB: "a step has seven round trips, and the handler six. The step first tries to insert its row, because above READ COMMITTED " +
		"two searches for missing rows can deadlock. It also decodes and encodes its state and its deadlines as JSON",
}

func sagaTargets() (all []target) {
	for _, service := range bothServers {
		for _, open := range []string{"few", "many"} {
			all = append(all, target{
				text:   "cost of a saga's step relative to a handler that locks its row, " + open + " open instances, " + service,
				figure: sagaCost(open, service), most: 1.3, cause: sagaCauses[service],
			})
		}
	}
	return all
}

// consoleCauses come from a trace of each page's statements, and from the machine's counters during each request.
var consoleCauses = map[string]string{
	"key": "the p99 of 100 requests is the slowest one. The page reads the records of ten old events from the disk, and the machine is still " +
		"writing the tables that the experiment has just filled. One request of 363 ms waited for the disk while 250 MB were written. " +
		"Keys have no index, because it would slow down each event, so each request also reads the latest rows for 30 ms",
}

func consoleTargets() (all []target) {
	for _, service := range bothServers {
		for _, page := range []string{"overview", "dead letters", "cause", "event", "key", "search", "audit"} {
			all = append(all, target{
				text:   fmt.Sprintf("console with a million events, page %q, p99 ms, %s", page, service),
				figure: figure{experiment: "console", setting: service, side: page, metric: frame.P99}, most: 100, cause: consoleCauses[page],
			})
		}
	}
	return all
}
