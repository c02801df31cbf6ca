package kafka

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/seambus/seambus/internal/flow/roster"
)

// growth is the state of a publisher whose topic has got more partitions. Most keys then move, and their
// new events could overtake earlier ones. So the publisher refuses records with a key until the affected
// groups have finished the earlier ones. Kafka does not keep the former number, so a new process
// derives it from the records; see resumeGrowth.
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
	grew := describeGrowth(info.partitions, n)
	wait := func(why error) { g.err = keysWait(grew, why) }
	if g.checks++; g.checks <= othersStopAfter {
		if g.err == nil {
			wait(errors.New("no action is needed"))
		}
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
	groups, err := t.progressOfGroups(ctx, name, info, g.ends)
	switch {
	case err != nil:
		wait(err)
		return
	case len(groups.behind) > 0:
		wait(waitingFor(groups.behind))
		return
	case len(groups.inactive) > 0:
		t.board.Disordered(t.cfg.ownTopic(name), "", fmt.Errorf("%s without waiting for %s, which had no members and no commits from Seambus; "+
			"if such a group resumes, it may read the events of a key out of order", grew, nameGroups(groups.inactive)))
	case groups.seen == 0:
		t.board.Disordered(t.cfg.ownTopic(name), "", fmt.Errorf("%s, and this publisher sees none of its groups, so events with the same key may be handled out of order; see seambus deadletter list --stale", grew))
	}
	info.partitions, info.growth = n, growth{}
}

// resumeGrowth starts the wait in a process that did not publish the topic while it grew. sample is the
// result of latestKeys.
//
// It waits only if a group has yet to read a record whose key moves. The former number alone is no reason:
// the groups may have caught up long ago, and a process that publishes once cannot wait at all.
func (t *kafkaTransport) resumeGrowth(ctx context.Context, name string, sample map[string]keyPosition) error {
	n, place := t.topics.known(name).partitions, t.cfg.place()
	former := n
	for former > 0 && !fits(sample, place, former) {
		former--
	}
	// An external producer may use another partitioner, with which a few keys match a lower number by chance.
	external := slices.ContainsFunc(slices.Collect(maps.Values(sample)), func(at keyPosition) bool { return at.external })
	if former == 0 || former == n || external && len(sample) < leastKeys {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	maps.Copy(sample, t.latestKeys(ctx, name, n)) // a group may be behind in a single partition
	moved := make(map[int32]kadm.ListedOffset)
	for number := range int32(former) {
		moved[number] = kadm.ListedOffset{} // a commit in any partition identifies a Seambus group
	}
	for key, at := range sample {
		if int(at.partition) == place([]byte(key), former) && int(at.partition) != place([]byte(key), n) {
			moved[at.partition] = kadm.ListedOffset{Offset: max(moved[at.partition].Offset, at.offset+1)}
		}
	}
	groups, err := t.progressOfGroups(ctx, name, t.topics.known(name), kadm.ListedOffsets{name: moved})
	if err != nil {
		return keysWait(describeGrowth(former, n), err)
	}
	if len(groups.behind) > 0 {
		t.topics.replacing.Lock()
		defer t.topics.replacing.Unlock()
		info := *t.topics.known(name)
		info.partitions, info.growth = former, growth{err: keysWait(describeGrowth(former, n), waitingFor(groups.behind))}
		t.topics.infos.Store(name, &info)
	}
	return nil
}

func describeGrowth(from, to int) string {
	return fmt.Sprintf("the topic grew from %d to %d partitions", from, to)
}

func keysWait(grew string, why error) error {
	return topicUnavailable(fmt.Errorf("%s, so events with a key wait until the groups have finished the earlier ones: %w", grew, why))
}

func waitingFor(groups []string) error {
	return fmt.Errorf("waiting for %s: let each group catch up, or, if it will never run again, delete its offsets with kafka-consumer-groups.sh; "+
		"see docs/operations/update.md#add-partitions", nameGroups(groups))
}

func nameGroups(names []string) string {
	const shown = 10
	switch {
	case len(names) == 1:
		return fmt.Sprintf("group %q", names[0])
	case len(names) > shown:
		return fmt.Sprintf("groups %q and %d more", names[:shown], len(names)-shown)
	}
	return fmt.Sprintf("groups %q", names)
}

// groupProgress classifies the groups of a topic that has grown.
type groupProgress struct {
	seen     int
	behind   []string // they have yet to read earlier records
	inactive []string // behind too, but nothing indicates that they will run again
}

// progressOfGroups compares the groups of a topic with ends.
//
// A Seambus group counts even while it is stopped, and reads a partition without a commit from its
// start. Another client's group counts only while it has members, because a console consumer leaves its
// commits behind. It counts only where it has committed, because most clients begin at the end.
func (t *kafkaTransport) progressOfGroups(ctx context.Context, topic string, info *topicInfo, ends kadm.ListedOffsets) (p groupProgress, _ error) {
	groups, err := groupsOf(ctx, kadm.NewClient(t.client), topic)
	if err != nil {
		return p, err
	}
	starts, err := listed(kadm.NewClient(t.client).ListStartOffsets(ctx, topic))
	if err != nil {
		return p, err
	}
	p.seen = len(groups)
	for _, group := range groups {
		commits, err := t.committed(ctx, topic, group)
		if err != nil {
			return p, err
		}
		behind, behindCommit, stamped := compareCommits(commits, starts[topic], ends[topic])
		if !behind {
			continue
		}
		own, members := stamped || info.id == noID, 0 // commits have no stamp before Kafka 2.8
		if !own {
			if own, members, err = t.describeReaders(ctx, topic, group); err != nil {
				return p, err
			}
		}
		switch {
		case own, behindCommit && members > 0:
			p.behind = append(p.behind, group)
		case behindCommit:
			p.inactive = append(p.inactive, group)
		}
	}
	return p, nil
}

// compareCommits reports whether a group has not reached the end of some partition, whether it has a
// commit in such a partition, and whether Seambus has made one of its commits.
func compareCommits(commits map[int32]kadm.OffsetResponse, starts, ends map[int32]kadm.ListedOffset) (behind, behindCommit, stamped bool) {
	for number, end := range ends {
		commit, ok := commits[number]
		stamped = stamped || strings.HasPrefix(commit.Metadata, stampWord)
		if max(starts[number].Offset, commit.At) < end.Offset {
			behind, behindCommit = true, behindCommit || ok && commit.At >= 0
		}
	}
	return behind, behindCommit, stamped
}

// describeReaders counts the members of a group that read a topic. labeled is true if one belongs to
// a bus with an inbox, which may not have committed yet.
func (t *kafkaTransport) describeReaders(ctx context.Context, topic, group string) (labeled bool, members int, _ error) {
	described, err := t.describeMembers(ctx, group)
	if err != nil {
		return false, 0, err
	}
	if members, err = t.countReaders(ctx, topic, described); members == 0 || err != nil {
		return false, 0, err
	}
	return slices.ContainsFunc(described.Members, func(m kadm.DescribedGroupMember) bool { return roster.HasLabel(m.ClientID) }), members, nil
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
