package simulation

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"

	"github.com/ThreeDotsLabs/watermill"
	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/pubsub"
)

// With the feature unordered, each process has the real transport pubsub, on a Pub/Sub like Redis Streams: a
// subscriber gets its next message after the ack, and the messages of a key overtake each other.

// needOrder has the features that no plan with unordered has. They need the order of a key, or a broker that
// tells more than a Pub/Sub does.
var needOrder = []string{"sql", "swap", "sagas", "watchers", "begin-with-new", "opaque-broker", "cancelled-statements", "lost-database"}

// pubSub is the backlog of such a broker.
type pubSub struct {
	mu      sync.Mutex
	random  *rand.Rand
	waiting map[transport.Subscription][]*entry // it has each group of a topic
	changed chan struct{}                       // closed and replaced when a message becomes free
}

// entry is a message that a group has not acknowledged.
type entry struct {
	msg    *message.Message
	revoke context.CancelFunc // nil unless a subscriber has the message
}

func newPubSub(seed uint64) *pubSub {
	return &pubSub{random: rand.New(rand.NewPCG(seed, 0)), waiting: map[transport.Subscription][]*entry{}, changed: make(chan struct{})}
}

// change runs fn under the lock, and wakes the subscribers.
func (ps *pubSub) change(fn func()) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	fn()
	close(ps.changed)
	ps.changed = make(chan struct{})
}

func (ps *pubSub) addGroup(_ context.Context, topic, group string) error {
	of := transport.Subscription{Topic: topic, Group: group}
	ps.change(func() { ps.waiting[of] = slices.Clip(ps.waiting[of]) })
	return nil
}

func (ps *pubSub) publish(topic string, msg *message.Message) error {
	ps.change(func() {
		for of, entries := range ps.waiting {
			if of.Topic == topic {
				ps.waiting[of] = append(entries, &entry{msg: msg.Copy()})
			}
		}
	})
	return nil
}

// Peek implements [transport.Peeker].
func (ps *pubSub) Peek(_ context.Context, topic, group string, see func(*message.Message)) error {
	ps.mu.Lock()
	entries := slices.Clone(ps.waiting[transport.Subscription{Topic: topic, Group: group}])
	ps.mu.Unlock()
	for _, e := range entries {
		see(e.msg)
	}
	return nil
}

// Lag implements [transport.Lagger].
func (ps *pubSub) Lag(ctx context.Context, topic, group string) (n int64, err error) {
	err = ps.Peek(ctx, topic, group, func(*message.Message) { n++ })
	return n, err
}

func (*pubSub) close() error { return nil }

// loseLeases takes the messages back that the subscribers of a group have. It tells lost of each one first.
func (ps *pubSub) loseLeases(group string, lost func(id string)) {
	ps.change(func() {
		for of, entries := range ps.waiting {
			for _, e := range entries {
				if of.Group == group && e.revoke != nil {
					lost(e.msg.UUID)
					e.revoke()
				}
			}
		}
	})
}

// take gives one of the three oldest free messages to the caller. If none is free, it returns a channel to wait for.
func (ps *pubSub) take(of transport.Subscription, revoke context.CancelFunc) (*entry, <-chan struct{}) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	free := slices.DeleteFunc(slices.Clone(ps.waiting[of]), func(e *entry) bool { return e.revoke != nil })
	if len(free) == 0 {
		return nil, ps.changed
	}
	e := free[ps.random.IntN(min(len(free), 3))]
	e.revoke = revoke
	return e, nil
}

// pubSubMember is a subscriber of a process.
type pubSubMember struct {
	ps     *pubSub
	p      *process
	group  string
	closed context.Context
	stop   context.CancelFunc
	reader sync.WaitGroup
}

func (m *pubSubMember) Subscribe(ctx context.Context, topic string) (<-chan *message.Message, error) {
	if err := m.p.reachBroker(); err != nil {
		return nil, err
	}
	out := make(chan *message.Message)
	context.AfterFunc(ctx, m.stop)
	m.reader.Go(func() {
		defer close(out)
		for m.closed.Err() == nil && !m.p.dead.Load() {
			m.deliver(transport.Subscription{Topic: topic, Group: m.group}, out)
		}
	})
	return out, m.ps.addGroup(ctx, topic, m.group)
}

// deliver returns when a message is settled, or when one may have become free.
func (m *pubSubMember) deliver(of transport.Subscription, out chan<- *message.Message) {
	lease, revoke := context.WithCancel(m.closed)
	defer revoke()
	e, changed := m.ps.take(of, revoke)
	if e == nil {
		select {
		case <-changed:
		case <-lease.Done():
		}
		return
	}
	msg := e.msg.Copy()
	msg.SetContext(lease)
	select {
	case out <- msg:
	case <-lease.Done():
	}
	acked := false
	select {
	case <-msg.Acked():
		acked = !m.p.dead.Load()
	case <-msg.Nacked():
	case <-lease.Done():
	}
	m.ps.change(func() {
		if e.revoke = nil; acked {
			m.ps.waiting[of] = slices.DeleteFunc(m.ps.waiting[of], func(o *entry) bool { return o == e })
		}
	})
}

func (m *pubSubMember) Close() error {
	m.stop()
	m.reader.Wait()
	return nil
}

// openPubSub returns the transport of a process. It has no goroutine after its subscriptions have ended.
func (p *process) openPubSub(ps *pubSub) transport.Transport {
	t, err := pubsub.New(pubsub.Config{
		Publisher: client{p}, MaxSubscribers: p.world.plan.subscribers,
		Subscriber: func(group string, _ watermill.LoggerAdapter) (message.Subscriber, error) {
			m := &pubSubMember{ps: ps, p: p, group: group}
			m.closed, m.stop = context.WithCancel(context.Background())
			p.subscribers.Store(m, nil)
			return m, nil
		},
	})
	p.world.must(err)
	return t
}

// Crash gives the member's message back, as the broker does after a timeout.
func (m *pubSubMember) Crash() int {
	m.stop()
	return 0
}
