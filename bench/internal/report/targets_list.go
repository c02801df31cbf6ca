package report

import (
	"fmt"
	"slices"

	"github.com/seambus/seambus/bench/internal/frame"
)

// headline returns the rows with which the report opens. There are at most twelve.
func headline() []target {
	return []target{
		{text: "Whole path, `Send` and `Writes` relative to River", figure: figures["writes/river"], least: 1.5},
		{text: "The same with a simulated delay", figure: figures["far.writes/river"], least: 1.5},
		{text: "Producer alone, `Send` relative to River", figure: figures["producer.writes/river"], least: 1.3},
		{text: "Draining a backlog, `Writes` relative to River", figure: figures["backlog.writes/river"], least: 3},
		{text: "Three groups, `Send` and `Writes` relative to River", figure: figures["groups.writes/river"], least: 1.8},
		{text: "Round trips for an event, `Send` and `Writes`", figure: figures["trips.writes"], most: 2.5},
		{text: "Whole path, `Send` and `Writes` relative to River with hand-written SQL", figure: figures["writes/river SQL"]},
		{text: "Whole path, `InTx` and `Handle` relative to River", figure: figures["handle/river"]},
		{text: "Median delay at 100 events/s, `Writes` relative to `Handle`", figure: figures["quiet.writes/handle"], most: 1.2},
		{
			text: "Round trips at 100 events/s, `Handle` relative to River", figure: figures["quiet.trips.handle"].over(riverQuiet), most: 1,
			cause: "seven belong to the transactions of producer and handler. A lone event also passes the relay and the log by itself: two reads, " +
				"which notice late commits and lost messages, a write whose COMMIT follows the check of its fence, and a notification",
		},
		{
			text: "Processor time at 100 events/s, `Handle` relative to River", figure: figures["quiet.cpu.handle"].over(riverQuiet), most: 1,
			cause: "the round trips of the row above, and the log's own transaction; a job needs no second table",
		},
	}
}

// otherTargets returns the targets of other brokers, databases and workloads.
func otherTargets() []target {
	return []target{
		{text: "Round trips for an event on MariaDB", figure: figures["mariadb.trips"], most: 9},
		{text: "Blocks that an idle relay reads beside an old snapshot, relative to none", figure: figures["snapshot.old"].over("no snapshot"), most: 1.5},
		{
			text: "Whole path through Kafka, 2 ms handler, relative to Watermill", figure: figures["kafka/watermill"], least: 2,
			cause: "the rate is about that of the transport sql, so the same two transactions for each event are the limit",
		},
		{text: "RabbitMQ in order, 2 ms handler, relative to the fastest setting of watermill-amqp", figure: figures["rabbitmq/watermill"], least: 1},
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
		{text: "median delay of a watcher in ten processes at 100 events/s, relative to a handler", figure: figures["watch.watcher/handler"], most: 2},
		{text: "round trips a second that an idle watcher and its group add to a process with a handler", figure: figures["watch.added"], most: 1},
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
