package kafka

import (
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
// that it stops reading.
func (b balancer) JoinGroupMetadata(topics []string, assigned map[string][]int32, generation int32) []byte {
	encoded := b.GroupBalancer.JoinGroupMetadata(slices.DeleteFunc(slices.Clone(topics), b.member.stops), assigned, generation)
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

func (m *member) stops(topic string) bool {
	st := m.subscribed(topic)
	if st == nil {
		return false
	}
	st.mu.Lock()
	defer st.mu.Unlock()
	return st.stops
}

// stop gives the partitions of a topic away, unless a subscription still receives. A static member keeps
// them, because its process is to get them back without a rebalance.
func (st *stream) stop() {
	st.mu.Lock()
	defer st.mu.Unlock()
	if st.member.transport.cfg.InstanceID == "" && !slices.ContainsFunc(st.subs, (*delivery.Subscription).Receives) {
		st.stops = true
		st.member.client.ForceRebalance()
	}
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
		err := m.commitNow(m.ctx)
		for end := time.Now().Add(usualRebalance); err != nil && m.ctx.Err() == nil && time.Now().Before(end); err = m.commitNow(m.ctx) {
			time.Sleep(rejoinPause) // a commit fails during a rebalance
		}
		if err != nil && m.ctx.Err() == nil {
			m.log(slog.LevelWarn, "commit before the release of partitions failed", slog.Any("error", err))
		}
		m.committing <- struct{}{}
		m.release(drained)
		<-m.committing
		m.client.ForceRebalance()
	}
}
