package kafka_test

import (
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport/kafka"
)

// commitLog has the commits that a fake has got for one topic.
type commitLog struct {
	refuse  atomic.Bool
	refused atomic.Int64

	mu      sync.Mutex
	offsets map[int32][]int64 // by partition
}

func logCommits(t *testing.T, c *cluster, topic string) *commitLog {
	t.Helper()
	id, log := c.fake.TopicInfo(topic).TopicID, &commitLog{offsets: make(map[int32][]int64)}
	c.fake.ControlKey(int16(kmsg.OffsetCommit), func(r kmsg.Request) (kmsg.Response, error, bool) {
		log.mu.Lock()
		defer log.mu.Unlock()
		refuse, resp := log.refuse.Load(), r.ResponseKind().(*kmsg.OffsetCommitResponse)
		for _, asked := range r.(*kmsg.OffsetCommitRequest).Topics {
			answer := kmsg.OffsetCommitResponseTopic{Topic: asked.Topic, TopicID: asked.TopicID}
			for _, p := range asked.Partitions {
				answer.Partitions = append(answer.Partitions, kmsg.OffsetCommitResponseTopicPartition{Partition: p.Partition, ErrorCode: kerr.UnknownServerError.Code})
				if asked.TopicID == id && !refuse {
					log.offsets[p.Partition] = append(log.offsets[p.Partition], p.Offset)
				}
			}
			resp.Topics = append(resp.Topics, answer)
		}
		if !refuse {
			return nil, nil, false
		}
		c.fake.KeepControl()
		log.refused.Add(1)
		return resp, nil, true
	})
	return log
}

func (l *commitLog) of(partition int32) []int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.offsets[partition])
}

// quietTopic returns a topic with two partitions. The group "g" has handled the one record of each.
func quietTopic(t *testing.T, c *cluster) string {
	t.Helper()
	topic := c.mustTopic(t, 2)
	publish(t, c.open(t), topic, keyed(keyOn(0), "old0"), keyed(keyOn(1), "old1"))
	c.commit(t, "g", 1, topic)
	return topic
}

// A killed member commits nothing at its end, and the others may stop reading its topic at any time.
func TestOffsetsOfQuietPartitionsAreCommittedAgainAndAgain(t *testing.T) {
	t.Parallel()
	c := newFake(t)
	topic := quietTopic(t, c)
	log := logCommits(t, c, topic)
	join(t, c.open(t, kafka.WithRenewal(100*time.Millisecond)), topic, "g", 1)
	await.That(t, "both partitions are committed three times", func() bool { return len(log.of(0)) >= 3 && len(log.of(1)) >= 3 })
	if all := slices.Concat(log.of(0), log.of(1)); slices.Min(all) != 1 || slices.Max(all) != 1 {
		t.Errorf("the commits are %v, want only offset 1", all)
	}
}

func TestMemberGivesATopicUpOnlyAfterItHasCommittedEachPartitionAgain(t *testing.T) {
	t.Parallel()
	for name, v := range map[string]struct{ slowHandler, commitsFail bool }{
		"slow stop":                         {slowHandler: true},
		"slow stop, commits fail":           {slowHandler: true, commitsFail: true},
		"other topic goes on":               {},
		"other topic goes on, commits fail": {commitsFail: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newFake(t)
			topic, tr := quietTopic(t, c), c.open(t, kafka.WithCommitInterval(time.Hour))
			log := logCommits(t, c, topic)
			sub, msgs := join(t, tr, topic, "g", 1)
			await.That(t, "the member has both partitions", func() bool { return tr.Started("g", topic) == 2 })
			var givenUp atomic.Bool
			c.fake.ControlKey(int16(kmsg.JoinGroup), func(r kmsg.Request) (kmsg.Response, error, bool) {
				var meta kmsg.ConsumerMemberMetadata
				if meta.ReadFrom(r.(*kmsg.JoinGroupRequest).Protocols[0].Metadata) == nil && !slices.Contains(meta.Topics, topic) {
					if !givenUp.Swap(true) && (len(log.of(0)) == 0 || len(log.of(1)) == 0) {
						t.Errorf("the member has given the topic up after the commits %v and %v", log.of(0), log.of(1))
					}
				}
				return nil, nil, false
			})
			log.refuse.Store(v.commitsFail)
			if v.slowHandler {
				publish(t, tr, topic, keyed(keyOn(0), "slow"))
				slow, drained := expect(t, msgs, "slow"), make(chan error)
				go func() { drained <- sub.Drain(t.Context()) }()
				defer func() { slow.Ack(); <-drained }()
			} else {
				join(t, tr, c.mustTopic(t, 1), "g", 1)
				sub.Close()
			}
			await.That(t, "the member tries again", func() bool { return !v.commitsFail || log.refused.Load() >= 3 || givenUp.Load() })
			log.refuse.Store(false)
			await.That(t, "the member gives the topic up", givenUp.Load)
		})
	}
}

func TestFailedCommitOfQuietPartitionsDoesNotFailADrain(t *testing.T) {
	t.Parallel()
	c := newFake(t)
	topic := quietTopic(t, c)
	log := logCommits(t, c, topic)
	log.refuse.Store(true)
	sub, _ := join(t, c.open(t), topic, "g", 1)
	await.That(t, "a commit fails", func() bool { return log.refused.Load() > 0 })
	if err := sub.Drain(t.Context()); err != nil {
		t.Error(err)
	}
}
