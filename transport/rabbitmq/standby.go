package rabbitmq

import (
	"context"
	"sync"
	"time"

	"github.com/seambus/seambus/transport/delivery"
)

// A quorum queue does not count the consumers that wait for their turn, so a member cannot see whether another
// one works. And a consumer that leaves adds one to the delivery count of each message that it holds. So on
// standby, a member without messages leaves at once, and the one with messages leaves later. If all processes
// lose their database, no consumer is left by then, and each message is returned once.

const (
	// handOverGrace is how long running handlers may delay a handover. A first step of bus.Call gets the
	// time of a drain.
	handOverGrace = 10 * time.Second
	// rejoinDelay lets the member that was active come back first, because its process has the results of
	// first steps. Unless packets were dropped, all processes notice the end of an outage within a second.
	rejoinDelay = 2 * time.Second
	settleCheck = 20 * time.Millisecond
)

func (s *source) standBy(ctx context.Context) {
	if s.session.Load().lanes.Len() > 0 && !s.sub.AwaitOthers(ctx, s.mayReturn()) {
		return
	}
	s.t.log.Warn("queue handed over to other members", "topic", s.sub.Topic, "group", s.sub.Group)
	for ctx.Err() == nil {
		n := s.session.Load()
		s.handOver(n, ctx.Done())
		select {
		case <-n.replaced: // its connection was lost before
		case <-ctx.Done():
		}
	}
}

// mayReturn returns a check that fails while the member holds a message without an id. An inbox would make a
// dead letter of its second delivery.
func (s *source) mayReturn() func(context.Context) (bool, error) {
	warn := sync.OnceFunc(func() {
		s.t.log.Warn("queue not handed over, because messages have no id", "topic", s.sub.Topic, "group", s.sub.Group,
			"remedy", "stop this process if others reach the database, and let the producer set message_id")
	})
	return func(context.Context) (bool, error) {
		if s.session.Load().withoutID.Load() > 0 {
			warn()
			return false, nil
		}
		return true, nil
	}
}

// handOver lets the running handlers of n end, and then ends n. The next session begins when until is closed.
func (s *source) handOver(n *session, until <-chan struct{}) {
	if n.leaving.Swap(true) { // an earlier standby has ended it
		return
	}
	s.sub.Move(handOverGrace, func(c delivery.Claim) bool { return c.(claim).session == n })
	for n.handlers.Load() > 0 {
		time.Sleep(settleCheck)
	}
	n.until = until
	close(n.handedOver)
}

// stayAway gives the messages of n back, and waits for the end of the standby.
func (s *source) stayAway(ctx context.Context, n *session) {
	if err := n.leave(s.queue.name); err != nil {
		s.t.log.Warn("handover not confirmed, some events may be delivered again", "topic", s.sub.Topic, "group", s.sub.Group, "error", err)
	}
	select {
	case <-n.until:
	case <-ctx.Done():
	}
	if n.wasActive {
		return
	}
	select {
	case <-time.After(rejoinDelay):
	case <-ctx.Done():
	}
}
