package experiments

import (
	"context"
	"errors"
	"time"

	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
)

const (
	idleTrips     = "round trips/s"
	idleDownloads = "GB downloaded/month"
)

func idleRoundTrips() frame.Experiment {
	return frame.Experiment{
		Name:     "idle-trips",
		Question: "An ordinary service: how many round trips per second do three idle replicas need?",
		How: "Three replicas of each side run at the same time, behind a proxy that counts their round trips and the bytes that they receive. " +
			"Seambus has the README's setup and 20 subscriptions on the transport sql. River has its defaults and one queue. Counting starts " +
			"65 seconds after the replicas have divided their work. Each round covers the time since the side's previous round, so the rounds " +
			"together cover two minutes without gaps. The counts do not depend on the machine's speed.",
		Needs:  []string{frame.Postgres},
		Metric: idleTrips,
		// Each side has its own database, so it receives no notifications from these experiments.
		Meanwhile: []string{"ordinary-idle", "watch-idle", "snapshot", "ordinary-delay"},
		Cases: func(size frame.Size) []frame.Case {
			window := frame.Of(size, 100*time.Millisecond, 4*time.Second, 12*time.Second)
			ours := &idleService{service: service{Topics: frame.Of(size, 2, ordinaryTopics, ordinaryTopics), Readme: true}, window: window}
			river := &idleService{service: service{River: true}, window: window}
			prepare := func(ctx context.Context) (func(), error) {
				stop := func() { ours.stop(); river.stop() }
				if err := errors.Join(ours.start(ctx), river.start(ctx)); err != nil {
					stop()
					return nil, err
				}
				time.Sleep(frame.Of(size, 0, 10*time.Second, 65*time.Second))
				ours.count()
				river.count()
				return stop, nil
			}
			return []frame.Case{{Name: "postgres", Prepare: prepare, Sides: []frame.Side{{Name: "seambus", Run: ours.run}, {Name: "river", Run: river.run}}}}
		},
	}
}

// idleService is one side of the experiment "idle-trips".
type idleService struct {
	service

	window time.Duration
	d      *stand.Database
	link   stand.Link
	all    replicas

	countedAt       time.Time
	trips, received int64 // at countedAt
}

func (v *idleService) start(ctx context.Context) (err error) {
	if v.d, err = stand.NewOwnDatabase(ctx); err != nil {
		return err
	}
	s, err := v.install(ctx, v.d)
	if err != nil {
		return err
	}
	if s.d, err = v.d.Through(ctx, &v.link); err != nil {
		return err
	}
	v.all, err = v.deploy(ctx, s, ordinaryReplicas, divided)
	return err
}

func (v *idleService) stop() {
	_ = v.all.stop() // each round has checked that the replicas run
	if v.d != nil {
		v.d.Close()
	}
}

func (v *idleService) run(context.Context) (frame.Sample, error) {
	time.Sleep(v.window)
	return v.count(), v.all.update()
}

// count returns the rates since its previous call.
func (v *idleService) count() frame.Sample {
	const month = 30 * 24 * time.Hour
	trips, received, seconds := v.link.Trips(), v.link.Received(), time.Since(v.countedAt).Seconds()
	sample := frame.Sample{
		idleTrips:     float64(trips-v.trips) / seconds,
		idleDownloads: float64(received-v.received) / seconds * month.Seconds() / 1e9,
	}
	v.countedAt, v.trips, v.received = time.Now(), trips, received
	return sample
}
