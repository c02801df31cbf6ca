package kafka

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/brokers"
)

var _ transport.Beginner = (*kafkaTransport)(nil)

// BeginWithNew commits the end of each partition for a group without commits; see [transport.Beginner].
// A member begins each partition without a commit at its oldest record, so it skips nothing in
// partitions that are added later.
//
// Other clients, such as watermill-kafka, commit only the partitions in which they have handled a
// record. If a group has only such commits, its other partitions begin at the time of the oldest record
// that was handled last in a partition. The group then gets what was published while it was stopped.
//
// If the group has members for other topics, BeginWithNew joins it for a moment.
func (t *kafkaTransport) BeginWithNew(ctx context.Context, topic, group string) (began time.Time, err error) {
	b := &beginning{transport: t, topic: t.cfg.names().Topic(topic), group: t.cfg.names().Group(group)}
	err = t.reach(ctx, func() error {
		return errors.Join(t.topics.check(ctx, b.topic, rightRead), checkGroup(ctx, t.client, b.group))
	})
	if err == nil {
		if began, err = b.store(ctx); err != nil {
			failed := err
			err = t.reach(ctx, func() error { return failed }) // the broker may have gone away since the check
		}
	}
	if err != nil {
		return time.Time{}, fmt.Errorf("kafka: begin group %q of topic %q: %w", group, topic, err)
	}
	return began, nil
}

// beginning is one call of BeginWithNew. It has the names on the cluster.
type beginning struct {
	transport    *kafkaTransport
	topic, group string
	member       *kgo.Client        // nil until the broker has refused a commit from outside the group
	abort        context.CancelFunc // cancels all calls of member
}

// rejoinPause is the time between two commits while the group rebalances.
const rejoinPause = 100 * time.Millisecond

// store tries until the broker accepts the commit, or another process was faster.
func (b *beginning) store(ctx context.Context) (time.Time, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*rebalanceTimeout+b.transport.cfg.RevokeGrace)
	defer cancel()
	defer b.leave(ctx)
	for {
		began, err := b.try(ctx)
		outsider := errors.Is(err, kerr.UnknownMemberID) || errors.Is(err, kerr.IllegalGeneration) || errors.Is(err, kerr.RebalanceInProgress)
		if err == nil || ctx.Err() != nil || !outsider && !kerr.IsRetriable(err) {
			return began, err
		}
		if outsider && b.member == nil {
			if err := b.join(); err != nil {
				return time.Time{}, err
			}
		}
		if err := b.pause(ctx); err != nil {
			return time.Time{}, err
		}
	}
}

func (b *beginning) try(ctx context.Context) (time.Time, error) {
	// The ends are read before the commits. If there are no commits then, no other call had returned when
	// the ends were read. So a commit that comes late skips nothing that another call has promised.
	// Unlike for the lag, a partition ends before an open transaction here: its records are not published
	// until it commits, so the group must get them.
	admin := kadm.NewClient(b.transport.client)
	at, err := listed(admin.ListCommittedOffsets(ctx, b.topic))
	if err != nil {
		return time.Time{}, err
	}
	c, err := b.transport.commits(ctx, b.topic, b.group)
	if err != nil || c.own || len(c.missing) == 0 {
		return time.Time{}, err
	}
	if len(c.at) == 0 {
		err := b.commit(ctx, c.missing, at[b.topic])
		return time.Now(), err
	}
	since, err := b.ranSince(ctx, c)
	if err != nil || since.IsZero() {
		return time.Time{}, err
	}
	later, err := listed(admin.ListOffsetsAfterMilli(ctx, since.UnixMilli(), b.topic))
	if err != nil {
		return time.Time{}, err
	}
	for number, o := range later[b.topic] {
		if o.Offset >= 0 && o.Offset < at[b.topic][number].Offset {
			at[b.topic][number] = o
		}
	}
	return since, b.commit(ctx, c.missing, at[b.topic])
}

// ranSince returns the earliest time that the commits of another client show for the group. It is zero
// if the group may be older than all records.
func (b *beginning) ranSince(ctx context.Context, c *commits) (time.Time, error) {
	starts, err := listed(kadm.NewClient(b.transport.client).ListStartOffsets(ctx, b.topic))
	if err != nil {
		return time.Time{}, err
	}
	last := make(map[int32]kgo.Offset)
	for number, offset := range c.at {
		if offset <= starts[b.topic][number].Offset { // the group has handled no record that is still there
			return time.Time{}, nil
		}
		last[number] = kgo.NewOffset().At(offset - 1)
	}
	times, err := b.transport.timesAt(ctx, b.topic, last)
	if err != nil {
		return time.Time{}, fmt.Errorf("partitions %v have no committed offset, and it is unknown when the group first ran; set their offsets with kafka-consumer-groups.sh: %w", c.missing, err)
	}
	var since time.Time
	for _, at := range times {
		if since.IsZero() || at.Before(since) {
			since = at
		}
	}
	return since, nil
}

func (b *beginning) commit(ctx context.Context, partitions []int32, at map[int32]kadm.ListedOffset) error {
	info, err := b.transport.topics.get(ctx, b.topic)
	if err != nil {
		return err
	}
	topic := kmsg.NewOffsetCommitRequestTopic()
	topic.Topic = b.topic
	topic.TopicID = info.id
	for _, number := range partitions {
		p := kmsg.NewOffsetCommitRequestTopicPartition()
		p.Partition = number
		p.Offset = at[number].Offset // zero for a partition that was added just now
		if info.id != noID {
			p.Metadata = new(info.stamp())
		}
		topic.Partitions = append(topic.Partitions, p)
	}
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group = b.group
	req.Topics = append(req.Topics, topic)
	if b.member != nil {
		req.MemberID, req.Generation = b.member.GroupMetadata()
	}
	resp, err := req.RequestWith(ctx, b.transport.client)
	if err != nil {
		return err
	}
	return errors.Join(dropRefused(nil, req, resp)...)
}

// join adds a member that fetches nothing. While a group has members, only these may commit, but also
// for partitions that they do not own.
func (b *beginning) join() error {
	t := b.transport
	life, abort := context.WithCancel(context.Background())
	client, err := kgo.NewClient(append(slices.Concat(t.cfg.common(), t.groupOptions(b.group)), kgo.WithContext(life))...)
	if err != nil {
		abort()
		return err
	}
	client.PauseFetchTopics(b.topic)
	client.AddConsumeTopics(b.topic)
	b.member = client
	b.abort = abort
	return nil
}

// pause waits for a moment. It returns an error if the broker refuses the member.
func (b *beginning) pause(ctx context.Context) error {
	wait, cancel := context.WithTimeout(ctx, rejoinPause)
	defer cancel()
	if b.member != nil {
		err := b.member.PollFetches(wait).Err()
		if errors.Is(err, kerr.InconsistentGroupProtocol) || errors.Is(err, kerr.GroupMaxSizeReached) {
			return fmt.Errorf("cannot join the group; stop its other clients: %w", err)
		}
	}
	<-wait.Done()
	return nil
}

func (b *beginning) leave(ctx context.Context) {
	if b.member == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), leaveTimeout)
	defer cancel()
	_ = b.member.LeaveGroupContext(ctx) // otherwise the broker removes the member after its session
	b.abort()
	b.member.Close()
}

// commits is what a group has committed for one topic.
type commits struct {
	at      map[int32]int64
	missing []int32 // the other partitions
	own     bool    // this transport has made one of them
}

func (t *kafkaTransport) commits(ctx context.Context, topic, group string) (*commits, error) {
	starts, err := listed(kadm.NewClient(t.client).ListStartOffsets(ctx, topic))
	if err != nil {
		return nil, err
	}
	fetched, err := t.committed(ctx, topic, group)
	if err != nil {
		return nil, err
	}
	c := &commits{at: make(map[int32]int64)}
	for number := range starts[topic] {
		if o, ok := fetched[number]; ok && o.At >= 0 {
			c.at[number] = o.At
			c.own = c.own || strings.HasPrefix(o.Metadata, stampWord)
		} else {
			c.missing = append(c.missing, number)
		}
	}
	slices.Sort(c.missing)
	return c, nil
}

// uncommittedByOthers returns the partitions that another client has left without a commit, if it has
// committed others. It returns nothing if the broker does not tell.
func (t *kafkaTransport) uncommittedByOthers(ctx context.Context, topic, group string) []int32 {
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	if c, err := t.commits(ctx, topic, group); err == nil && len(c.at) > 0 && !c.own {
		return c.missing
	}
	return nil
}

func (t *kafkaTransport) warnOfPartialCommits(ctx context.Context, topic, group string) {
	brokers.LogPartialCommits(ctx, t.cfg.logger, "kafka", topic, group, t.uncommittedByOthers(ctx, topic, group))
}
