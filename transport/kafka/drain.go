package kafka

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/seambus/seambus/transport/internal/delivery"
)

// A rebalance must not wait for a slow handler: all partitions that move would wait, and the broker
// would remove the member after the rebalance's timeout. So the client gives the partition up at once, and
// the partition drains. In the cooperative protocol a group's leader assigns no partition that a member
// still names as its own. The member names a draining partition until its last handler has ended. Then
// it commits, and asks for one more rebalance.

// balancer is the cooperative sticky balancer with the draining partitions of a member.
type balancer struct {
	kgo.GroupBalancer
	member *member
}

// JoinGroupMetadata adds the draining partitions to those that the member owns, and leaves out the topics
// that it stops reading or has handed over. It must append nothing to the known fields, because a sarama
// group leader rejects trailing bytes.
func (b balancer) JoinGroupMetadata(topics []string, assigned map[string][]int32, generation int32) []byte {
	b.member.joinsWith(topics)
	encoded := b.GroupBalancer.JoinGroupMetadata(slices.DeleteFunc(slices.Clone(topics), b.member.withdraws), assigned, generation)
	draining, meta := b.member.draining(), kmsg.NewConsumerMemberMetadata()
	if len(draining) == 0 || meta.ReadFrom(encoded) != nil {
		return encoded
	}
	for _, a := range draining {
		i := slices.IndexFunc(meta.OwnedPartitions, func(o kmsg.ConsumerMemberMetadataOwnedPartition) bool { return o.Topic == a.stream.topic })
		if i < 0 {
			i = len(meta.OwnedPartitions)
			meta.OwnedPartitions = append(meta.OwnedPartitions, kmsg.ConsumerMemberMetadataOwnedPartition{Topic: a.stream.topic})
		}
		meta.OwnedPartitions[i].Partitions = append(meta.OwnedPartitions[i].Partitions, a.number)
	}
	// For a member of version 1 the leader plans with the assignment in the user data, which lacks the
	// draining partitions. Otherwise it could leave those with the member, and move others in their place.
	meta.Version = 1
	return meta.AppendTo(nil)
}

// ParseSyncAssignment leaves out partitions that still drain. The rebalance after their end assigns them.
func (b balancer) ParseSyncAssignment(encoded []byte) (map[string][]int32, error) {
	assigned, err := b.GroupBalancer.ParseSyncAssignment(encoded)
	if err != nil {
		return nil, err
	}
	for _, a := range b.member.draining() {
		topic := a.stream.topic
		if assigned[topic] = slices.DeleteFunc(assigned[topic], func(n int32) bool { return n == a.number }); len(assigned[topic]) == 0 {
			delete(assigned, topic)
		}
	}
	return assigned, nil
}

// draining returns the draining partitions, in order.
func (m *member) draining() []*assignment {
	all := slices.DeleteFunc(m.assignments(nil), func(a *assignment) bool { return !a.draining.Load() })
	slices.SortFunc(all, func(a, b *assignment) int { return a.id().compare(b.id()) })
	return all
}

// withdraws reports whether the member asks for no partitions of a topic.
func (m *member) withdraws(topic string) bool {
	st := m.subscribed(topic)
	return st != nil && st.handedOver.Load() || m.stops(topic)
}

func (m *member) stops(topic string) bool {
	st := m.subscribed(topic)
	if st == nil {
		return false
	}
	st.mu.Lock()
	defer st.mu.Unlock()
	return st.stops
}

// stopSoon gives the partitions of a topic away after one heartbeat. The other members need as long to notice a
// rebalance, so an earlier one would only delay a stop that ends meanwhile. A static member keeps them.
func (st *stream) stopSoon() {
	if began := time.Now(); !st.member.static() {
		go st.member.retryAfterHeartbeats(func(ctx context.Context) bool { return st.stop(ctx, began) })
	}
}

// stop does nothing if a subscription still receives, or all have ended. It returns false if it could not
// renew the offsets.
func (st *stream) stop(ctx context.Context, began time.Time) bool {
	if st.receives() || !slices.ContainsFunc(st.assignments(), (*assignment).busy) {
		return true
	}
	if !st.renew(ctx, began) {
		return false
	}
	st.mu.Lock()
	defer st.mu.Unlock()
	if !slices.ContainsFunc(st.subs, (*delivery.Subscription).Receives) {
		st.stops = true
		st.member.client.ForceRebalance()
	}
	return true
}

// releaseDrained gives away each draining partition whose handlers have ended, until the member is closed.
func (m *member) releaseDrained() {
	for {
		select {
		case <-m.ctx.Done():
			return
		case <-m.drained:
		}
		drained := slices.DeleteFunc(m.draining(), (*assignment).busy)
		if len(drained) == 0 {
			continue
		}
		if err := m.commitBetweenRebalances(m.ctx); err != nil && m.ctx.Err() == nil {
			m.log(slog.LevelWarn, "commit before releasing partitions failed", slog.Any("error", err))
		}
		m.committing <- struct{}{}
		m.release(drained)
		<-m.committing
		if st := drained[0].stream; len(m.assignments(nil)) > 0 || !m.stops(st.topic) { // otherwise the member is about to leave
			m.client.ForceRebalance()
		}
	}
}

// commitBetweenRebalances is commitNow for a member that causes rebalances. A commit fails during one.
func (m *member) commitBetweenRebalances(ctx context.Context) error {
	for end := time.Now().Add(usualRebalance); ; time.Sleep(rejoinPause) {
		if err := m.commitNow(ctx); err == nil || ctx.Err() != nil || time.Now().After(end) {
			return err
		}
	}
}
