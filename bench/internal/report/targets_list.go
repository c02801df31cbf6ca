package report

import "github.com/seambus/seambus/bench/internal/frame"

// ordinaryTargets returns the targets of a service with replicas, many subscriptions and full tables.
func ordinaryTargets() []target {
	return []target{
		{text: "Median time from commit to handler with 3 replicas, relative to River", figure: figures["delay"].over(river), most: 0.6},
		{text: "The same for p99", figure: figures["delay.p99"].over(river), most: 0.5},
		{text: "Round trips for an event at 100 events/s with 3 replicas", figure: figures["trips.3"], most: 14},
		{text: "The same with 10 replicas", figure: figures["trips.10"], most: 17},
		{text: "Processor time for an event with 10 replicas, relative to v0.7.0", figure: figures["cpu.10/base"], most: 0.65},
		{
			text: "Median time from commit to handler with 10 replicas, relative to River", figure: figures["delay.10/river"], most: 0.6,
			cause: "on slow cores the ten replicas and the server need most of the processors even at 100 events a second",
		},
		{
			text: "Highest rate of `Handle` with 10 replicas, relative to River", figure: rate("ten-replicas", ours).over(river), least: 0.8,
			cause: "each replica reads a tenth of the partitions, so fewer events share a statement",
		},
		{text: "Rate of a handler of 20 ms beside 7 idle subscriptions, relative to its rate alone", figure: figures["beside 7"], least: 0.85},
		{text: "The same beside 99", figure: figures["beside 99"], least: 0.85},
		{text: "Connections of 3 idle replicas with 20 subscriptions, mean of a minute", figure: figures["idle.connections"], most: 15},
		{text: "Their round trips per second", figure: figures["idle.trips"], most: 20},
		{text: "The same for River", figure: figures["idle.trips.river"]},
		{text: "Blocks that they read with a day's events in the log, relative to an empty log", figure: figures["idle.blocks"], most: 1.5},
	}
}

// headline returns the targets of one process on PostgreSQL. There are at most twelve.
func headline() []target {
	return []target{
		{text: "Whole path, `Send` and `Writes` relative to River", figure: figures["writes/river"], least: 1.5},
		{text: "The same with a simulated delay", figure: figures["far.writes/river"], least: 1.5},
		{text: "Producer alone, `Send` relative to River", figure: figures["producer.writes/river"], least: 1.3},
		{text: "Draining a backlog, `Writes` relative to River", figure: figures["backlog.writes/river"], least: 3},
		{text: "Three groups, `Send` and `Writes` relative to River", figure: figures["groups.writes/river"], least: 1.8},
		{text: "Round trips for an event, `Send` and `Writes`", figure: figures["trips.writes"], most: 2.5},
		{text: "Whole path, `Send` and `Writes` relative to River with hand-written SQL", figure: figures["writes/river SQL"]},
		{text: "Whole path, `InTx` and `Handle` relative to River", figure: figures["handle/river"], least: 0.85},
		{text: "Median delay at 100 events/s, `Writes` relative to `Handle`", figure: figures["quiet.writes/handle"], most: 1.2},
		{
			text: "Round trips at 100 events/s, `Handle` relative to River", figure: figures["quiet.trips.handle"].over(riverQuiet), most: 1,
			cause: "five belong to the transactions of producer and handler. A lone event also passes the relay and the log by itself: two reads, " +
				"which notice late commits and lost messages, a write whose COMMIT follows the check of its fence, and a notification",
		},
		{
			text: "Processor time at 100 events/s, `Handle` relative to River", figure: figures["quiet.cpu.handle"].over(riverQuiet), most: 1,
			cause: "the round trips of the row above, and the log's own transaction; a job needs no second table",
		},
	}
}

// distantTargets returns the targets of Kafka and SQS at a distance of 20 ms.
func distantTargets() []target {
	const busy = "Seambus and the servers use up both cores, while Watermill waits for the broker. So slow cores lower the ratio"
	return []target{
		{text: "A backlog on SQS with 100 keys and calls of 200 ms: share of the rate that 64 calls allow", figure: figures["sqs.share"], least: 0.85},
		{text: "Longest wait of another key behind 15,000 events of one key on SQS, ms", figure: figures["busy key.SQS"], most: 1000},
		{text: "The same on Kafka", figure: figures["busy key.Kafka"], most: 1000},
		{text: "Whole path through Kafka, relative to Watermill with eight forwarders", figure: figures["distant.Kafka/eight"], least: 2.9, cause: busy},
		{text: "The same with one forwarder", figure: figures["distant.Kafka/watermill"], least: 15, cause: busy},
		{text: "Whole path through SQS, relative to Watermill with eight forwarders", figure: figures["distant.SQS/eight"], least: 2.1, cause: busy},
		{text: "The same with one forwarder", figure: figures["distant.SQS/watermill"], least: 13, cause: busy},
	}
}

// otherTargets returns the targets of other brokers, databases and workloads.
func otherTargets() []target {
	const (
		twice    = "PostgreSQL compresses and stores each payload twice, in the outbox and in the log"
		copies   = "the codec allocates a payload twice, and the driver copies it twice for each of two writes and two reads"
		envelope = "each event has nine headers, and passes the lanes, the router and the check for duplicates"
	)
	letters := func(side string) figure { return figure{experiment: "letters", side: side, metric: frame.Max} }
	request := figure{experiment: "request-reply", side: ours, metric: frame.P50} // the first case
	return []target{
		{text: "p99 latency of healthy keys beside a key with 1,500 slow events, ms", most: 5000,
			figure: figure{experiment: "slow-key", side: "beside a slow key", metric: frame.P99}},
		{text: "A bulk of 20,000 with `Record`, relative to River's `InsertManyFast`", figure: rate("bulk", "Record").over(river), least: 0.8},
		{text: "A bulk of `RecordAt`, relative to `Record`", figure: rate("bulk", "RecordAt").over("Record"), least: 0.8},
		{
			text: "Whole path on SQLite, relative to two plain transactions", figure: rate("wholepath-sqlite", ours).over("plain"), least: 0.6,
			cause: "the transactions of producer and handler alone take twice as long as the plain ones, because they write more indexes " +
				"and decode the event; relay and log add a third",
		},
		{text: "Whole path with compressible events of 200 kB, relative to River", figure: figures["large.text/river"], least: 1.5, cause: twice},
		{text: "The same relative to River with lz4", figure: figures["large.text/river lz4"]},
		{text: "Whole path with random events of 200 kB, relative to River", figure: figures["large/river"], least: 1.5, cause: twice},
		{text: "The same relative to River with lz4", figure: figures["large/river lz4"]},
		{text: "Bytes allocated for such an event", figure: figure{experiment: "large-path", side: "seambus", metric: frame.Bytes}, most: 1.2e6, cause: copies},
		{text: "NATS with 16 publishers, relative to nats.go", figure: rate("bare-clients", "seambus, NATS").over("nats.go")},
		{text: "RabbitMQ with 16 publishers, relative to amqp091", figure: rate("bare-clients", "seambus, RabbitMQ").over("amqp091"), least: 0.7, cause: envelope + ", and each concurrent call has its own channel"},
		{text: "Slowest step of a narrowed redrive in the console among 100,000 dead letters on PostgreSQL, ms", figure: letters(frame.Postgres), most: 1000},
		{text: "The same on MariaDB", figure: letters(frame.MariaDB), most: 1000},
		{text: "The same on SQLite", figure: letters("sqlite"), most: 1000},
		{text: "Median latency of a request through Kafka with one caller, relative to Watermill's `requestreply`", figure: request.over("watermill")},
		{text: "The same relative to Watermill with a shared subscription", figure: request.over("watermill, shared subscription")},
		{text: "Round trips for an event on MariaDB", figure: figures["mariadb.trips"], most: 9},
		{text: "Blocks that an idle relay reads beside an old snapshot, relative to none", figure: figures["snapshot.old/none"], most: 1.5},
		{text: "Whole path through Kafka, 2 ms handler, `Send` and `Writes` relative to Watermill", figure: figures["kafka.writes/watermill"]},
		{text: "The same with `InTx` and `Handle`", figure: figures["kafka.handle/watermill"]},
		{text: "Whole path with calls of 200 ms and 20 connections, `Call` relative to `Handle`", figure: figures["calls.call/handle"], least: 8},
		{text: "The same relative to River", figure: figures["calls.call/river"]},
		{text: "Processor time with these calls, `Call` relative to River", figure: figures["calls.cpu.call"].over(river)},
		{text: "Median delay of a watcher in ten processes at 25 events/s, relative to a handler", figure: figures["watch.watcher/handler"], most: 2},
		{text: "Round trips a second that an idle watcher and its group add to a process with a handler", figure: figures["watch.added"], most: 1},
	}
}

// backlogTargets returns the targets of a consumer behind a backlog.
func backlogTargets() []target {
	const buffers = "the client's own buffers come on top of `read_ahead` and the running handlers, and the garbage collector doubles the sum"
	peak := func(side string) figure { return figure{experiment: "backlog-memory", side: side, metric: frame.RSS} }
	large := func(side string) figure {
		return figure{experiment: "large-backlog", side: side + ", 200 kB", metric: frame.RSS}
	}
	behindIDs := func(database string) figure {
		return figure{experiment: "recovery-ids", side: database + ", many ids", metric: "ms/redrive"}
	}
	return []target{
		{text: "Peak memory behind 20,000 events of 20 kB on `sql`, MiB", figure: peak("seambus, sql, large"), most: 160},
		{text: "The same relative to River", figure: peak("seambus, sql, large").over("river, large")},
		{text: "The same on Kafka, MiB", figure: peak("seambus, Kafka, large"), most: 160},
		{text: "The same relative to Watermill", figure: peak("seambus, Kafka, large").over("watermill, large")},
		{text: "Peak memory of eight groups behind 32,000 events of 500 bytes on `sql`, MiB", figure: peak("seambus, sql, small"), most: 160},
		{text: "The same relative to River", figure: peak("seambus, sql, small").over("river, small")},
		{text: "The same on Kafka, MiB", figure: peak("seambus, Kafka, small"), most: 160},
		{text: "The same relative to Watermill", figure: peak("seambus, Kafka, small").over("watermill, small")},
		{text: "Peak memory behind events of 200 kB on six topics of `sql`, MiB", figure: large("seambus, sql"), most: 160},
		{text: "The same relative to River", figure: large("seambus, sql").over("river, 200 kB")},
		{text: "The same on Kafka, MiB", figure: large("seambus, Kafka"), most: 160, cause: buffers},
		{text: "The same on SQS, MiB", figure: large("seambus, SQS"), most: 160},
		{text: "The same on NATS, MiB", figure: large("seambus, NATS"), most: 160},
		{text: "The same on RabbitMQ, MiB", figure: large("seambus, RabbitMQ"), most: 160, cause: buffers},
		{text: "A saga's rate on a backlog, relative to `Handle`", figure: rate("backlog-saga", "saga").over("Handle"), least: 0.75},
		{text: "The same with a deadline for each instance", figure: rate("backlog-saga", "saga with deadlines").over("Handle"), least: 0.5},
		{text: "A redrive until its events are handled, relative to a live backlog", figure: rate("recovery-redrive", "redrive, letters").over("live, letters"), least: 0.6},
		{text: "The same with events blocked behind the dead letters", figure: rate("recovery-redrive", "redrive, held events").over("live, held events"), least: 0.6},
		{
			text: "A backfill, relative to a live backlog", figure: rate("recovery-backfill", "backfill").over("live"), least: 0.7,
			cause: "each past event is first stored in the table of dead letters, whose indexes serve the lists of operators, and its key is leased",
		},
		{text: "Commands about one event, key or page, with ten times the rows, relative to their time before", most: 1.5,
			figure: figure{experiment: "commands", side: "large tables", by: "small tables", metric: "ms for all commands"}},
		{text: "A redrive behind a million ids on PostgreSQL, ms for each letter", figure: behindIDs("postgres"), most: 2},
		{text: "The same on MariaDB", figure: behindIDs("mariadb"), most: 2},
		{text: "The same on SQLite", figure: behindIDs("sqlite"), most: 2},
	}
}
