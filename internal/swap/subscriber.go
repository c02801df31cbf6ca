package swap

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/flow/stopping"
	"github.com/seambus/seambus/transport"
)

// Subscriber is a member of a group on the transports of a router.
type Subscriber struct {
	router *broker.Routes
	config transport.SubscriberConfig
	group  *Group // nil without an inbox

	live    context.Context // ends with Drain or Close
	stop    context.CancelFunc
	running sync.WaitGroup

	mu      sync.Mutex
	members []*member
}

// Subscriber returns a new *[Subscriber].
func (r router) Subscriber(cfg transport.SubscriberConfig) (transport.Subscriber, error) {
	cfg, err := cfg.Complete()
	if err != nil {
		return nil, fmt.Errorf("route: subscriber: %w", err)
	}
	s := &Subscriber{router: r.Routes, config: cfg}
	s.live, s.stop = context.WithCancel(context.Background())
	return s, nil
}

// Serve gives the subscriber the inbox of its only topic. Call it before Subscribe.
func (s *Subscriber) Serve(g *Group) { s.group, g.routed = g, true }

// NeedsInbox says why a group without an inbox cannot read two transports.
const NeedsInbox = "a live change of broker needs an inbox to deduplicate events, which arrive from both brokers"

// Subscribe returns the messages of all transports of the topic. The channel is closed when one of
// them ends its subscription.
func (s *Subscriber) Subscribe(ctx context.Context, topic string) (<-chan *message.Message, error) {
	route := s.router.Route(topic)
	switch {
	case s.group == nil && route.From != "":
		return nil, fmt.Errorf("route: subscribe to %q: %s", topic, NeedsInbox)
	case s.group == nil, !s.router.Durable(route.Transport):
		_, messages, err := s.subscribe(ctx, route.Transport, topic)
		return messages, err
	}
	if err := broker.Of(router{s.router}).Unopened(topic); err != nil { // otherwise each attempt would join and leave the group on the other side
		return nil, err
	}
	sides := make(map[string]<-chan *message.Message)
	var opened []*member
	for _, name := range slices.Backward(route.Names()) { // the old one last: it delivers nothing until both are open
		side, messages, err := s.subscribe(ctx, name, topic)
		if err != nil {
			return nil, fmt.Errorf("transport %s: %w", name, errors.Join(err, broker.Together(opened, s.drop)))
		}
		opened = append(opened, side)
		sides[name] = messages
	}
	m := &merger{follower: newFollower(s.router, s.group), out: make(chan *message.Message)}
	s.running.Go(func() { m.run(s.live, sides) })
	return m.out, nil
}

func (s *Subscriber) subscribe(ctx context.Context, name, topic string) (*member, <-chan *message.Message, error) {
	sub, err := s.router.Part(name).Subscriber(s.config)
	if err != nil {
		return nil, nil, err
	}
	m := &member{sub}
	s.mu.Lock()
	s.members = append(s.members, m)
	s.mu.Unlock()
	if s.live.Err() != nil {
		return nil, nil, errors.Join(fmt.Errorf("route: subscribe to %q: %w", topic, transport.ErrClosed), s.drop(m))
	}
	messages, err := m.Subscribe(ctx, topic)
	if err != nil {
		return nil, nil, errors.Join(err, s.drop(m))
	}
	return m, messages, nil
}

// member is a subscriber on one transport. Its address identifies it.
type member struct{ transport.Subscriber }

// drop closes a member of a failed Subscribe, so that the caller can try again.
func (s *Subscriber) drop(m *member) error {
	s.mu.Lock()
	s.members = slices.DeleteFunc(s.members, func(other *member) bool { return other == m })
	s.mu.Unlock()
	return m.Close()
}

// Drain implements [transport.Subscriber]. Messages that wait at a gate go back to their broker.
func (s *Subscriber) Drain(ctx context.Context) error {
	return broker.Together(s.end(), func(m *member) error { return m.Drain(ctx) })
}

// Close implements [transport.Subscriber].
func (s *Subscriber) Close() error {
	defer s.running.Wait()
	return broker.Together(s.end(), (*member).Close)
}

func (s *Subscriber) end() []*member {
	s.stop()
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.members)
}

// merger passes on the messages that its follower admits.
type merger struct {
	*follower
	out chan *message.Message

	// offering is read-locked while a message may be sent to out. Its holders end with ctx of run.
	offering sync.RWMutex
}

func (m *merger) run(ctx context.Context, sides map[string]<-chan *message.Message) {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { m.follow(ctx) })
	if m.route.From != "" {
		wg.Go(func() { m.openGates(ctx) })
		wg.Go(func() { m.watchInbox(ctx) })
		wg.Go(func() { m.watchSources(ctx) })
	}
	ended := make(chan struct{}, len(sides))
	for name, messages := range sides {
		wg.Go(func() {
			for msg := range messages {
				wg.Go(func() { m.pass(ctx, name, msg) })
			}
			ended <- struct{}{}
		})
	}
	<-ended
	cancel()
	m.offering.Lock()
	defer m.offering.Unlock()
	close(m.out)
}

// returnDelay keeps a transport from delivering a message again before its drain has begun.
const returnDelay = 100 * time.Millisecond

func (m *merger) pass(ctx context.Context, on string, msg *message.Message) {
	leased := msg.Context() // the handler may replace it
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(leased, cancel)()
	stopping.OnRecall(leased, recall(cancel)) // the bus takes this place when it gets the message

	mark := markOf(msg)
	switch skip, admitted := m.admit(ctx, on, msg, mark); {
	case !admitted:
	case skip:
		if m.noteSkipped(ctx, msg, mark) {
			m.Log.Warn("copy from an earlier change of broker skipped", "topic", m.Topic, "group", m.Group.Group, "event_id", msg.UUID, "read_from", mark.other())
			msg.Ack()
			return
		}
	case m.offer(ctx, msg):
		return
	}
	if d, ok := transport.FromContext(leased); ok {
		d.SetDelay(returnDelay)
	}
	msg.Nack()
}

// recall ends the wait of a message whose partition moves to another member.
type recall context.CancelFunc

func (cancel recall) Recall() stopping.Call {
	cancel()
	return stopping.Call{}
}

func (m *merger) offer(ctx context.Context, msg *message.Message) bool {
	m.offering.RLock()
	defer m.offering.RUnlock()
	if ctx.Err() != nil { // out may be closed
		return false
	}
	select {
	case m.out <- msg:
		return true
	case <-ctx.Done():
		return false
	}
}
