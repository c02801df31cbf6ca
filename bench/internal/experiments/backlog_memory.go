package experiments

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ThreeDotsLabs/watermill"
	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"

	"github.com/seambus/seambus"
	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
)

const (
	readerWork       = 20 * time.Millisecond
	readerPartitions = 12
)

func backlogMemory() frame.Experiment {
	return frame.Experiment{
		Name:     "backlog-memory",
		Question: "How much memory does a consumer need that starts behind a backlog?",
		How: "\"Large\" is 20,000 events of 20 kB for one group, and \"small\" is 32,000 events of 500 bytes for each of eight groups. They have " +
			"1,024 keys. A new process works on the backlog for 6 seconds after its first call, with handlers that sleep for 20 ms. The figure is the " +
			"peak resident size of this process, which links all sides. Seambus is opened as in \"ordinary-delay\". River has its defaults, one " +
			"queue with 100 workers, and a job for each group. The topic on Kafka has 12 partitions. Watermill handles one event of a partition " +
			"at a time, and has no database. A side need not finish the backlog, so the check is only that no event comes twice.",
		Needs:  []string{frame.Postgres},
		Metric: frame.RSS,
		Cases: func(size frame.Size) []frame.Case {
			length := frame.Of(size, 0, 3*time.Second, 6*time.Second, time.Minute)
			var cases []frame.Case
			for _, w := range []waiting{
				{name: "large", events: frame.Of(size, 20, 20_000, 20_000), bytes: 20_000, groups: 1, length: length},
				{name: "small", events: frame.Of(size, 20, 32_000, 32_000), bytes: 500, groups: frame.Of(size, 2, 8, 8), length: length},
			} {
				cases = append(cases,
					frame.Case{Name: w.name + " events, sql", Sides: []frame.Side{w.side("seambus, sql", w.onSQL), w.side("river", w.inRiver)}},
					w.onKafka(size == frame.Tiny))
			}
			return cases
		},
	}
}

// waiting is a backlog.
type waiting struct {
	name                  string
	events, bytes, groups int
	topics                int           // default 1
	length                time.Duration // of the measurement
	work                  time.Duration // of a handler; default readerWork
}

// side measures the reader that prepare returns.
func (w waiting) side(name string, prepare func(context.Context, *stand.Database) (reader, error)) frame.Side {
	return frame.Side{Name: name + ", " + w.name, Run: onDatabase(frame.Postgres, func(ctx context.Context, d *stand.Database) (_ frame.Sample, err error) {
		r, err := prepare(ctx, d)
		if err != nil {
			return nil, err
		}
		r.Groups, r.Topics, r.Work = w.groups, w.topics, w.work
		all, err := startReplicas(ctx, replicaPlan{Reader: &r, DSN: d.DSN}, 1)
		defer func() { err = errors.Join(err, all.stop()) }()
		if err != nil {
			return nil, err
		}
		return w.watch(ctx, all)
	})}
}

func (w waiting) watch(ctx context.Context, all replicas) (frame.Sample, error) {
	for began := time.Now(); len(all[0].done.Calls) == 0; time.Sleep(10 * time.Millisecond) {
		if err := errors.Join(all.update(), ctx.Err()); err != nil {
			return nil, err
		}
		if time.Since(began) > time.Minute {
			return nil, errors.New("no handler was called in a minute")
		}
	}
	began, before := time.Now(), len(all[0].done.Calls)
	time.Sleep(w.length)
	calls, err := all.calls()
	return frame.Sample{frame.RSS: all[0].done.PeakMiB, frame.Rate: float64(len(calls)-before) / time.Since(began).Seconds()}, err
}

// fill gives all events to add, some at a time.
func (w waiting) fill(add func([]placed) error) error {
	events := make([]placed, w.events)
	for n := range events {
		at := n * w.bytes % (len(letters()) - w.bytes)
		events[n] = placed{N: n, Note: letters()[at : at+w.bytes-len(`{"N":1000,"Note":""}`)]}
	}
	for some := range slices.Chunk(events, 1_000_000/w.bytes) {
		if err := add(some); err != nil {
			return err
		}
	}
	return nil
}

// publish fills a transport, as a producer without handlers.
func (w waiting) publish(ctx context.Context, d *stand.Database, transport string) error {
	return publishWith(ctx, d, transport, func(app *seambus.App) error {
		names, calls := topicNames(w.topics), 0
		return w.fill(func(some []placed) error {
			calls++
			events := make([]event.Event, len(some))
			for i, e := range some {
				events[i] = e
			}
			return app.Bus().Publish(ctx, event.NewTopic(names[calls%len(names)], placed{}), events...)
		})
	})
}

func (w waiting) onSQL(ctx context.Context, d *stand.Database) (reader, error) {
	return reader{Transport: transportSQL}, w.publish(ctx, d, transportSQL)
}

func (w waiting) inRiver(ctx context.Context, d *stand.Database) (reader, error) {
	q, err := viaRiver{defaults: true}.open(ctx, &shop{load: load{groups: w.groups}, d: d})
	if err != nil {
		return reader{}, err
	}
	defer q.pool.Close()
	return reader{River: true}, w.fill(func(some []placed) error { return q.fill(ctx, some) })
}

// onKafka returns a case whose sides read the same topic, each time with new groups.
func (w waiting) onKafka(fake bool) frame.Case {
	var c *stand.Cluster
	address := func() string { return "kafka://" + strings.Join(c.Brokers, ",") + "?prefix=" + c.Prefix }
	return frame.Case{
		Name:  w.name + " events, Kafka",
		Needs: []string{frame.Kafka},
		Prepare: func(ctx context.Context) (_ func(), err error) {
			if c, err = stand.NewCluster(ctx, fake, readerPartitions, 0); err != nil {
				return nil, err
			}
			_, err = onDatabase(frame.Postgres, func(ctx context.Context, d *stand.Database) (frame.Sample, error) {
				return nil, w.publish(ctx, d, address())
			})(ctx)
			return c.Close, err
		},
		Sides: []frame.Side{
			w.side("seambus, Kafka", func(context.Context, *stand.Database) (reader, error) {
				return reader{Transport: address(), Group: c.Group()}, nil
			}),
			w.side("watermill", func(context.Context, *stand.Database) (reader, error) {
				return reader{Watermill: c.Brokers, Topic: c.Topic}, nil
			}),
		},
	}
}

// reader is the measured process. It uses River, Watermill or a transport of Seambus.
type reader struct {
	River     bool          `json:"river"`
	Watermill []string      `json:"watermill"` // the brokers
	Topic     string        `json:"topic"`     // for Watermill
	Transport string        `json:"transport"`
	Group     string        `json:"group"` // ends the names of the groups
	Groups    int           `json:"groups"`
	Topics    int           `json:"topics"`
	Work      time.Duration `json:"work"`
}

// start gives called a different number for each event and group.
func (r reader) start(ctx context.Context, d *stand.Database, called func(n int)) (path, error) {
	handle := func(e placed) {
		called(e.N*r.Groups + e.Group)
		time.Sleep(cmp.Or(r.Work, readerWork))
	}
	switch {
	case r.River:
		work := func(_ context.Context, _ *pgxpool.Pool, _ *shop, job *river.Job[placed]) error {
			handle(job.Args)
			return nil
		}
		return viaRiver{once: work, defaults: true}.start(ctx, &shop{load: load{pool: defaultPool}, d: d})
	case r.Watermill != nil:
		return r.withWatermill(ctx, handle)
	}
	app, err := openApp(ctx, d, r.Transport)
	if err != nil {
		return path{}, err
	}
	for g := range r.Groups {
		for _, name := range topicNames(r.Topics) {
			bus.Handle(app.Bus(), event.NewTopic(name, placed{}), fmt.Sprint("billing", g, r.Group), func(_ context.Context, e placed) error {
				handle(e.of(g))
				return nil
			})
		}
	}
	running := stand.Start(ctx, app.Run)
	return path{stop: running.Stop}, running.Await(app.Bus().Ready())
}

func (r reader) withWatermill(ctx context.Context, handle func(placed)) (path, error) {
	router, err := message.NewRouter(message.RouterConfig{}, watermill.NopLogger{})
	if err != nil {
		return path{}, err
	}
	for g := range r.Groups {
		sub, err := (&stand.Cluster{Brokers: r.Watermill}).WatermillSubscriber()
		if err != nil {
			return path{}, err
		}
		router.AddConsumerHandler(fmt.Sprint("billing", g), r.Topic, sub, func(m *message.Message) error {
			var e placed
			if err := json.Unmarshal(m.Payload, &e); err != nil { //nolint:musttag // the other sides use these names too
				return err
			}
			handle(e.of(g))
			return nil
		})
	}
	return path{stop: runRouter(ctx, router)}, nil
}
