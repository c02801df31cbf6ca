package experiments

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/seambus/seambus"
	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/config/pgxdb"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/transport/kafka"
	"github.com/seambus/seambus/transport/memory"
	"github.com/seambus/seambus/transport/nats"
	"github.com/seambus/seambus/transport/rabbitmq"
	"github.com/seambus/seambus/transport/sqllog"
	"github.com/seambus/seambus/transport/sqs"
)

// The size of an ordinary service. defaultPool is the default of max_open, which River gets too.
const (
	ordinaryReplicas = 3
	ordinaryTopics   = 20
	ordinaryRate     = 10 // events a second
	defaultPool      = 20
)

// service is a process with default settings. With Seambus it has one subscription for each topic.
type service struct {
	River  bool `json:"river"`
	Topics int  `json:"topics"` // that get events
	Idle   int  `json:"idle"`   // further topics
	// Readme omits pgxdb.WithPools. The process then cannot count its round trips.
	Readme bool `json:"readme"`

	program string // that the replicas run; default: this one
}

const transportSQL = "{sql: {migrate: true}}"

const serviceFile = `version: 1
service: shop
transport: %s
databases: {main: {url: %q}}
outboxes: {default: {migrate: true}}
inbox: {migrate: true}
`

func (v service) start(ctx context.Context, s *shop) (path, error) {
	if v.River {
		return viaRiver{once: idWithBegin, defaults: true}.start(ctx, s)
	}
	open := openApp
	if v.Readme {
		open = openAsReadme
	}
	app, err := open(ctx, s.d, transportSQL)
	if err != nil {
		return path{}, err
	}
	topics := make([]*event.Topic, v.Topics+v.Idle)
	for i := range topics {
		topics[i] = event.NewTopic(fmt.Sprint("orders-", i), placed{})
		viaSeambus{}.subscribe(app.Bus(), s, topics[i], 0)
	}
	running := stand.Start(ctx, app.Run)
	if err := running.Await(app.Bus().Ready()); err != nil {
		return path{}, err
	}
	box := app.Outbox("default")
	return path{
		ordered: true,
		place:   func(e placed) error { return s.record(ctx, box, topics[e.N%shopKeys%v.Topics], e) },
		stop:    running.Stop,
	}, nil
}

// openApp opens Seambus as the guide recommends.
func openApp(ctx context.Context, d *stand.Database, transport string, more ...config.Option) (*seambus.App, error) {
	pools := pgxdb.WithPools(func(c *pgxpool.Config) { d.UseLink(c.ConnConfig) })
	return openAsReadme(ctx, d, transport, append(more, pools)...)
}

// openAsReadme opens Seambus without pgxdb.WithPools, so it does not use d.Link.
func openAsReadme(ctx context.Context, d *stand.Database, transport string, more ...config.Option) (*seambus.App, error) {
	return openFile(ctx, fmt.Sprintf(serviceFile, transport, d.URL()), more...)
}

// openFile opens Seambus with a configuration file that has this text.
func openFile(ctx context.Context, text string, opts ...config.Option) (*seambus.App, error) {
	file, err := os.CreateTemp("", "seambus-*.yaml")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.Remove(file.Name()) }()
	_, err = file.WriteString(text)
	if err := errors.Join(err, file.Close()); err != nil {
		return nil, err
	}
	drivers := config.WithDrivers(sqllog.Driver, kafka.Driver, memory.Driver, nats.Driver, rabbitmq.Driver, sqs.Driver)
	return seambus.Open(ctx, file.Name(), append(opts, drivers, config.WithEnvironment(stand.Environment()))...)
}

// publishWith runs a service without handlers while publish runs.
func publishWith(ctx context.Context, d *stand.Database, transport string, publish func(*seambus.App) error) error {
	app, err := openApp(ctx, d, transport)
	if err != nil {
		return err
	}
	running := stand.Start(ctx, app.Run)
	if err := running.Await(app.Bus().Ready()); err != nil {
		return err
	}
	return errors.Join(publish(app), running.Stop())
}

// install creates all tables of the service, and sends one event through them. It leaves no order.
func (v service) install(ctx context.Context, d *stand.Database) (*shop, error) {
	s := &shop{load: load{pool: defaultPool}, d: d}
	if err := s.createTables(ctx); err != nil {
		return nil, err
	}
	first, err := v.replicas(ctx, d, 1)
	if err == nil {
		err = first.sell(1, 1)
	}
	if err := errors.Join(err, first.stop()); err != nil {
		return nil, err
	}
	s.db.SetMaxIdleConns(0) // so that only replicas keep connections
	_, err = s.db.ExecContext(ctx, `TRUNCATE orders, invoices0`)
	return s, err
}

func (v service) replicas(ctx context.Context, d *stand.Database, n int) (replicas, error) {
	return startReplicas(ctx, replicaPlan{Service: &v, DSN: d.DSN, program: v.program}, n)
}

// divided is true when all keys have a relay, and each of $1 replicas reads some partitions of each topic.
const divided = `SELECT (SELECT bool_and(owner <> '') FROM seambus_outbox_leases) AND
(SELECT count(DISTINCT (topic, owner)) = $1 * count(DISTINCT topic) AND bool_and(owner <> '') FROM seambus_log_positions)`

// deploy starts n replicas, and returns when the query ready says that they have divided their work.
// The caller must stop them, also after an error.
func (v service) deploy(ctx context.Context, s *shop, n int, ready string) (replicas, error) {
	all, err := v.replicas(ctx, s.d, n)
	began := time.Now()
	for done := v.River; !done && err == nil; time.Sleep(100 * time.Millisecond) {
		if time.Since(began) > time.Minute {
			return all, errors.New("the replicas have not divided their work in a minute")
		}
		err = s.db.QueryRowContext(ctx, ready, n).Scan(&done)
	}
	return all, err
}

func ordinaryDelay() frame.Experiment {
	return frame.Experiment{
		Name:     "ordinary-delay",
		Question: "An ordinary service: how long after its commit does an event reach its handler, with three replicas?",
		How: "Three processes each have the producer and the handler of \"wholepath\". Seambus is opened with `seambus.Open`, `pgxdb.WithPools` and " +
			"default settings, and has 20 subscriptions on the transport sql. River has its default cooldown and poll, one queue with 100 " +
			"workers, and a pool of the same size. When the processes have divided their work, 60 orders come first. Then 200 orders are " +
			"measured, at random times with a mean of 10 a second, because even intervals would fall in step with the timers. Both sides get " +
			"the same times, and the processes take turns. The clock runs from the end of the producer's commit until the handler is called, " +
			"which on both sides is after the insert of the event's id. In a full run, the idle replicas of \"ordinary-idle\" run beside both sides.",
		Needs:  []string{frame.Postgres},
		Metric: frame.P50,
		Cases: func(size frame.Size) []frame.Case {
			side := func(name string, v service) frame.Side {
				o := &arrivals{service: v, first: frame.Of(size, 3, 60, 60), events: frame.Of(size, 3, 50, 200, 1000)}
				return frame.Side{Name: name, Run: onDatabase(frame.Postgres, o.run)}
			}
			return []frame.Case{{Name: "postgres", Sides: []frame.Side{
				side("seambus", service{Topics: frame.Of(size, 2, ordinaryTopics, ordinaryTopics)}), side("river", service{River: true}),
			}}}
		},
	}
}

// arrivals is one side of the experiment "ordinary-delay". The first events are not measured.
type arrivals struct {
	service

	first, events int
	round         uint64 // seeds the times of the orders
}

func (a *arrivals) run(ctx context.Context, d *stand.Database) (_ frame.Sample, err error) {
	s, err := a.install(ctx, d)
	if err != nil {
		return nil, err
	}
	all, err := a.deploy(ctx, s, ordinaryReplicas, divided)
	defer func() { err = errors.Join(err, all.stop()) }()
	if err != nil {
		return nil, err
	}
	if err := all.sell(a.first, a.first); err != nil {
		return nil, err
	}
	a.round++
	random, due := rand.New(rand.NewPCG(a.round, 0)), time.Now()
	for n := a.first; n < a.first+a.events; n++ {
		due = due.Add(time.Duration(random.ExpFloat64() / ordinaryRate * float64(time.Second)))
		time.Sleep(time.Until(due))
		if err := all.place(n); err != nil {
			return nil, err
		}
	}
	_, err = all.await(a.first+a.events, 1)
	return all.delays(a.first), err
}

func ordinaryNeighbours() frame.Experiment {
	return frame.Experiment{
		Name:     "ordinary-neighbours",
		Question: "An ordinary service: do idle subscriptions slow a handler of 20 ms down?",
		How: "The workload of \"wholepath\" with `Handle` and 1,500 events, in one process that is opened as in \"ordinary-delay\". The handler " +
			"sleeps for 20 ms in its transaction, so the rate shows how many of the pool's 20 connections are left for handlers. " +
			"Each idle subscription has a topic of its own.",
		Needs:  []string{frame.Postgres},
		Metric: frame.Rate,
		Cases: func(size frame.Size) []frame.Case {
			l := load{service: frame.Postgres, events: frame.Of(size, 20, 500, 1500, 6000), work: 20 * time.Millisecond}
			return []frame.Case{{Name: "postgres", Sides: []frame.Side{
				l.side("beside 7", service{Topics: 1, Idle: frame.Of(size, 1, 7, 7)}.start),
				l.side("alone", service{Topics: 1}.start),
				l.side("beside 99", service{Topics: 1, Idle: frame.Of(size, 2, 99, 99)}.start),
			}}}
		},
	}
}
