package experiments

import (
	"context"
	"errors"

	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/transport/memory"
)

const trips = "round trips"

func roundTrips() frame.Experiment {
	return frame.Experiment{
		Name:     "roundtrips",
		Question: "How many round trips to MariaDB do the two transactions of an event need?",
		How: "The producer and the handler of \"wholepath\" work on one event at a time. A round trip begins when the driver writes after it has read. " +
			"Each figure is the median of 100 events, and includes the business statements, one in each transaction. It leaves out the " +
			"work that many events share: that of the relay and of the transport.",
		Needs:  []string{frame.MariaDB},
		Metric: trips,
		Cases: func(frame.Size) []frame.Case {
			return []frame.Case{{Name: "mariadb", Sides: []frame.Side{{Name: "seambus", Run: onDatabase(frame.MariaDB, countTrips)}}}}
		},
	}
}

func countTrips(ctx context.Context, d *stand.Database) (frame.Sample, error) {
	const events = 100
	d.Link = new(stand.Link)
	s := &shop{d: d}
	if err := s.createTables(ctx); err != nil {
		return nil, err
	}
	db, err := d.OpenAsService(ctx, connections)
	if err != nil {
		return nil, err
	}
	broker := memory.New()
	defer func() { _ = broker.Close() }()
	b, box, err := newBus(db, broker)
	if err != nil {
		return nil, err
	}
	recording, handling := &laps{link: d.Link}, &laps{link: d.Link}
	bus.Handle(b, ordersTopic, "billing", func(ctx context.Context, e placed) error {
		handling.lap()
		return s.bill(e, execIn(ctx, inbox.Tx(ctx)))
	})
	running := stand.Start(ctx, b.Run)
	select {
	case <-b.Ready():
	case <-ctx.Done():
		return nil, errors.Join(ctx.Err(), running.Stop())
	}
	// All events have one key, so the bus handles them one after the other.
	nth := func(i int) placed { return order(i * shopKeys) }
	for i := 0; i < events && err == nil; i++ {
		recording.lap()
		err = s.record(ctx, box, ordersTopic, nth(i))
		s.placed.Add(1)
	}
	for i := 0; i < events && err == nil; i++ {
		err = b.Publish(ctx, ordersTopic, nth(i))
	}
	if err == nil {
		err = s.await(ctx)
	}
	s.path = path{ordered: true, stop: running.Stop}
	if err := errors.Join(err, s.close(ctx)); err != nil {
		return nil, err
	}
	if d.Link.Trips() == 0 {
		return nil, errors.New("the pool has not used the link that counts round trips")
	}
	return frame.Sample{trips: recording.median() + handling.median(), "to record": recording.median(), "to handle": handling.median()}, nil
}

// laps counts the round trips from one point of an event's work to the same point of the next event.
type laps struct {
	link *stand.Link
	at   []int64
}

func (l *laps) lap() { l.at = append(l.at, l.link.Trips()) }

func (l *laps) median() float64 {
	var each []float64
	for i := 1; i < len(l.at); i++ {
		each = append(each, float64(l.at[i]-l.at[i-1]))
	}
	return frame.SpreadOf(each).Median
}
