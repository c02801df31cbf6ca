package kafka_test

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/kafka"
)

// The leader of a group asks for the topics that only other members consume. It is closed while it
// waits for the answer.
func TestLeaderThatIsClosedDuringARebalanceLogsNoError(t *testing.T) {
	t.Parallel()
	c, log := newFake(t), new(lines)
	own, other := c.mustTopic(t, 1), c.mustTopic(t, 1)
	leader := c.open(t, kafka.WithLogger(slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelDebug}))))
	publish(t, leader, own, keyed("a", "a0"))
	_, msgs := join(t, leader, own, "group", 1)
	expect(t, msgs, "a0").Ack()
	await.That(t, "the message is committed", func() bool { return c.committed(t, "group", own, 0) == 1 })

	var asked atomic.Bool
	held, answer := context.WithCancel(t.Context())
	defer answer()
	c.fake.ControlKey(int16(kmsg.Metadata), func(r kmsg.Request) (kmsg.Response, error, bool) {
		has := func(topic string) bool {
			return slices.ContainsFunc(r.(*kmsg.MetadataRequest).Topics, func(t kmsg.MetadataRequestTopic) bool {
				return t.Topic != nil && *t.Topic == topic
			})
		}
		if has(own) && has(other) && !asked.Swap(true) {
			c.fake.SleepControl(func() { <-held.Done() })
		}
		return nil, nil, false
	})
	join(t, c.open(t), other, "group", 1)
	await.That(t, "the leader asks for both topics", asked.Load)
	closed := make(chan error, 1)
	go func() { closed <- leader.Close() }()
	await.That(t, "the request is cancelled", func() bool { return log.with("group manage loop errored") != nil })
	answer() // the request to leave waits behind it
	if err := <-closed; err != nil {
		t.Fatal(err)
	}
	if found := slices.Concat(log.with("level=ERROR"), log.with("level=WARN")); len(found) > 0 {
		t.Errorf("the log has errors or warnings: %q", found)
	}
}

func TestErrorOfTheGroupIsLoggedAsAnError(t *testing.T) {
	t.Parallel()
	c, log := newFake(t), new(lines)
	c.fake.ControlKey(int16(kmsg.JoinGroup), func(r kmsg.Request) (kmsg.Response, error, bool) {
		resp := r.ResponseKind().(*kmsg.JoinGroupResponse)
		resp.ErrorCode = kerr.UnknownServerError.Code
		return resp, nil, true
	})
	join(t, c.open(t, kafka.WithLogger(slog.New(slog.NewTextHandler(log, nil)))), c.mustTopic(t, 1), "group", 1)
	await.That(t, "the error is logged", func() bool { return log.with(`level=ERROR msg="kafka: group manage loop errored"`) != nil })
}

func TestCommitThatWaitsForALongRebalanceIsReportedOnlyAsAStall(t *testing.T) {
	t.Parallel()
	c, log := newFake(t), new(lines)
	topic, tr := c.mustTopic(t, 1), c.open(t, kafka.WithLogger(slog.New(slog.NewTextHandler(log, nil))))
	tr.SetStallLimit(0)
	publish(t, tr, topic, keyed("a", "a0"))
	_, msgs := join(t, tr, topic, topic, 1)
	msg := expect(t, msgs, "a0")

	var joining atomic.Bool
	held, answer := context.WithCancel(t.Context())
	defer answer()
	c.fake.ControlKey(int16(kmsg.JoinGroup), func(kmsg.Request) (kmsg.Response, error, bool) {
		joining.Store(true)
		c.fake.SleepControl(func() { <-held.Done() })
		return nil, nil, false
	})
	join(t, tr, c.mustTopic(t, 1), topic, 1) // a second topic causes a rebalance
	await.That(t, "the member joins again", joining.Load)
	msg.Ack()
	awaitIncident(t, tr, transport.Stall, context.DeadlineExceeded.Error())
	answer()
	c.awaitCommit(t, topic, 1)
	if found := log.with(`level=WARN msg="kafka:`); len(found) > 0 || log.with("cannot commit since") == nil {
		t.Errorf("want only a stall in the log, got %q", log.with("level=WARN"))
	}
}

func TestMemberThatLeavesDuringALongRebalanceLogsNoWarning(t *testing.T) {
	t.Parallel()
	c, log := newFake(t), new(lines)
	topic, tr := c.mustTopic(t, 1), c.open(t, kafka.WithLogger(slog.New(slog.NewTextHandler(log, nil))))
	publish(t, tr, topic, keyed("a", "a0"))
	_, msgs := join(t, tr, topic, topic, 1)
	expect(t, msgs, "a0").Ack()
	c.awaitCommit(t, topic, 1)

	var joining atomic.Bool
	member := tr.MemberID(topic)
	held, answer := context.WithCancel(t.Context())
	defer answer()
	c.fake.ControlKey(int16(kmsg.JoinGroup), func(r kmsg.Request) (kmsg.Response, error, bool) {
		if r.(*kmsg.JoinGroupRequest).MemberID == member {
			joining.Store(true)
			c.fake.SleepControl(func() { <-held.Done() })
		}
		return nil, nil, false
	})
	join(t, c.open(t), topic, topic, 1)
	await.That(t, "the member joins again", joining.Load)
	if err := tr.Close(); err != nil {
		t.Fatal(err)
	}
	if log.with(`level=INFO msg="kafka: leaving the group on another connection"`) == nil || log.with(`could not leave the group"`) != nil {
		t.Errorf("want a note about the other connection, and no warning about the first, got %q", log.with("kafka:"))
	}
}

func TestRefusedCommitIsLoggedAndTriedAgain(t *testing.T) {
	t.Parallel()
	c, log := newFake(t), new(lines)
	topic, tr := c.mustTopic(t, 1), c.open(t, kafka.WithLogger(slog.New(slog.NewTextHandler(log, nil))))
	warned := func() bool { return log.with(`level=WARN msg="kafka: commit failed"`) != nil }
	c.fake.ControlKey(int16(kmsg.OffsetCommit), func(r kmsg.Request) (kmsg.Response, error, bool) {
		if warned() {
			return nil, nil, false
		}
		c.fake.KeepControl()
		resp := r.ResponseKind().(*kmsg.OffsetCommitResponse)
		for _, asked := range r.(*kmsg.OffsetCommitRequest).Topics {
			resp.Topics = append(resp.Topics, kmsg.OffsetCommitResponseTopic{
				Topic: asked.Topic, TopicID: asked.TopicID,
				Partitions: []kmsg.OffsetCommitResponseTopicPartition{{ErrorCode: kerr.OffsetMetadataTooLarge.Code}},
			})
		}
		return resp, nil, true
	})
	publish(t, tr, topic, keyed("a", "a0"))
	_, msgs := join(t, tr, topic, topic, 1)
	expect(t, msgs, "a0").Ack()
	c.awaitCommit(t, topic, 1)
	if log.with(topic+"/0: "+kerr.OffsetMetadataTooLarge.Message) == nil {
		t.Errorf("the log does not name the partition and the reason: %q", log.with("level=WARN"))
	}
}
