package transporttest_test

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/ThreeDotsLabs/watermill"
	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/pubsub"
	"github.com/seambus/seambus/transport/transporttest"
)

// The same broker passes if only one member is active. So competition is what the cases find.
func TestEachCaseAboutOrderFailsIfMembersCompete(t *testing.T) {
	t.Parallel()
	for name, rules := range map[string]queueRules{
		"members take one message at a time": {prefetch: 1, compete: true},
		"members get messages in turn":       {prefetch: 1000, compete: true},
		"one member is active":               {prefetch: 1000},
	} {
		for _, c := range transporttest.OrderCases() {
			t.Run(name+"/"+c.Name, func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) {
					err := transporttest.Check(t.Context(), queueHarness(rules), c)
					if !rules.compete && err != nil {
						t.Error(err)
					}
					if rules.compete && (err == nil || !strings.Contains(err.Error(), "reordered")) {
						t.Errorf(`gave %v, want an error that says "reordered"`, err)
					}
				})
			})
		}
	}
}

type queueRules struct {
	prefetch int  // how many unacknowledged messages a member may have
	compete  bool // if false, only the first member gets messages
}

func queueHarness(rules queueRules) transporttest.Harness {
	b := &queues{queueRules: rules, waiting: make(map[string][]*message.Message), members: make(map[string][]*competitor)}
	h := transporttest.Harness{
		Bubble: true,
		Open: func(context.Context, transport.Transport) (transport.Transport, error) {
			return pubsub.New(pubsub.Config{
				Publisher: publishFunc(b.publish), Ordered: true, Limits: transport.Limits{MessageBytes: 10_000},
				Subscriber: func(string, watermill.LoggerAdapter) (message.Subscriber, error) { return &competitor{of: b}, nil },
			})
		},
		Crash: func(transport.Transport, string) error { b.crash(); return nil },
	}
	if !rules.compete {
		h.Exceptions = map[string]string{"members of a group share the messages": "one member is active"}
	}
	return h
}

// queues is a broker with one queue for each topic. It knows nothing about keys.
type queues struct {
	queueRules

	mu      sync.Mutex
	waiting map[string][]*message.Message
	members map[string][]*competitor // the next in turn comes first
}

func (b *queues) publish(topic string, msgs ...*message.Message) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, msg := range msgs {
		b.waiting[topic] = append(b.waiting[topic], msg.Copy())
	}
	b.deal(topic)
	return nil
}

// deal gives the waiting messages to members that have room. The caller holds the lock.
func (b *queues) deal(topic string) {
	for len(b.waiting[topic]) > 0 {
		members := b.members[topic]
		i := slices.IndexFunc(members, func(m *competitor) bool { return len(m.unacked) < b.prefetch })
		if i < 0 {
			return
		}
		m, msg := members[i], b.waiting[topic][0]
		b.waiting[topic] = b.waiting[topic][1:]
		if b.compete {
			b.members[topic] = append(slices.Delete(members, i, i+1), m)
		}
		m.unacked = append(m.unacked, msg)
		m.send(msg)
	}
}

// crash removes all members, and puts their messages back at the front of the queues.
func (b *queues) crash() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for topic, members := range b.members {
		for _, m := range members {
			b.waiting[topic] = slices.Concat(m.unacked, b.waiting[topic])
		}
	}
	clear(b.members)
}

type competitor struct {
	of      *queues
	topic   string
	out     chan *message.Message
	closed  chan struct{}
	unacked []*message.Message
}

func (m *competitor) Subscribe(ctx context.Context, topic string) (<-chan *message.Message, error) {
	b := m.of
	b.mu.Lock()
	defer b.mu.Unlock()
	m.topic = topic
	m.out = make(chan *message.Message, b.prefetch)
	m.closed = make(chan struct{})
	b.members[topic] = append(b.members[topic], m)
	b.deal(topic)
	context.AfterFunc(ctx, func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.members[topic] = slices.DeleteFunc(b.members[topic], func(other *competitor) bool { return other == m })
		close(m.closed)
		close(m.out)
	})
	return m.out, nil
}

// send delivers msg to the member until it is acknowledged. The caller holds the lock.
func (m *competitor) send(msg *message.Message) {
	sent := msg.Copy()
	m.out <- sent
	go func() {
		acked := false
		select {
		case <-sent.Acked():
			acked = true
		case <-sent.Nacked():
		case <-m.closed:
		}
		m.of.mu.Lock()
		defer m.of.mu.Unlock()
		switch {
		case !slices.Contains(m.of.members[m.topic], m):
		case acked:
			m.unacked = slices.DeleteFunc(m.unacked, func(other *message.Message) bool { return other == msg })
			m.of.deal(m.topic)
		default:
			m.send(msg)
		}
	}()
}

func (*competitor) Close() error { return nil } // the end of Subscribe's context removes the member
