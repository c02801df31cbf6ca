package kafka

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// growth is the state of a publisher whose topic has got more partitions. Most keys then move, and their
// new events could overtake earlier ones. So the publisher refuses records with a key until each group has
// finished the earlier ones. Kafka does not keep the former number, so a new process cannot do this.
type growth struct {
	checks int
	ends   kadm.ListedOffsets // of the records that the groups must finish
	err    error              // for records with a key
}

// othersStopAfter is the number of watch intervals after which the publishers of other processes have seen
// the new partitions, and their running calls have ended.
const othersStopAfter = 2

// awaitGroups is called at each watch interval for a topic that has grown to n partitions. It lets info
// use them once the groups have finished.
func (t *kafkaTransport) awaitGroups(ctx context.Context, name string, info *topicInfo, n int) {
	g := &info.growth
	grew := fmt.Sprintf("the topic grew from %d to %d partitions", info.partitions, n)
	wait := func(why error) {
		g.err = topicUnavailable(fmt.Errorf("%s, so events with a key wait until the groups have finished the earlier ones: %w", grew, why))
	}
	if g.checks++; g.checks <= othersStopAfter {
		wait(errors.New("no action is needed"))
		return
	}
	if g.ends == nil {
		ends, err := listed(kadm.NewClient(t.client).ListEndOffsets(ctx, name))
		if err != nil {
			wait(err)
			return
		}
		g.ends = ends
	}
	finished, err := t.finishedGroups(ctx, name, g.ends)
	if err != nil {
		wait(err)
		return
	}
	if finished == 0 {
		t.board.Disordered(t.cfg.ownTopic(name), "", fmt.Errorf("%s, and this publisher sees none of its groups, "+
			"so events of one key may overtake each other; see seambus deadletter list --stale", grew))
	}
	info.partitions, info.growth = n, growth{}
}

// finishedGroups counts the groups of a topic, and returns an error if one has not reached ends. The broker
// lists only the groups that this user may describe.
func (t *kafkaTransport) finishedGroups(ctx context.Context, topic string, ends kadm.ListedOffsets) (finished int, _ error) {
	admin := kadm.NewClient(t.client)
	all, err := admin.ListGroups(ctx)
	if errors.Is(err, kerr.ClusterAuthorizationFailed) { // before Kafka 2.1
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	for _, group := range all.Groups() {
		switch reads, err := t.reads(ctx, topic, group); {
		case err != nil:
			return 0, err
		case !reads:
			continue
		}
		from, _, err := t.uncommitted(ctx, topic, group)
		if err != nil {
			return 0, err
		}
		for number, next := range from {
			if next.EpochOffset().Offset < ends[topic][number].Offset {
				return 0, fmt.Errorf("group %q is behind; let it catch up, or delete it. A restart of this process ends the wait too", group)
			}
		}
		finished++
	}
	return finished, nil
}

// reads reports whether a group has a commit or a member for a topic.
func (t *kafkaTransport) reads(ctx context.Context, topic, group string) (bool, error) {
	commits, err := t.committed(ctx, topic, group)
	if err != nil || len(commits) > 0 {
		return err == nil, err
	}
	described, err := kadm.NewClient(t.client).DescribeGroups(ctx, group)
	return slices.Contains(described.AssignedPartitions().Topics(), topic), err
}
