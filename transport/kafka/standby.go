package kafka

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/seambus/seambus/transport/internal/delivery"
)

// A member on standby stays in its group, and keeps committing, so Kafka forgets no offset. It marks the
// metadata of its commits, because that is the only way to tell the other members without a rebalance. It
// hands its partitions over if another member of the topic has no mark. A member without partitions cannot
// commit, so it leaves its topics at once instead. That rebalance moves no partition.

// standbyWord begins the mark. The member's id and the stamp follow.
const standbyWord = stampWord + "standby "

func withStandby(member, stamp string) string { return standbyWord + member + "\n" + stamp }

// cutStandby returns the member that has marked a commit, or "", and the rest of its metadata.
func cutStandby(metadata string) (member, stamp string) {
	marked, found := strings.CutPrefix(metadata, standbyWord)
	if !found {
		return "", metadata
	}
	member, stamp, _ = strings.Cut(marked, "\n")
	return member, stamp
}

// standBy runs during a standby of sub.
func (st *stream) standBy(ctx context.Context, sub *delivery.Subscription) {
	st.standby.Store(true)
	defer st.standby.Store(false)
	marking, cancel := context.WithTimeout(ctx, commitTimeout)
	st.renew(marking, time.Now()) // after an error the regular commits set the mark
	cancel()
	if len(st.member.assignments(nil)) == 0 {
		st.withdraw(ctx, sub)
	}
	for sub.AwaitOthers(ctx, st.othersWork) {
		st.member.log(slog.LevelWarn, "partitions handed over to other members", slog.String("topic", st.topic))
		st.withdraw(ctx, sub)
	}
}

// withdraw asks for no partitions until ctx ends, or until no other member reads the topic. Then only this
// member can keep the offsets from expiring.
func (st *stream) withdraw(ctx context.Context, sub *delivery.Subscription) {
	st.setHandedOver(true)
	sub.AwaitOthers(ctx, st.unsubscribed)
	if sub.Receives() {
		st.setHandedOver(false)
	}
}

func (st *stream) setHandedOver(handedOver bool) {
	st.handedOver.Store(handedOver)
	st.member.client.ForceRebalance()
}

// othersWork reports whether another member of the topic has no mark. It returns false until the broker has
// this member's mark. Otherwise two members could hand their partitions to each other.
func (st *stream) othersWork(ctx context.Context) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	members, err := st.subscribers(ctx)
	if err != nil {
		return false, err
	}
	commits, err := kadm.NewClient(st.member.transport.client).FetchOffsets(ctx, st.member.group)
	if err != nil {
		return false, err
	}
	marked := make(map[string]bool)
	commits.Each(func(o kadm.OffsetResponse) {
		member, _ := cutStandby(o.Metadata)
		marked[member] = true
	})
	own, _ := st.member.client.GroupMetadata()
	works := func(member string) bool { return !marked[member] }
	return marked[own] && len(st.assignments()) > 0 && slices.ContainsFunc(members, works), nil
}

func (st *stream) unsubscribed(ctx context.Context) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	members, err := st.subscribers(ctx)
	return len(members) == 0, err
}

var errRebalancing = errors.New("the group is rebalancing")

// subscribers returns the ids of the members that have joined with the topic.
func (st *stream) subscribers(ctx context.Context) (ids []string, err error) {
	described, err := st.member.transport.describeMembers(ctx, st.member.group)
	if err != nil {
		return nil, err
	}
	if described.State != stable {
		return nil, errRebalancing
	}
	for _, m := range described.Members {
		if slices.Contains(describedMember(m).topics, st.topic) {
			ids = append(ids, m.MemberID)
		}
	}
	return ids, nil
}
