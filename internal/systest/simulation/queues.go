package simulation

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
)

// queues is what a broker keeps for its groups. Each group has its own transport, because a transport
// reports a message as settled only when all of its groups have acknowledged it.
type queues struct {
	mode    memory.Mode
	caps    transport.Capabilities
	byGroup sync.Map // *queue
}

// queue has the messages of one group.
type queue struct {
	*memory.Transport

	mu      sync.Mutex
	waiting map[string][]*message.Message // by topic, in order; it has each topic of the group
}

func (qs *queues) open() *memory.Transport {
	return memory.New(memory.WithStrict(qs.mode), memory.WithLease(300*time.Millisecond), memory.WithDedupWindow(0))
}

func (qs *queues) of(group string) *queue {
	q, found := qs.byGroup.Load(group)
	if !found {
		q, _ = qs.byGroup.LoadOrStore(group, &queue{Transport: qs.open(), waiting: map[string][]*message.Message{}})
	}
	return q.(*queue)
}

// addGroup makes the broker keep all further messages for a group.
func (qs *queues) addGroup(ctx context.Context, topic, group string) error {
	q := qs.of(group)
	if _, known := q.messages(topic); known {
		return nil
	}
	s, err := q.Subscriber(transport.SubscriberConfig{Group: group})
	if err != nil {
		return err
	}
	_, err = s.Subscribe(ctx, topic)
	err = errors.Join(err, s.Close())
	q.mu.Lock()
	defer q.mu.Unlock()
	q.waiting[topic] = nil
	return err
}

// publish gives each group of the topic a copy of msg.
func (qs *queues) publish(topic string, msg *message.Message) (err error) {
	for _, q := range qs.byGroup.Range {
		err = errors.Join(err, q.(*queue).publish(topic, msg.Copy()))
	}
	return err
}

func (q *queue) publish(topic string, msg *message.Message) error {
	q.mu.Lock()
	waiting, subscribed := q.waiting[topic]
	if subscribed {
		q.waiting[topic] = append(waiting, msg)
	}
	q.mu.Unlock()
	if !subscribed {
		return nil
	}
	msg.SetContext(transport.OnSettled(context.Background(), func() {
		q.mu.Lock()
		defer q.mu.Unlock()
		q.waiting[topic] = slices.DeleteFunc(q.waiting[topic], func(m *message.Message) bool { return m == msg })
	}))
	return q.Publisher().Publish(topic, msg)
}

// messages returns the messages that the group has not acknowledged, and whether it has the topic.
func (q *queue) messages(topic string) (waiting []*message.Message, subscribed bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	waiting, subscribed = q.waiting[topic]
	return slices.Clone(waiting), subscribed
}

// Peek implements [transport.Peeker].
func (qs *queues) Peek(_ context.Context, topic, group string, see func(*message.Message)) error {
	waiting, _ := qs.of(group).messages(topic)
	for _, msg := range waiting {
		see(msg)
	}
	return nil
}

// Lag implements [transport.Lagger].
func (qs *queues) Lag(ctx context.Context, topic, group string) (int64, error) {
	return qs.of(group).Lag(ctx, topic, group)
}

func (qs *queues) close() (err error) {
	for _, q := range qs.byGroup.Range {
		err = errors.Join(err, q.(*queue).Close())
	}
	return err
}

// lag counts the messages of a group on both brokers.
func (w *world) lag(topic, group string) (int64, error) {
	first, firstErr := w.broker.Lag(w.quiet, topic, group)
	second, secondErr := w.second.Lag(w.quiet, topic, group)
	return first + second, errors.Join(firstErr, secondErr)
}

// addGroup adds a group to both brokers.
func (w *world) addGroup(topic, group string) {
	w.must(errors.Join(w.broker.addGroup(w.ctx, topic, group), w.second.addGroup(w.ctx, topic, group)))
}
