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

// finishedGroups counts the groups of a topic, and returns an error if one has not reached ends.
func (t *kafkaTransport) finishedGroups(ctx context.Context, topic string, ends kadm.ListedOffsets) (int, error) {
	groups, err := groupsOf(ctx, kadm.NewClient(t.client), topic)
	if err != nil {
		return 0, err
	}
	for _, group := range groups {
		from, _, err := t.uncommitted(ctx, topic, group)
		if err != nil {
			return 0, err
		}
		for number, next := range from {
			if next.EpochOffset().Offset < ends[topic][number].Offset {
				return 0, fmt.Errorf("group %q is behind; let it catch up, or delete it. A restart of this process ends the wait too", group)
			}
		}
	}
	return len(groups), nil
}

// groupsOf returns the groups that have a commit or a member for a topic, and that this user may describe.
// A cluster can have thousands of groups, so each request asks for all of them.
func groupsOf(ctx context.Context, admin *kadm.Client, topic string) (groups []string, _ error) {
	all, err := admin.ListGroups(ctx)
	if errors.Is(err, kerr.ClusterAuthorizationFailed) { // before Kafka 2.1
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var withoutCommit []string
	for group, commits := range admin.FetchManyOffsets(ctx, all.Groups()...) {
		switch {
		case errors.Is(commits.Err, kerr.GroupAuthorizationFailed): // a user who may describe the cluster sees all names
		case commits.Err != nil && !errors.Is(commits.Err, kerr.GroupIDNotFound):
			return nil, commits.Err
		case len(commits.Fetched[topic]) > 0:
			groups = append(groups, group)
		default:
			withoutCommit = append(withoutCommit, group)
		}
	}
	if len(withoutCommit) > 0 {
		described, err := admin.DescribeGroups(ctx, withoutCommit...)
		if err != nil {
			return nil, err
		}
		for group, d := range described {
			if slices.Contains(d.AssignedPartitions().Topics(), topic) {
				groups = append(groups, group)
			}
		}
	}
	slices.Sort(groups)
	return groups, nil
}
