package kafka

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestRefusedOffsetIsDroppedIfTheAnswerHasOnlyTheIDOfItsTopic(t *testing.T) {
	t.Parallel()
	id := [16]byte{1}
	offsets := map[string]map[int32]kgo.EpochOffset{"orders": {0: {Offset: 5}, 1: {Offset: 7}}}
	req := &kmsg.OffsetCommitRequest{Topics: []kmsg.OffsetCommitRequestTopic{{Topic: "orders", TopicID: id}}}
	resp := &kmsg.OffsetCommitResponse{Topics: []kmsg.OffsetCommitResponseTopic{{TopicID: id, Partitions: []kmsg.OffsetCommitResponseTopicPartition{
		{Partition: 0}, {Partition: 1, ErrorCode: kerr.RebalanceInProgress.Code},
	}}}}
	refused := dropRefused(offsets, req, resp)
	if len(refused) != 1 || !strings.HasPrefix(refused[0].Error(), "orders/1: ") {
		t.Errorf("the reasons are %v, want one about orders/1", refused)
	}
	if left := offsets["orders"]; len(left) != 1 || left[0].Offset != 5 {
		t.Errorf("the committed offsets are %v, want only that of partition 0", left)
	}
}

// The log was truncated below the group's commit, which the member has just renewed.
func TestProgressBelowARenewedOffsetIsCommittedAtOnce(t *testing.T) {
	t.Parallel()
	a := &assignment{committed: -1, cursor: cursor{floor: -1}}
	a.startAt(kgo.EpochOffset{Offset: 100})
	a.hasCommitted(100, time.Now())
	a.mark.Begin(50)
	a.mark.Done(50)
	if at, due := a.pending(progressOnly); !due || at.Offset != 51 {
		t.Errorf("offset %d is due: %t, want that 51 is due", at.Offset, due)
	}
	a.hasCommitted(51, time.Now())
	if _, due := a.pending(progressOnly); due {
		t.Error("an offset is due again without progress")
	}
}

// Other members may have committed later offsets while this one was out of the group.
func TestCommitIsNotSentUnderANewMemberID(t *testing.T) {
	t.Parallel()
	parts := []*assignment{{stream: &stream{topic: "orders"}, info: new(topicInfo), owner: "old"}}
	for id, want := range map[string]error{"old": nil, "new": errExpelled} {
		req := &kmsg.OffsetCommitRequest{MemberID: id, Topics: []kmsg.OffsetCommitRequestTopic{
			{Topic: "orders", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 5}}},
		}}
		if err := completeCommit(req, parts); !errors.Is(err, want) {
			t.Errorf("as member %q: got %v, want %v", id, err, want)
		}
	}
}
