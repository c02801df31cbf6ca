package experiments

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/kafka"
	routes "github.com/seambus/seambus/transport/route"
	"github.com/seambus/seambus/transport/sqllog"
)

func swapPause() frame.Experiment {
	return frame.Experiment{
		Name:     "swap",
		Question: "How long does a group pause while its topic moves to another broker?",
		How: "A producer records 100 events a second, of 50 keys, on PostgreSQL. The topic moves from the transport sql to Kafka. The only relay and the " +
			"only member are each stopped and started twice, with the next configuration. The pause is the longest time from Record to the handler. " +
			"Joining is the same figure for a later restart of the member on Kafka, without a change.",
		Needs: []string{frame.Postgres}, Metric: "pause ms", LowerIsBetter: true,
		Cases: func(size frame.Size) []frame.Case {
			c := frame.Case{Name: "sql to kafka", Sides: []frame.Side{{Name: "seambus", Run: onDatabase(frame.Postgres,
				func(ctx context.Context, d *stand.Database) (frame.Sample, error) { return moveTopic(ctx, d, size) })}}}
			if size != frame.Tiny {
				c.Needs = []string{frame.Kafka}
			}
			return []frame.Case{c}
		},
	}
}

const (
	movingKeys = 50
	movingMost = 100_000 // more events than a run records
)

// moving is a producer and a group whose topic moves.
type moving struct {
	db            *sql.DB
	topic         *event.Topic
	brokers       map[string]transport.Transport
	ledger        *stand.Ledger
	bus           *bus.Bus
	relay, member *stand.Running

	mu       sync.Mutex
	recorded map[string]time.Time
	longest  time.Duration
}

func moveTopic(ctx context.Context, d *stand.Database, size frame.Size) (frame.Sample, error) {
	cluster, err := stand.NewCluster(ctx, size == frame.Tiny, 4)
	if err != nil {
		return nil, err
	}
	defer cluster.Close()
	m := &moving{topic: stand.Topic(stand.KafkaTopic), ledger: stand.NewLedger(movingKeys, movingMost), recorded: make(map[string]time.Time)}
	if m.db, err = d.Open(); err != nil {
		return nil, err
	}
	from, err := sqllog.New(ctx, m.db, sqllog.WithMigrate())
	if err != nil {
		return nil, err
	}
	defer func() { _ = from.Close() }()
	to, err := kafka.New(ctx, cluster.Brokers, kafka.WithPrefix(cluster.Prefix))
	if err != nil {
		return nil, err
	}
	defer func() { _ = to.Close() }()
	m.brokers = map[string]transport.Transport{"sql": from, "kafka": to}
	return m.measure(ctx, frame.Of(size, 10, 50, 100, 200))
}

// measure lets the group handle some events after each deployment.
func (m *moving) measure(ctx context.Context, events int) (_ frame.Sample, err error) {
	before, both, after := routes.Topic{Transport: "sql"}, routes.Topic{Transport: "kafka", From: "sql"}, routes.Topic{Transport: "kafka"}
	defer func() { err = errors.Join(err, stopIfRunning(m.relay), stopIfRunning(m.member)) }()
	if err := m.deployRelay(ctx, before); err != nil {
		return nil, err
	}
	producer := stand.Start(ctx, m.produce)
	var pauses []float64
	for _, step := range []func() error{
		func() error { return m.deployMember(ctx, before) },
		func() error { return m.deployMember(ctx, both) },
		func() error { return m.deployRelay(ctx, both) },
		func() error { return m.until(ctx, func() bool { return m.bus.Health(ctx) == nil }) }, // the gate is open
		func() error { return m.deployMember(ctx, after) },
		func() error { return m.deployRelay(ctx, after) },
		func() error { return m.deployMember(ctx, after) },
	} {
		if err = step(); err == nil {
			err = m.handle(ctx, events)
		}
		if err != nil {
			return nil, errors.Join(err, producer.Stop())
		}
		m.mu.Lock()
		pauses, m.longest = append(pauses, frame.Millis(m.longest)), 0
		m.mu.Unlock()
	}
	if err := errors.Join(producer.Stop(), m.handle(ctx, 0)); err != nil {
		return nil, err
	}
	if m.ledger.Repeated()+m.ledger.Disordered() > 0 {
		return nil, fmt.Errorf("%d events repeated, %d out of order", m.ledger.Repeated(), m.ledger.Disordered())
	}
	pause, joining := slices.Max(pauses[1:6]), pauses[6]
	return frame.Sample{"pause ms": pause, "joining ms": joining, "beyond joining ms": pause - joining}, nil
}

func (m *moving) produce(ctx context.Context) error {
	box, err := outbox.New(m.db, m.brokers["kafka"])
	whole := context.WithoutCancel(ctx)
	for i, ticks := 0, time.Tick(10*time.Millisecond); err == nil && ctx.Err() == nil; i++ {
		<-ticks
		note := stand.NewNote(i, movingKeys)
		m.mu.Lock()
		m.recorded[note.Name] = time.Now()
		m.mu.Unlock()
		err = box.InTx(whole, func(tx *sql.Tx) error { return box.Record(whole, tx, m.topic, note) })
	}
	return err
}

// handle waits until the group has handled all recorded events, and n more.
func (m *moving) handle(ctx context.Context, n int) error {
	m.mu.Lock()
	n += len(m.recorded)
	m.mu.Unlock()
	return m.until(ctx, func() bool { return m.ledger.Seen() >= n })
}

func (m *moving) until(ctx context.Context, fact func() bool) error {
	for end := time.Now().Add(time.Minute); !fact(); time.Sleep(20 * time.Millisecond) {
		if ctx.Err() != nil || time.Now().After(end) {
			return fmt.Errorf("the change stands still after %d events: %v", m.ledger.Seen(), m.bus.Health(ctx))
		}
	}
	return nil
}

func (m *moving) deployRelay(ctx context.Context, r routes.Topic) error {
	t, err := routes.New(m.brokers, "sql", map[string]routes.Topic{m.topic.Name(): r})
	if err != nil {
		return err
	}
	box, err := outbox.New(m.db, t, outbox.WithMigrate())
	if err == nil {
		err = stopIfRunning(m.relay)
		m.relay = stand.Start(ctx, box.Run)
	}
	return err
}

func (m *moving) deployMember(ctx context.Context, r routes.Topic) error {
	t, routeErr := routes.New(m.brokers, "sql", map[string]routes.Topic{m.topic.Name(): r})
	in, err := stand.Inbox(m.db)
	if err := errors.Join(routeErr, err); err != nil {
		return err
	}
	if m.bus, err = bus.New(t, bus.WithInbox(in)); err != nil {
		return err
	}
	bus.Handle(m.bus, m.topic, "moving", func(_ context.Context, note stand.Note) error {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.longest = max(m.longest, time.Since(m.recorded[note.Name]))
		m.ledger.See(note.Name)
		return nil
	})
	err = stopIfRunning(m.member)
	m.member = stand.Start(ctx, m.bus.Run)
	return err
}

func stopIfRunning(r *stand.Running) error {
	if r == nil {
		return nil
	}
	return r.Stop()
}
