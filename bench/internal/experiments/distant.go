package experiments

import (
	"context"
	"errors"
	"time"

	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
	"github.com/seambus/seambus/transport"
)

// away is the round trip to a distant broker.
const away = stand.Distance(20 * time.Millisecond)

// sqsReaders is the number of Watermill's subscriptions of one queue. Each deletes one message in a
// round trip, so together they can take twice as much as eight forwarders send.
const sqsReaders = 16

func distantKafka(size frame.Size, others ...string) openBroker {
	return func(ctx context.Context) (broker, error) {
		return stand.NewCluster(ctx, size == frame.Tiny, kafkaPartitions, away, others...)
	}
}

func distantSQS(others ...string) openBroker {
	return func(context.Context) (broker, error) { return stand.NewSQS(away, others...), nil }
}

func distantBrokers() frame.Experiment {
	return frame.Experiment{
		Name:     "distant",
		Question: "How many events a second take effect through Kafka or SQS, if the broker is 20 ms away?",
		How: "The workload of \"wholepath\". All that the program sends to the broker arrives 20 ms later; PostgreSQL has no delay. SQS is the " +
			"project's fake, which follows AWS's rules for FIFO queues. It runs in the measuring process, and both sides call it with the AWS SDK over " +
			"HTTP. Seambus has its defaults, with `InTx` and `Handle`. Watermill is set up as in \"wholepath-kafka\". Its forwarder publishes one event " +
			"in each round trip. Eight forwarders have a table each, which the key chooses, and share one publisher; Watermill does not offer this " +
			"itself. On SQS, watermill-aws has 16 subscriptions of the queue, and each receives ten messages at once. Seambus gets 1,200 events, " +
			"eight forwarders 320, and one forwarder 32, so that each side works for a similar time.",
		Needs:  []string{frame.Postgres},
		Metric: frame.Rate,
		Cases: func(size frame.Size) []frame.Case {
			sides := func(name string, open openBroker, readers int) []frame.Side {
				events := func(n int) load { return load{service: frame.Postgres, events: frame.Of(size, 16, n, n, 4*n)} }
				return []frame.Side{
					events(1200).side("seambus, "+name, through(open, viaSeambus{drain: shortDrain}.onBroker)),
					events(320).side("watermill, 8 forwarders, "+name, through(open, viaWatermill{forwarders: 8, readers: readers}.onBroker)),
					events(32).side("watermill, "+name, through(open, viaWatermill{forwarders: 1, readers: readers}.onBroker)),
				}
			}
			return []frame.Case{
				{Name: "Kafka", Needs: []string{frame.Kafka}, Sides: sides("Kafka", distantKafka(size), 1)},
				{Name: "SQS", Sides: sides("SQS", distantSQS(), sqsReaders)},
			}
		},
	}
}

// shareOfCalls is the metric for the rate, relative to the rate that the handlers allow.
const shareOfCalls = "share of the calls"

func distantQueue() frame.Experiment {
	return frame.Experiment{
		Name:     "distant-sqs",
		Question: "How fast is a backlog or a single key on SQS, and how many requests does an event cost?",
		How: "Seambus on SQS as in \"distant\". The backlog has 6,000 events of 100 keys, which wait in the queue. Their handler is `bus.Call` with a " +
			"sleep of 200 ms, so the default concurrency of 64 allows 320 events a second. The clock runs from the start of the consumer until the " +
			"last invoice is committed, and the requests are only those of the consumer. The other cases run once, and count the requests of " +
			"producer and consumer. One producer commits 100 events of one key as fast as it can. The cases with a given rate take 3 seconds.",
		Needs:  []string{frame.Postgres},
		Metric: frame.Rate,
		Cases: func(size frame.Size) []frame.Case {
			start := through(distantSQS(), viaSeambus{drain: shortDrain}.onBroker)
			once := func(name string, r run) frame.Case {
				return frame.Case{Name: name, Once: true, Sides: []frame.Side{{Name: name, Run: r}}}
			}
			few, length := load{service: frame.Postgres}, frame.Of(size, 200*time.Millisecond, time.Second, 3*time.Second, 20*time.Second)
			oneKey := load{service: frame.Postgres, keys: 1, events: frame.Of(size, 10, 100, 100, 400)}
			return []frame.Case{
				{Name: "backlog", Sides: []frame.Side{{Name: "backlog", Run: queueBacklog(frame.Of(size, 200, 2000, 6000, 12_000))}}},
				once("one key", oneKey.side("", start).Run),
				once("100 events/s", few.paced(start, 100, length)),
				once("10 events/s", few.paced(start, 10, length)),
			}
		},
	}
}

// queueBacklog starts the consumer only when all events are in the queue.
func queueBacklog(events int) run {
	l := load{service: frame.Postgres, events: events, keys: 100, work: 200 * time.Millisecond}
	start := through(distantSQS(), viaSeambus{call: true, late: true, drain: shortDrain}.onBroker)
	return onDatabase(l.service, func(ctx context.Context, d *stand.Database) (frame.Sample, error) {
		s := &shop{load: l, d: d}
		if err := s.open(ctx, start, 0); err != nil {
			return nil, err
		}
		if err := s.path.halves.pause(); err != nil {
			return nil, errors.Join(err, s.path.stop())
		}
		sample, err := s.drainBacklog(ctx)
		if err != nil {
			return nil, err
		}
		sample[shareOfCalls] = sample[frame.Rate] * l.work.Seconds() / transport.DefaultConcurrency
		return sample, nil
	})
}
