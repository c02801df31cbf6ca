package experiments

import (
	"time"

	"github.com/seambus/seambus/bench/internal/frame"
)

func wholePath() frame.Experiment {
	return frame.Experiment{
		Name:     "wholepath",
		Question: "How many events a second take effect if one PostgreSQL server is database and broker?",
		How: "16 producers each commit an order together with its event of 500 bytes of random letters, with 1,024 keys. A handler commits one invoice " +
			"for each event. The clock runs from the first order until the last invoice is committed, for 12,000 events. Each side has 30 connections. " +
			"Each order must have exactly one invoice, and a second insert of an invoice fails the run.\n\n" +
			"Seambus uses outbox, transport sql and inbox with their defaults, and must keep the order of each key. \"seambus\" has `InTx` " +
			"and `Handle` on the pool of a config file, as in the README. That pool's round trips cannot be counted, so one more round counts them " +
			"with `pgxdb.WithPools`. \"Writes\" has `pgxoutbox.Send` and `pgxbus.Writes`, on the pool of `pgxdb.WithPools`.\n\n" +
			"\"river\" is its fastest way that takes effect once with any handler: it uses `InsertManyTx`, inserts the job's id into a table in " +
			"the handler's transaction, and completes jobs in batches. It sends BEGIN with the first statement of the producer and of the handler. " +
			"\"river, SQL\" inserts the job into River's table with its own SQL. Its producer and its worker each send one batch that commits by " +
			"itself, so neither can check a result before the commit. River keeps no order. \"river\" has 500 workers and a fetch every " +
			"100 ms, which allows 5,000 jobs a second. \"river, SQL\" comes close to that, so it always has 2,000 workers and a fetch at least every 10 ms.\n\n" +
			"Round trips are all those of a side. WAL is all that the server writes to its write-ahead log, business rows included. No side pays " +
			"for the later deletion of its rows: three for an event, and two for a job. The sizes of Seambus's tables include their " +
			"indexes, and are taken before a vacuum. The gigabytes are calculated from them and the default retentions.",
		Needs:  []string{frame.Postgres},
		Metric: frame.Rate,
		Cases: func(size frame.Size) []frame.Case {
			l := load{service: frame.Postgres, events: frame.Of(size, 100, 2000, 12_000), disk: true}
			sides := besideRiver(l.side, viaRiver{once: idWithBegin})
			sides[2] = l.side("seambus", viaSeambus{readme: true}.onSQL)
			return []frame.Case{
				{Name: "postgres", Sides: sides},
				{Name: "round trips", Once: true, Sides: []frame.Side{l.side("seambus, WithPools", viaSeambus{}.onSQL)}},
			}
		},
	}
}

// besideRiver returns the two ways to use Seambus, and the two ways to use River. River is between the
// sides that are compared with it, so that it runs close to both.
func besideRiver(side func(string, startPath) frame.Side, river viaRiver) []frame.Side {
	return []frame.Side{
		side("seambus, Writes", viaSeambus{writes: true}.onSQL),
		side("river", river.start),
		side("seambus", viaSeambus{}.onSQL),
		side("river, SQL", river.inSQL().start),
	}
}

func wholePathFar() frame.Experiment {
	return frame.Experiment{
		Name:     "wholepath-far",
		Question: "How fast is the whole path with a delay between program and database?",
		How: "The workload of \"wholepath\", with 5,000 events. The program sleeps for 1 ms before each round trip to PostgreSQL. A sleep lasts " +
			"longer on busy processors, so the table has its measured mean. The number of connections stays 30.",
		Needs:  []string{frame.Postgres},
		Metric: frame.Rate,
		Cases: func(size frame.Size) []frame.Case {
			l := load{service: frame.Postgres, events: frame.Of(size, 50, 1000, 5000, 12_000), delay: time.Millisecond}
			return []frame.Case{{Name: "postgres, with a delay", Sides: besideRiver(l.side, viaRiver{once: idWithBegin})}}
		},
	}
}

func wholePathGroups() frame.Experiment {
	return frame.Experiment{
		Name:     "wholepath-groups",
		Question: "How fast is the whole path if three groups get each event?",
		How: "The workload of \"wholepath\", with 2,400 events. Each of three groups commits its own invoice for each event. A job has only one " +
			"consumer, so River's producer inserts three jobs with one statement. \"river\" has 2,000 workers and a fetch cooldown of 20 ms.",
		Needs:  []string{frame.Postgres},
		Metric: frame.Rate,
		Cases: func(size frame.Size) []frame.Case {
			l := load{service: frame.Postgres, events: frame.Of(size, 30, 800, 2400, 12_000), groups: 3}
			return []frame.Case{{Name: "postgres", Sides: besideRiver(l.side, viaRiver{once: idWithBegin, workers: 2000, fetch: 20 * time.Millisecond})}}
		},
	}
}

func wholePathMariaDB() frame.Experiment {
	return frame.Experiment{
		Name:     "wholepath-mariadb",
		Question: "How fast is the whole path on MariaDB?",
		How: "The workload of \"wholepath\", with 3,000 events. \"Each\" is the handler of `Handle` in `HandleBatch` with `bus.Each`. The pool comes " +
			"from a configuration file. River does not run on MariaDB.",
		Needs:  []string{frame.MariaDB},
		Metric: frame.Rate,
		Cases: func(size frame.Size) []frame.Case {
			l := load{service: frame.MariaDB, events: frame.Of(size, 50, 1000, 3000, 12_000)}
			return []frame.Case{{Name: "mariadb", Sides: []frame.Side{
				l.side("seambus", viaSeambus{}.onSQL), l.side("seambus, Each", viaSeambus{each: true}.onSQL),
			}}}
		},
	}
}
