package memory

import (
	"context"
	"sync"
	"time"

	"github.com/seambus/seambus/transport"
)

var _ transport.Inspector = (*Transport)(nil)

// Inspect describes a group; see [transport.Inspector]. The age is in whole seconds.
func (t *Transport) Inspect(ctx context.Context, topic, group string) (state transport.GroupState, err error) {
	if state.Lag, err = t.Lag(ctx, topic, group); err != nil {
		return state, err
	}
	for _, member := range t.subscribers.List() {
		for _, sub := range member.Subscriptions() {
			if sub.Topic() == topic && sub.Group() == group && sub.Receives() {
				state.Members++
			}
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if tp := t.topics[topic]; tp != nil {
		now := time.Now().Unix()
		state.Oldest = time.Duration(now-tp.earliest(group, now)) * time.Second
	}
	return state, nil
}

// earliest returns the second in which the group's oldest message was published, at most now.
func (t *topic) earliest(group string, now int64) int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.backlog) > 0 {
		return min(now, t.backlog[0].second)
	}
	for _, g := range t.groups {
		if g.name == group {
			return g.queue.earliest(now)
		}
	}
	return now
}

func (q *partitionLog) earliest(first int64) int64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, p := range q.parts {
		if len(p.log) > 0 {
			first = min(first, p.log[0].second)
		}
	}
	return first
}

// ages counts the messages of a queue by the second in which they were published.
type ages struct {
	mu     sync.Mutex
	counts map[int64]int // negative for a moment if an ack is counted before its message
}

func (a *ages) count(s *stored, n int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.counts == nil {
		a.counts = make(map[int64]int)
	}
	if a.counts[s.second] += n; a.counts[s.second] == 0 {
		delete(a.counts, s.second)
	}
}

// added counts s if err is nil. It returns err.
func (a *ages) added(s *stored, err error) error {
	if err == nil {
		a.count(s, 1)
	}
	return err
}

func (a *ages) earliest(first int64) int64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	for second := range a.counts {
		first = min(first, second)
	}
	return first
}
