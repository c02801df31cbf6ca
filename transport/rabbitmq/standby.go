package rabbitmq

import (
	"context"
	"sync"
	"time"

	"github.com/seambus/seambus/transport/delivery"
)

// A quorum queue does not count the consumers that wait for their turn, so a member cannot see whether another
// one works. And a consumer that leaves adds one to the delivery count of each message that it holds. So on
// standby, a member without messages leaves at once, and the one with messages leaves later, when its first
// steps of bus.Call have returned. Its process keeps their results. If all processes lose their database, no
// consumer is left by then, and each message is returned once. That member rejoins first, so no call is
// repeated.

const (
	// handOverGrace is how long running handlers may delay a handover.
	handOverGrace = 10 * time.Second
	settleCheck   = 20 * time.Millisecond
	// headStart is how long a member of a sticky subscription waits after a standby for one that has left the
	// queue later. Processes notice the end of an outage at different times, for example because of caches of DNS.
	headStart = 15 * time.Second
	// shortHeadStart is for other subscriptions, where only counts of attempts and delays are in memory. Most
	// processes notice the end of an outage within a second.
	shortHeadStart = 2 * time.Second
	consumerCheck  = time.Second
)

func (s *source) standBy(ctx context.Context) {
	if s.session.Load().lanes.Len() > 0 && (!s.sub.AwaitCalls(ctx) || !s.sub.AwaitOthers(ctx, s.mayReturn())) {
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
			"remedy", "stop this process if other replicas can reach the database, and make the producer set message_id")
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
	n.heldMessages = n.lanes.Len() > 0
	close(n.handedOver)
}

// stayAway gives the messages of n back. It returns when the standby has ended, and it is this member's turn to rejoin.
func (s *source) stayAway(ctx context.Context, n *session) {
	if err := n.leave(s.queue.name); err != nil {
		s.t.log.Warn("handover not confirmed, some events may be delivered again", "topic", s.sub.Topic, "group", s.sub.Group, "error", err)
	}
	rejoins := n.heldMessages || !s.hasConsumer(ctx)
	select {
	case <-n.until:
	case <-ctx.Done():
	}
	if !rejoins {
		s.awaitConsumer(ctx)
	}
}

// awaitConsumer returns when another member reads the queue, or its head start is over.
func (s *source) awaitConsumer(ctx context.Context) {
	limit := shortHeadStart
	if s.sub.Sticky() {
		limit = headStart
	}
	for began, found := time.Now(), false; !found && ctx.Err() == nil && time.Since(began) < limit; {
		found = s.hasConsumer(ctx)
	}
}

// hasConsumer reports whether another member reads the queue. It pauses first, because the queue may still
// count a consumer that has just left. It returns false after an error.
func (s *source) hasConsumer(ctx context.Context) bool {
	select {
	case <-time.After(consumerCheck):
	case <-ctx.Done():
	}
	q, err := s.t.findQueue(ctx, s.queue.name)
	return err == nil && q.Consumers > 0
}
