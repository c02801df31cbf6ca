package pubsub_test

import (
	"context"
	"slices"
	"sync"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/transport"
)

// queue is a Pub/Sub with one topic and one group. Like Redis Streams, it gives a subscriber the next
// message only after an ack. It delivers a message again if its subscriber ends.
type queue struct {
	ordered bool
	// onAck may be nil. If it returns false, the ack is lost.
	onAck func(id string) bool

	mu      sync.Mutex
	entries []*entry
	changed chan struct{}
}

type entry struct {
	msg   *message.Message
	taken bool
}

func (q *queue) change(fn func()) {
	q.mu.Lock()
	defer q.mu.Unlock()
	fn()
	if q.changed != nil {
		close(q.changed)
		q.changed = nil
	}
}

func (q *queue) Publish(_ string, msgs ...*message.Message) error {
	for _, msg := range msgs {
		q.change(func() { q.entries = append(q.entries, &entry{msg: msg}) })
	}
	return nil
}

func (q *queue) length() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.entries)
}

func (q *queue) take() (*entry, <-chan struct{}) {
	q.mu.Lock()
	defer q.mu.Unlock()
	busy := make(map[string]bool)
	for _, e := range q.entries {
		if !e.taken && !busy[transport.Key(e.msg)] {
			e.taken = true
			return e, nil
		}
		busy[transport.Key(e.msg)] = q.ordered
	}
	if q.changed == nil {
		q.changed = make(chan struct{})
	}
	return nil, q.changed
}

func (q *queue) Subscribe(ctx context.Context, _ string) (<-chan *message.Message, error) {
	out := make(chan *message.Message, 1)
	go func() {
		defer close(out)
		for ctx.Err() == nil {
			e, changed := q.take()
			if e != nil {
				q.deliver(ctx, e, out)
				continue
			}
			select {
			case <-changed:
			case <-ctx.Done():
			}
		}
	}()
	return out, nil
}

func (q *queue) deliver(ctx context.Context, e *entry, out chan<- *message.Message) {
	msg, done := e.msg.Copy(), false
	out <- msg
	select {
	case <-msg.Acked():
		done = q.onAck == nil || q.onAck(msg.UUID)
	case <-msg.Nacked():
	case <-ctx.Done():
	}
	q.change(func() {
		e.taken = false
		q.entries = slices.DeleteFunc(q.entries, func(other *entry) bool { return done && other == e })
	})
}

func (*queue) Close() error { return nil }
