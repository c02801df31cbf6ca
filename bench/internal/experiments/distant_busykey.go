package experiments

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/outbox"
)

var importsTopic = event.NewTopic("imports", placed{})

func busyKey() frame.Experiment {
	return frame.Experiment{
		Name:     "distant-busy-key",
		Question: "How long do other keys wait while the outbox has 15,000 events of one key?",
		How: "Seambus with its defaults, and the brokers of \"distant\". One transaction records 15,000 events of one key. After its commit, 20 " +
			"events of other keys are recorded in another topic of the same outbox, one every 50 ms. Measured is the time from the start of their " +
			"transaction until their handler is called. A handler takes the events of the busy key meanwhile, and checks their order. The run ends " +
			"with the last of the 20 events, and fails if that takes 20 seconds.",
		Needs:  []string{frame.Postgres},
		Metric: frame.Max,
		Cases: func(size frame.Size) []frame.Case {
			side := func(name string, open openBroker) []frame.Side {
				return []frame.Side{{Name: name, Run: behindBusyKey(open, frame.Of(size, 100, 15_000, 15_000))}}
			}
			return []frame.Case{
				{Name: "Kafka", Needs: []string{frame.Kafka}, Sides: side("Kafka", distantKafka(size, importsTopic.Name()))},
				{Name: "SQS", Sides: side("SQS", distantSQS(importsTopic.Name()))},
			}
		},
	}
}

func behindBusyKey(open openBroker, events int) run {
	return onDatabase(frame.Postgres, func(ctx context.Context, d *stand.Database) (frame.Sample, error) {
		b, err := open(ctx)
		if err != nil {
			return nil, err
		}
		defer b.Close()
		db, err := d.OpenAsService(ctx, connections)
		if err != nil {
			return nil, err
		}
		tr, err := b.Transport(ctx)
		if err != nil {
			return nil, err
		}
		defer func() { _ = tr.Close() }()
		box, in, err := newBoxes(db, tr)
		if err != nil {
			return nil, err
		}
		service, err := bus.New(tr, bus.WithInbox(in), bus.WithOutbox(box))
		if err != nil {
			return nil, err
		}
		i := &importer{box: box, arrived: make(chan arrival, 2*otherKeys)}
		bus.Handle(service, ordersTopic, stand.SQSGroup, i.onOrder)
		bus.Handle(service, importsTopic, stand.SQSGroup, i.onImport)
		stop, err := runBus(ctx, service, shortDrain)
		if err != nil {
			return nil, err
		}
		waits, err := i.measure(ctx, events)
		return frame.Percentiles(waits).Only(frame.P50, frame.Max), errors.Join(err, stop())
	})
}

const otherKeys = 20

// importer records the events of the busy key, and orders of other keys.
type importer struct {
	box       *outbox.Outbox
	arrived   chan arrival
	imported  atomic.Int64
	overtaken atomic.Bool
}

type arrival struct {
	n  int
	at time.Time
}

func (i *importer) onOrder(ctx context.Context, e placed) error {
	select {
	case i.arrived <- arrival{e.N, time.Now()}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (i *importer) onImport(_ context.Context, e placed) error {
	if n := int64(e.N); !i.imported.CompareAndSwap(n, n+1) && i.imported.Load() < n {
		i.overtaken.Store(true)
	}
	return nil
}

// measure returns the waits of the orders that follow an import of this many events.
func (i *importer) measure(ctx context.Context, events int) ([]time.Duration, error) {
	if _, err := i.order(ctx, 0, 0); err != nil { // opens the connections, and waits for the consumer
		return nil, err
	}
	all := make([]event.Event, events)
	for n := range all {
		all[n] = order(n).among(1)
	}
	if err := i.box.InTx(ctx, func(tx *sql.Tx) error { return i.box.Record(ctx, tx, importsTopic, all...) }); err != nil {
		return nil, err
	}
	waits, err := i.order(ctx, otherKeys, 50*time.Millisecond)
	if i.overtaken.Load() {
		err = errors.Join(err, errors.New("events of the busy key are out of order"))
	}
	return waits, err
}

// order records the orders that follow number from, and returns the time until the handler had each.
func (i *importer) order(ctx context.Context, from int, gap time.Duration) (waits []time.Duration, err error) {
	began := make(map[int]time.Time)
	for n := from + 1; n <= from+otherKeys; n++ {
		began[n] = time.Now()
		if err := i.box.InTx(ctx, func(tx *sql.Tx) error { return i.box.Record(ctx, tx, ordersTopic, order(n)) }); err != nil {
			return nil, err
		}
		time.Sleep(gap)
	}
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	for len(began) > 0 {
		select {
		case a := <-i.arrived:
			if at, first := began[a.n]; first {
				waits = append(waits, a.at.Sub(at))
				delete(began, a.n)
			}
		case <-ctx.Done():
			return nil, fmt.Errorf("%d of %d events of other keys have not arrived: %w", len(began), otherKeys, ctx.Err())
		}
	}
	return waits, nil
}
