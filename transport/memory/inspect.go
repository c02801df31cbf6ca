package memory

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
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
	mu      sync.Mutex
	seconds []*cohort
}

// cohort is the messages of one second. An ack lowers its count without a lock, so that members do not
// make the publisher wait.
type cohort struct {
	second int64
	left   atomic.Int64
}

// count counts s, and returns its cohort.
func (a *ages) count(s *stored) *cohort {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.seconds) == 0 || a.seconds[len(a.seconds)-1].second != s.second {
		a.seconds = slices.DeleteFunc(a.seconds, func(c *cohort) bool { return c.left.Load() == 0 })
		a.seconds = append(a.seconds, &cohort{second: s.second})
	}
	c := a.seconds[len(a.seconds)-1]
	c.left.Add(1)
	return c
}

func (c *cohort) remove() { c.left.Add(-1) }

// added removes a counted message if err says that it was not added. It returns err.
func (c *cohort) added(err error) error {
	if err != nil {
		c.remove()
	}
	return err
}

func (a *ages) earliest(first int64) int64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, c := range a.seconds {
		if c.left.Load() > 0 {
			first = min(first, c.second)
		}
	}
	return first
}
