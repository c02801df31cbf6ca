package delivery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/flow/readahead"
	"github.com/seambus/seambus/transport"
)

// Subscribers holds the open subscribers of one transport.
type Subscribers struct {
	name   string // name of the transport
	log    *slog.Logger
	budget *readahead.Budget // for subscriptions without a bus

	mu     sync.Mutex
	all    map[*Subscriber]struct{}
	closed bool
}

// NewSubscribers returns an empty set for the transport called name. All errors begin with name.
// log may be nil.
func NewSubscribers(name string, log *slog.Logger) *Subscribers {
	return &Subscribers{
		name: name, log: cmp.Or(log, slog.New(slog.DiscardHandler)), budget: readahead.New(readahead.DefaultBytes),
		all: make(map[*Subscriber]struct{}),
	}
}

// New returns a new member of a group. Its subscriptions call open to create their sources. The
// error lists all problems of cfg.
func (all *Subscribers) New(cfg transport.SubscriberConfig, open Open) (*Subscriber, error) {
	cfg, err := cfg.Complete()
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.closed {
		err = errors.Join(err, transport.ErrClosed)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: subscriber: %w", all.name, err)
	}
	s := &Subscriber{among: all, cfg: cfg, open: open}
	s.life, s.endLife = context.WithCancel(context.Background())
	all.all[s] = struct{}{}
	return s, nil
}

// List returns all subscribers that are not closed.
func (all *Subscribers) List() []*Subscriber {
	all.mu.Lock()
	defer all.mu.Unlock()
	return slices.Collect(maps.Keys(all.all))
}

// Close closes all subscribers. After that, New returns an error.
func (all *Subscribers) Close() {
	all.mu.Lock()
	all.closed = true
	all.mu.Unlock()
	var closing sync.WaitGroup
	for _, s := range all.List() {
		closing.Go(s.Close)
	}
	closing.Wait()
}

// Subscriber is one member of a group. Each transport wraps it in its own type, which implements
// [transport.Subscriber].
type Subscriber struct {
	among *Subscribers
	cfg   transport.SubscriberConfig
	open  Open

	life    context.Context // ends when the subscriber is closed or crashes
	endLife context.CancelFunc
	opening sync.WaitGroup // running calls of Subscribe

	mu   sync.Mutex
	subs []*Subscription
}

// Group returns the name of the group.
func (s *Subscriber) Group() string { return s.cfg.Group }

// Subscriptions returns all subscriptions so far.
func (s *Subscriber) Subscriptions() []*Subscription {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.subs)
}

// Subscribe starts to receive messages. The channel is closed by Close or when ctx ends.
func (s *Subscriber) Subscribe(ctx context.Context, topic string) (<-chan *message.Message, error) {
	sub, err := s.subscribe(ctx, topic)
	if err != nil {
		return nil, fmt.Errorf("%s: subscribe %q as %q: %w", s.among.name, topic, s.cfg.Group, err)
	}
	return sub.out, nil
}

func (s *Subscriber) subscribe(ctx context.Context, topic string) (*Subscription, error) {
	s.mu.Lock()
	if s.life.Err() != nil {
		s.mu.Unlock()
		return nil, transport.ErrClosed
	}
	s.opening.Add(1)
	s.mu.Unlock()
	defer s.opening.Done()
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	opening, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.life, cancel)()
	sub := newSubscription(ctx, s, topic)
	source, err := s.open(opening, sub)
	if err != nil {
		sub.account.Close(sub.Handlers())
		if s.life.Err() != nil {
			err = errors.Join(transport.ErrClosed, err)
		}
		return nil, err
	}
	sub.start(ctx, source)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.subs = append(s.subs, sub)
	return sub, nil
}

// Drain stops receiving messages and waits for those in flight until ctx ends; see
// [transport.Subscriber].
func (s *Subscriber) Drain(ctx context.Context) error {
	subs := s.Subscriptions()
	for _, sub := range subs {
		sub.stop()
	}
	errs := make([]error, len(subs))
	var draining sync.WaitGroup
	for i, sub := range subs {
		draining.Go(func() { errs[i] = sub.drain(ctx) })
	}
	draining.Wait()
	return errors.Join(errs...)
}

// Close interrupts the messages in flight, leaves the group and closes the channels. It also ends
// calls of Subscribe that are still opening their source.
func (s *Subscriber) Close() {
	s.refuse()
	var closing sync.WaitGroup
	for _, sub := range s.Subscriptions() {
		closing.Go(sub.close)
	}
	closing.Wait()
	s.among.mu.Lock()
	defer s.among.mu.Unlock()
	delete(s.among.all, s)
}

// Crash stops this member like a killed process. It returns the number of its subscriptions.
func (s *Subscriber) Crash() int {
	s.refuse()
	subs := s.Subscriptions()
	for _, sub := range subs {
		sub.crash()
	}
	return len(subs)
}

// refuse makes later calls of Subscribe fail, and waits for running ones.
func (s *Subscriber) refuse() {
	s.mu.Lock()
	s.endLife()
	s.mu.Unlock()
	s.opening.Wait()
}
