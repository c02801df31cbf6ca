package sqs

import (
	"context"
	"log/slog"
	"sync"

	"github.com/seambus/seambus/internal/flow/stopping"
	"github.com/seambus/seambus/internal/recent"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/delivery"
	"github.com/seambus/seambus/transport/internal/incident"
	"github.com/seambus/seambus/transport/internal/reach"
)

// source receives the messages of one subscription. Receivers fill the lanes, and the
// subscription's workers take messages from them. A heartbeat extends the leases. Deletes and
// changes of visibility are sent to the broker in batches.
type source struct {
	client Client
	cfg    *config
	queue  *queue
	sub    *delivery.Subscription
	log    *slog.Logger
	board  *incident.Board

	deletes    *batcher
	visibility *batcher

	taking     context.Context // ends when no more messages are taken from the lanes
	stopTaking context.CancelFunc
	polls      context.Context // ends when running receive calls are cancelled
	cutPolls   context.CancelFunc
	beating    chan struct{} // closed to stop the heartbeat
	running    sync.WaitGroup

	mu       sync.Mutex
	work     sync.Cond          // a lane is ready, or taking has ended
	room     sync.Cond          // a receiver may continue
	lanes    map[string][]*held // by group; see setLane
	inLanes  int                // number of messages in all lanes
	ready    []*held            // first messages of their groups; may contain messages that are gone
	held     map[string]*held   // by the broker's id, without those that are gone
	bytes    int                // size of the messages that are not gone
	acks     pace
	done     *recent.Map[string, struct{}] // ids of acknowledged messages
	polling  int                           // number of receivers that wait for the broker
	pollers  int                           // maximum of polling
	reserved int                           // number of messages that these receivers may return
	standby  bool                          // nothing is received
	crashed  bool
	trouble  trouble       // failed receive calls
	idle     chan struct{} // closed when taking has ended and held is empty
}

// open finds the queue of a new subscription and starts receiving.
func (t *Transport) open(ctx context.Context, sub *delivery.Subscription) (delivery.Source, error) {
	q, err := t.subscribeTo(ctx, topicGroup{sub.Topic(), sub.Group()})
	if err != nil {
		return nil, reach.AWS(err)
	}
	s := newSource(ctx, t, q, sub)
	sub.OnStandby(s.standBy)
	return s, nil
}

// newSource starts to receive from q. Receive calls use the values of ctx, but continue after its
// end.
func newSource(ctx context.Context, t *Transport, q *queue, sub *delivery.Subscription) *source {
	s := &source{
		client: t.client, cfg: t.cfg, queue: q, sub: sub, board: t.board,
		log:     t.cfg.log.With("topic", sub.Topic(), "group", sub.Group(), "queue", q.name),
		beating: make(chan struct{}), lanes: make(map[string][]*held), held: make(map[string]*held), pollers: 1, idle: make(chan struct{}),
		done: recent.New[string, struct{}](finishedMemory, maxFinished), acks: pace{lease: t.cfg.Lease},
	}
	s.work.L, s.room.L = &s.mu, &s.mu
	s.deletes, s.visibility = newBatcher(s.deleting()), newBatcher(s.changing())
	s.taking, s.stopTaking = context.WithCancel(context.Background())
	s.polls, s.cutPolls = context.WithCancel(context.WithoutCancel(ctx))
	sub.OnStop(s.release)
	for range t.cfg.Receivers {
		s.running.Go(s.receive)
	}
	s.running.Go(s.beat)
	return s
}

// Next waits for a group whose first message is not in flight. It ends when release is called,
// after its context has ended.
func (s *source) Next(context.Context) (delivery.Claim, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.taking.Err() == nil {
		if len(s.ready) == 0 {
			s.work.Wait()
			continue
		}
		h := s.ready[0]
		s.ready[0], s.ready = nil, s.ready[1:]
		if h.state == waiting {
			h.state = inFlight
			return h, nil
		}
	}
	return nil, transport.ErrClosed
}

// release returns the messages that no worker has. A running receive call continues until its
// answer arrives, and those messages are returned too. If the call were cancelled, the broker might
// already have selected messages for it, and these would stay hidden for a lease.
func (s *source) release() {
	s.mu.Lock()
	first := s.taking.Err() == nil
	if first {
		s.endTaking()
	}
	s.mu.Unlock()
	if first {
		s.returnWaiting()
	}
}

// returnWaiting returns the messages that no worker has.
func (s *source) returnWaiting() {
	s.mu.Lock()
	var back []*held
	for group, ln := range s.lanes {
		inHand := 0
		if ln[0].state == inFlight {
			inHand = 1
		}
		back = append(back, ln[inHand:]...)
		s.setLane(group, ln[:inHand:inHand])
	}
	s.ready = nil
	items := s.returning(back, 0)
	s.mu.Unlock()
	s.visibility.add(items...)
}

// endTaking wakes the workers and receivers, which then end. The caller holds the lock.
func (s *source) endTaking() {
	s.stopTaking()
	s.work.Broadcast()
	s.room.Broadcast()
	s.checkIdle()
}

// checkIdle closes idle if all messages are settled. The caller holds the lock.
func (s *source) checkIdle() {
	if s.taking.Err() == nil || len(s.held) > 0 || s.polling > 0 {
		return
	}
	select {
	case <-s.idle:
	default:
		close(s.idle)
	}
}

// Flush waits until the running receive calls have ended and the broker knows about every ack and
// nack. When ctx ends, it cancels the receive calls.
func (s *source) Flush(ctx context.Context) error {
	s.mu.Lock()
	polling := s.polling
	s.mu.Unlock()
	if polling > 0 && ctx.Err() == nil {
		s.log.Info("shutdown is waiting for the long poll to return", "longest", s.cfg.LongPoll)
	}
	select {
	case <-s.idle:
	case <-ctx.Done():
		last, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopping.Grace)
		defer cancel()
		s.settle(last)
	}
	return nil
}

// settle cancels the receive calls. It waits until the broker knows about every ack and nack, but
// only for the duration of a few calls, or until ctx ends.
func (s *source) settle(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 2*s.cfg.timeout)
	defer cancel()
	s.cutPolls()
	select {
	case <-s.idle:
	case <-ctx.Done():
	}
}

// Leave stops everything that newSource has started.
func (s *source) Leave() {
	ctx, cancel := s.sub.Leaving()
	defer cancel()
	s.settle(ctx)
	s.mu.Lock()
	unsettled := len(s.held)
	s.mu.Unlock()
	if unsettled > 0 {
		s.log.Warn("stopped before all messages were settled; the broker redelivers them when their leases expire", "messages", unsettled)
	}
	close(s.beating)
	s.deletes.close(ctx)
	s.visibility.close(ctx)
	s.running.Wait()
}

// Crash stops the member like a killed process. It receives and settles nothing more, and its
// messages are delivered again when their leases have expired.
func (s *source) Crash() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.crashed = true
	for _, h := range s.held {
		h.state = gone
	}
	clear(s.held)
	s.cutPolls()
	s.endTaking()
}
