package kafka

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/seambus/seambus/internal/flow/clock"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// When a static member joins again after a restart, the broker gives it its former assignment. Two things
// would still cause a rebalance. A program subscribes to its topics one after the other, and each topic
// after the first join is a change. And a group's leader computes a new plan, and the client asks for a
// rebalance if that differs. So the member joins with all its former topics, and keeps the former plan.

// topicsWait limits how long a restarted member waits for its former topics. The program may have fewer now.
const topicsWait = 15 * time.Second

// comeback is the group as a restarted static member has found it. It counts until the first assignment.
type comeback struct {
	members map[string]formerMember // by instance id; a dynamic member has only its member id
	topics  []string                // of this member
	until   time.Time               // the end of the wait for them
	// changed is set if the former assignment does not fit any more. The broker does not notice that.
	changed atomic.Bool
}

type formerMember struct {
	topics   []string // sorted
	assigned map[string][]int32
}

func memberKey(instanceID *string, memberID string) string { return *cmp.Or(instanceID, &memberID) }

// findComeback returns nil unless the group expects this process back.
func (t *kafkaTransport) findComeback(ctx context.Context, group string) (*comeback, error) {
	t.mu.Lock()
	joined := t.members[group] != nil
	t.mu.Unlock()
	if joined || t.cfg.InstanceID == "" {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	described, err := t.describeMembers(ctx, group)
	if err != nil || described.State != stable {
		return nil, classify(err)
	}
	c := &comeback{members: make(map[string]formerMember), until: time.Now().Add(min(topicsWait, t.cfg.SessionTimeout/3))}
	for _, m := range described.Members {
		c.members[memberKey(m.InstanceID, m.MemberID)] = describedMember(m)
	}
	own, expected := c.members[t.cfg.InstanceID]
	if !expected {
		return nil, nil
	}
	c.topics = own.topics
	return c, nil
}

func describedMember(m kadm.DescribedGroupMember) formerMember {
	former := formerMember{assigned: make(map[string][]int32)}
	if join, ok := m.Join.AsConsumer(); ok {
		former.topics = slices.Sorted(slices.Values(join.Topics))
	}
	if assigned, ok := m.Assigned.AsConsumer(); ok {
		for _, topic := range assigned.Topics {
			former.assigned[topic.Topic] = topic.Partitions
		}
	}
	return former
}

// expect makes a new member wait for its former topics.
func (m *member) expect(c *comeback) {
	m.comeback.Store(c)
	m.running.Go(func() {
		if !clock.Sleep(m.ctx, time.Until(c.until)) {
			return
		}
		if unlock, err := m.transport.lockGroup(m.ctx, m.group); err == nil {
			defer unlock()
			m.consume()
		}
	})
}

// consume gives the client the topics of all streams, unless the member waits for more. The caller must have
// locked the group.
func (m *member) consume() {
	m.mu.Lock()
	topics := slices.Collect(maps.Keys(m.streams))
	m.mu.Unlock()
	missing := func(topic string) bool { return !slices.Contains(topics, topic) }
	if c := m.comeback.Load(); c == nil || !time.Now().Before(c.until) || !slices.ContainsFunc(c.topics, missing) {
		m.client.AddConsumeTopics(topics...)
	}
}

// joinsWith notes the sorted topics of a join.
func (m *member) joinsWith(topics []string) {
	if c := m.comeback.Load(); c != nil && !slices.Equal(topics, c.topics) {
		c.changed.Store(true)
	}
}

// endComeback runs at each assignment.
func (m *member) endComeback() {
	if c := m.comeback.Swap(nil); c != nil && c.changed.Load() {
		m.client.ForceRebalance()
	}
}

// MemberBalancer lets a restarted leader keep the former plan.
func (b balancer) MemberBalancer(members []kmsg.JoinGroupResponseMember) (kgo.GroupMemberBalancer, map[string]struct{}, error) {
	planner, topics, err := b.GroupBalancer.MemberBalancer(members)
	group, ok := planner.(*kgo.ConsumerBalancer)
	if c := b.member.comeback.Load(); c != nil && ok && err == nil {
		planner = formerPlan{group, c}
	}
	return planner, topics, err
}

type formerPlan struct {
	*kgo.ConsumerBalancer
	comeback *comeback
}

// BalanceOrError returns the former plan if the members, their topics and the partitions are the same, and no
// member owns another one's partition. That plan is then also right in a real rebalance.
func (f formerPlan) BalanceOrError(partitions map[string]int32) (kgo.IntoSyncAssignment, error) {
	plan, planned := f.NewPlan(), make(map[string]int32)
	fits := len(f.Members()) == len(f.comeback.members)
	f.EachMember(func(m *kmsg.JoinGroupResponseMember, meta *kmsg.ConsumerMemberMetadata) {
		former, known := f.comeback.members[memberKey(m.InstanceID, m.MemberID)]
		fits = fits && known && former.matches(meta)
		for topic, numbers := range former.assigned {
			plan.AddPartitions(m, topic, numbers)
			planned[topic] += int32(len(numbers))
		}
	})
	if fits && maps.Equal(planned, partitions) {
		return plan, nil
	}
	f.comeback.changed.Store(true)
	return f.ConsumerBalancer.BalanceOrError(partitions)
}

func (f formerMember) matches(meta *kmsg.ConsumerMemberMetadata) bool {
	for _, owned := range meta.OwnedPartitions {
		if slices.ContainsFunc(owned.Partitions, func(n int32) bool { return !slices.Contains(f.assigned[owned.Topic], n) }) {
			return false
		}
	}
	return slices.Equal(slices.Sorted(slices.Values(meta.Topics)), f.topics)
}
