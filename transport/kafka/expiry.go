package kafka

import (
	"context"
	"slices"
	"time"

	"github.com/seambus/seambus/internal/flow/clock"
)

// Kafka deletes an offset whose commit is older than offsets.retention.minutes as soon as the group has
// members, and none of them subscribes to the topic. That happens in each stop that gives topics up one
// by one, and also if the last reader of a topic is killed. So a member commits the offsets of quiet
// partitions again: regularly, and once more before it gives a topic up. If that commit fails, it keeps
// the topic. The retention then counts from the stop, as it does for a group without members.

const (
	// renewEvery is well below the shortest retention, which is one minute.
	renewEvery = 10 * time.Second
	// renewTimeout is how long the end of a subscription waits for a commit that stores no progress.
	renewTimeout = time.Second
)

// progressOnly is the time for which a commit renews no offset.
var progressOnly time.Time

// renew commits each partition of the stream that was not committed since a time. It reports whether
// none is left.
func (st *stream) renew(ctx context.Context, since time.Time) bool {
	parts := st.assignments()
	known := !slices.ContainsFunc(parts, (*assignment).starting)
	err := st.member.commitInTurn(ctx, parts, since)
	return err == nil && known || isUnknownTopic(err) // a deleted topic has no offsets
}

// retryAfterHeartbeats calls try after each heartbeat, until it succeeds or the member is closed.
func (m *member) retryAfterHeartbeats(try func(context.Context) (done bool)) {
	for {
		if !clock.Sleep(m.ctx, m.transport.cfg.heartbeatInterval()) {
			return
		}
		ctx, cancel := context.WithTimeout(m.ctx, commitTimeout)
		done := try(ctx)
		cancel()
		if done {
			return
		}
	}
}

// dropLater drops a stream without subscriptions when its offsets are renewed. A static member also waits
// until it sees that its process goes on: in a stop, the drop would cause a rebalance.
func (st *stream) dropLater(ended time.Time) {
	m := st.member
	m.retryAfterHeartbeats(func(ctx context.Context) bool {
		if m.subscribed(st.topic) != st || st.hasSubscription() {
			return true
		}
		if m.static() && !m.anyStream((*stream).receives) || !st.renew(ctx, ended) {
			return false
		}
		unlock, err := m.transport.lockGroup(ctx, m.group)
		if err != nil {
			return false
		}
		defer unlock()
		if m.subscribed(st.topic) == st && !st.hasSubscription() {
			st.drop()
		}
		return true
	})
}

// drop stops consuming a topic, which causes a rebalance. The caller must have locked the group.
func (st *stream) drop() {
	m := st.member
	m.mu.Lock()
	delete(m.streams, st.topic)
	m.mu.Unlock()
	st.close()
	m.client.PurgeTopicsFromConsuming(st.topic)
}
