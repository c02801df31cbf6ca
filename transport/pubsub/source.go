package pubsub

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/partition"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/delivery"
)

const (
	// maxWaiting limits the messages that wait for a worker or for their next attempt.
	maxWaiting = 1000
	// reconnectAfter is the pause before a subscription that has ended is started again.
	reconnectAfter = time.Second
	// ackWithin is how long a shutdown lets the Pub/Sub send its last acks.
	ackWithin = 5 * time.Second
)

var errEnded = errors.New("the Pub/Sub has ended the subscription")

// source moves the messages of one subscription from the Pub/Sub into lanes.
type source struct {
	t     *Transport
	sub   *delivery.Subscription
	log   *slog.Logger
	lanes *partition.Lanes[*received]

	stop    context.CancelFunc
	stopped chan struct{}
	err     error        // of closing; set before stopped is closed
	failing atomic.Bool  // the Pub/Sub has logged an error since its last message
	readers atomic.Int64 // the subscribers that are connected

	mu     sync.Mutex
	acking []context.Context // of the latest acknowledged messages
}

func (t *Transport) open(ctx context.Context, sub *delivery.Subscription) (delivery.Source, error) {
	s := &source{
		t: t, sub: sub, log: t.cfg.Logger.With("transport", t.cfg.Name, "topic", sub.Topic, "group", sub.Group),
		lanes: partition.NewLanes[*received](partition.LanesConfig{MaxHeld: sub.Concurrency + maxWaiting}), stopped: make(chan struct{}),
	}
	c, err := s.connect(ctx)
	if err != nil {
		return nil, err
	}
	t.unsettled.join(sub.Topic, sub.Group)
	ctx, s.stop = context.WithCancel(context.WithoutCancel(ctx))
	go s.run(ctx, c)
	return s, nil
}

// run reads from all subscribers until ctx ends. The start waits only for the first one, so a
// subscription also works if the broker refuses further connections.
func (s *source) run(ctx context.Context, first *connection) {
	defer close(s.stopped)
	errs := make([]error, min(max(s.t.cfg.MaxSubscribers, 1), s.sub.Concurrency))
	var others sync.WaitGroup
	for i := 1; i < len(errs); i++ {
		others.Go(func() { errs[i] = s.read(ctx, s.connectAfter(ctx, 0)) })
	}
	errs[0] = s.read(ctx, first)
	others.Wait()
	s.err = cmp.Or(errs...)
}

// read receives from c, and replaces it if it ends. It returns the error of the last close.
func (s *source) read(ctx context.Context, c *connection) error {
	for ; c != nil; c = s.connectAfter(ctx, reconnectAfter) {
		s.readers.Add(1)
		s.receive(ctx, c)
		s.readers.Add(-1)
		if ctx.Err() != nil {
			s.awaitAcks()
			return c.close()
		}
		c.cancel()
		s.disconnected(errors.Join(errEnded, c.close()))
	}
	return nil
}

func (s *source) receive(ctx context.Context, c *connection) {
	for {
		select {
		case <-ctx.Done():
			return
		case msg, open := <-c.messages:
			if !open || s.add(ctx, c, msg) != nil {
				return
			}
		}
	}
}

func (s *source) add(ctx context.Context, c *connection, msg *message.Message) error {
	if s.failing.Swap(false) {
		s.report(nil)
	}
	r := &received{msg: msg, lease: msg.Context()}
	if s.t.cfg.InProcess || r.lease.Done() == nil { // a GoChannel may pass on the publisher's context
		r.lease = c.ctx
	}
	r.unwatch = context.AfterFunc(r.lease, func() {
		if ctx.Err() != nil { // a nack at shutdown changes the order on some brokers
			return
		}
		s.sub.Revoke(func(of delivery.Claim) bool { return of.(claim).Item == r })
		msg.Nack() // the Pub/Sub may still wait for an answer
	})
	return s.lanes.Add(ctx, transport.Key(msg), r)
}

// connectAfter tries to connect until it succeeds. It returns nil when ctx ends.
func (s *source) connectAfter(ctx context.Context, pause time.Duration) *connection {
	for ; ; pause = reconnectAfter {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(pause):
		}
		c, err := s.connect(ctx)
		if err == nil || ctx.Err() != nil {
			return c
		}
		s.disconnected(err)
	}
}

// disconnected notes that a subscriber has no connection. The subscription works while another has one.
func (s *source) disconnected(err error) {
	if s.readers.Load() == 0 {
		s.failed(err)
		return
	}
	s.log.Warn("subscriber failed, others continue", "error", err)
}

func (s *source) failed(err error) {
	s.log.Warn("subscriber failed", "error", err)
	s.report(err)
	s.failing.Store(true)
}

func (s *source) report(err error) { s.t.engine.Try(s.sub.Topic, s.sub.Group, "receive")(err) }

func (s *source) Next(ctx context.Context) (delivery.Claim, error) {
	taken, err := s.lanes.Take(ctx)
	if err != nil {
		return nil, err
	}
	return claim{taken, s}, nil
}

// noteAck remembers an acknowledged message until its context ends. In this way a Pub/Sub shows that
// it has dealt with the ack. If it is closed earlier, the message is delivered again.
func (s *source) noteAck(ctx context.Context) {
	if s.t.cfg.InProcess || ctx.Done() == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.acking) > 0 && (s.acking[0].Err() != nil || len(s.acking) >= maxWaiting) {
		s.acking = s.acking[1:]
	}
	s.acking = append(s.acking, ctx)
}

func (s *source) awaitAcks() {
	s.mu.Lock()
	acking := s.acking
	s.mu.Unlock()
	late := time.After(ackWithin)
	for _, ctx := range acking {
		select {
		case <-ctx.Done():
		case <-late:
			return
		}
	}
}

// Flush closes the subscriber, because only that makes a Pub/Sub store its position and give up
// its other messages.
func (s *source) Flush(ctx context.Context) error {
	s.stop()
	select {
	case <-s.stopped:
		return s.err
	case <-ctx.Done():
		return fmt.Errorf("the subscriber is still closing: %w", ctx.Err())
	}
}

func (s *source) Leave() {
	s.stop()
	err := errHangs
	select {
	case <-s.stopped:
		err = s.err
	case <-time.After(closeWithin):
	}
	if err != nil {
		s.log.Warn("subscriber was not closed", "error", err)
	}
}

// Crash can only close the subscriber. A Pub/Sub has no other way to stop.
func (s *source) Crash() { s.stop() }
