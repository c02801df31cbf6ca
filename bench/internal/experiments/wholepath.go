package experiments

import (
	"time"

	"github.com/seambus/seambus/bench/internal/frame"
)

func wholePath() frame.Experiment {
	return frame.Experiment{
		Name:     "wholepath",
		Question: "How many events a second take effect if one PostgreSQL server is database and broker?",
		How: "16 producers each commit an order together with its event of 500 bytes, with 1,024 keys. A handler commits one invoice for each " +
			"event. The clock runs from the first order until the last invoice is committed, for 12,000 events. Each side has 30 connections. Each order " +
			"must have exactly one invoice, and a second insert of an invoice fails the run. Seambus uses outbox, transport sql and inbox with their " +
			"defaults, on the pool of `pgxdb.WithPools`, and must keep the order of each key; \"Each\" is the same handler in `HandleBatch` with " +
			"`bus.Each`. River runs in its fastest way that takes effect once with any handler: it uses `InsertTx`, inserts the job's id into a " +
			"table in the handler's transaction, and completes jobs in batches. It sends BEGIN with the first statement of the producer and of the " +
			"handler; Seambus does so only for the handler. River has 500 workers and a fetch every 100 ms. It keeps no order, and a job has only one " +
			"consumer. The \"limit\" is the two business transactions alone, one after the other on 16 connections; batches or more connections can pass it. " +
			"WAL is all that the server writes to its write-ahead log, business rows included. It leaves out the later deletion of three rows for " +
			"an event, and of two rows for a job.",
		Needs:  []string{frame.Postgres},
		Metric: frame.Rate,
		Cases: func(size frame.Size) []frame.Case {
			l := load{service: frame.Postgres, events: frame.Of(size, 100, 2000, 12_000)}
			return []frame.Case{{Name: "postgres", Sides: append(l.sides(), l.side("limit: no events", direct))}}
		},
	}
}

func wholePathWays() frame.Experiment {
	return frame.Experiment{
		Name:     "wholepath-ways",
		Question: "How fast are the other ways to use Seambus and River?",
		How: "The workload of \"wholepath\", with 5,000 events. \"sql.Open\" is `Handle` on a pool that the program opens itself. \"BEGIN alone\" is " +
			"River with the table of ids, and a round trip for each statement. \"JobCompleteTx\" completes each job in the handler's transaction. " +
			"\"Idempotent\" is one insert that skips a duplicate, without a transaction; only some handlers can be written in this way.",
		Needs:  []string{frame.Postgres},
		Metric: frame.Rate,
		Cases: func(size frame.Size) []frame.Case {
			l := load{service: frame.Postgres, events: frame.Of(size, 50, 1000, 5000, 12_000)}
			return []frame.Case{{Name: "postgres", Sides: []frame.Side{
				l.side("seambus", viaSeambus{}.onSQL),
				l.side("river, BEGIN alone", viaRiver{once: idAfterBegin, beginAlone: true}.start),
				l.side("seambus, sql.Open", viaSeambus{sqlOpen: true}.onSQL),
				l.side("river, JobCompleteTx", viaRiver{once: completeInTx}.start),
				l.side("river, idempotent", viaRiver{once: idempotentInsert}.start),
			}}}
		},
	}
}

func wholePathFar() frame.Experiment {
	return frame.Experiment{
		Name:     "wholepath-far",
		Question: "How fast is the whole path with a network between program and database?",
		How: "The workload of \"wholepath\", with 3,000 events. The program waits 1 ms before each round trip to PostgreSQL. The number of " +
			"connections stays 30.",
		Needs:  []string{frame.Postgres},
		Metric: frame.Rate,
		Cases: func(size frame.Size) []frame.Case {
			l := load{service: frame.Postgres, events: frame.Of(size, 50, 1000, 3000, 12_000), delay: time.Millisecond}
			return []frame.Case{{Name: "postgres, 1 ms away", Sides: l.sides()}}
		},
	}
}

func wholePathMariaDB() frame.Experiment {
	return frame.Experiment{
		Name:     "wholepath-mariadb",
		Question: "How fast is the whole path on MariaDB?",
		How:      "The workload of \"wholepath\", with 3,000 events. The pool comes from a configuration file. River does not run on MariaDB.",
		Needs:    []string{frame.MariaDB},
		Metric:   frame.Rate,
		Cases: func(size frame.Size) []frame.Case {
			return []frame.Case{{Name: "mariadb", Sides: load{service: frame.MariaDB, events: frame.Of(size, 50, 1000, 3000, 12_000)}.sides()}}
		},
	}
}

func (l load) sides() []frame.Side {
	sides := []frame.Side{l.side("seambus", viaSeambus{}.onSQL)}
	if l.service == frame.Postgres { // between the sides that are compared with it, so that it runs close to both
		sides = append(sides, l.side("river", viaRiver{once: idWithBegin}.start))
	}
	return append(sides, l.side("seambus, Each", viaSeambus{each: true}.onSQL))
}
