package experiments

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
)

// largeBytes is the size of a large event.
const largeBytes = 200_000

func largeBacklog() frame.Experiment {
	return frame.Experiment{
		Name:     "large-backlog",
		Question: "How much memory does a consumer need behind a backlog of large events on several topics?",
		How: "As \"backlog-memory\", but one group reads six topics, which have 1,200 events of 200 kB together. Handlers sleep for 200 ms, and " +
			"the process works for 2 seconds. River has one queue. SQS is the project's fake, in another process. " +
			"On RabbitMQ the events that exceed `read_ahead` wait in a temporary file, " +
			"whose cached pages do not count as resident.",
		Needs:  []string{frame.Postgres},
		Metric: frame.RSS,
		Cases: func(size frame.Size) []frame.Case {
			w := waiting{
				name: "200 kB", events: frame.Of(size, 4, 1200, 1200), bytes: largeBytes, groups: 1, topics: frame.Of(size, 2, 6, 6),
				length: frame.Of(size, 0, 2*time.Second, 2*time.Second), work: frame.Of(size, readerWork, 10*readerWork, 10*readerWork),
			}
			return []frame.Case{
				{Name: "sql", Sides: []frame.Side{w.side("seambus, sql", w.onSQL), w.side("river", w.inRiver)}},
				{Name: "Kafka", Needs: []string{frame.Kafka}, Sides: []frame.Side{w.through("Kafka", w.newKafka(size == frame.Tiny))}},
				{Name: "SQS", Sides: []frame.Side{w.through("SQS", w.newSQS)}},
				{Name: "NATS", Needs: []string{frame.NATS}, Sides: []frame.Side{w.through("NATS", newNATS)}},
				{Name: "RabbitMQ", Needs: []string{frame.RabbitMQ}, Sides: []frame.Side{w.through("RabbitMQ", w.newRabbitMQ)}},
			}
		},
	}
}

// newBroker returns the value of the key transport for new names, and a function that removes them.
type newBroker func(ctx context.Context) (transport string, remove func() error, err error)

// through measures a reader on a broker. Its group subscribes once before the backlog is published, because
// RabbitMQ keeps events only for queues that exist.
func (w waiting) through(broker string, open newBroker) frame.Side {
	var r reader
	side := w.side("seambus, "+broker, func(ctx context.Context, d *stand.Database) (reader, error) {
		first, err := r.start(ctx, d, func(int) {})
		if err != nil {
			return r, err
		}
		return r, errors.Join(first.stop(), w.publish(ctx, d, r.Transport))
	})
	return frame.Side{Name: side.Name, Run: func(ctx context.Context) (frame.Sample, error) {
		transport, remove, err := open(ctx)
		if err != nil {
			return nil, err
		}
		r = reader{Transport: transport, Groups: w.groups, Topics: w.topics}
		if broker == "Kafka" { // a group there belongs to the whole cluster
			r.Group = new(stand.Cluster).Group()
		}
		sample, err := side.Run(ctx)
		return sample, errors.Join(err, remove())
	}}
}

func (w waiting) newKafka(fake bool) newBroker {
	return func(ctx context.Context) (string, func() error, error) {
		c, err := stand.NewCluster(ctx, fake, readerPartitions, 0, topicNames(w.topics)[1:]...)
		if err != nil {
			return "", nil, err
		}
		return "kafka://" + strings.Join(c.Brokers, ",") + "?prefix=" + c.Prefix, func() error { c.Close(); return nil }, nil
	}
}

// newSQS has a short poll, because a stop waits for it.
func (w waiting) newSQS(context.Context) (string, func() error, error) {
	s := stand.NewSQS(0, topicNames(w.topics)[1:]...)
	address, err := s.Address(min(w.length, time.Second))
	return address, func() error { s.Close(); return nil }, err
}

func newNATS(context.Context) (string, func() error, error) {
	n, err := stand.NewNATS()
	if err != nil {
		return "", nil, err
	}
	return n.Transport(), func() error { n.Close(); return nil }, nil
}

func (w waiting) newRabbitMQ(context.Context) (string, func() error, error) {
	r := stand.NewRabbitMQ()
	return r.Transport(), func() error { return r.Close("billing0", topicNames(w.topics)...) }, nil
}

// topicNames returns the names of n topics, and at least that of [ordersTopic].
func topicNames(n int) []string {
	names := []string{ordersTopic.Name()}
	for i := 1; i < n; i++ {
		names = append(names, fmt.Sprint(names[0], i))
	}
	return names
}
