package simulation

import (
	"context"
	"slices"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
)

// drawLateStart inserts a lateStart into a plan.
func drawLateStart(d dice, offer func(name string, percent int)) {
	offer("late-start", 20)
	s := lateStart{Member: d.below(60), For: d.milliseconds(100, 2000, 8000), Writes: drawWrites(d, drawRecord)}
	if p := d.plan; p.has("late-start") {
		p.steps = slices.Insert(p.steps, d.below(len(p.steps)+1), step(s))
	}
}

// lateStart restarts a member while the brokers accept neither messages nor subscriptions. The new process
// records events at once. The next steps run while the outage lasts.
type lateStart struct {
	Member int
	For    time.Duration
	Writes writes
}

func (s lateStart) run(w *world) {
	if !w.virtual {
		s.For = min(s.For, time.Second)
	}
	w.brokerReturns.Store(int64(w.now() + s.For))
	shutDown{Member: s.Member}.run(w)
	w.restart()
	s.Writes.Member = s.Member
	s.Writes.run(w)
}

// reachBroker returns an error during the outage of a lateStart. The saga does not notice the outage.
func (p *process) reachBroker() error {
	if w := p.world; p.name != sagaName && int64(time.Since(w.start)) < w.brokerReturns.Load() {
		return transport.ErrUnreachable
	}
	return nil
}

// lateSubscriber cannot subscribe during the outage of a lateStart.
type lateSubscriber struct {
	*memory.Subscriber

	p     *process
	group string
}

func (s lateSubscriber) Subscribe(ctx context.Context, topic string) (<-chan *message.Message, error) {
	if err := s.p.reachBroker(); err != nil {
		return nil, err
	}
	s.p.world.subscribed.Store([2]string{topic, s.group}, nil)
	return s.Subscriber.Subscribe(ctx, topic)
}
