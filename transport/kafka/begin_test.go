package kafka_test

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport/kafka"
)

func beginWithNew(t *testing.T, tr *kafka.Transport, topic, group string) time.Time {
	t.Helper()
	began, err := tr.BeginWithNew(t.Context(), topic, group)
	if err != nil {
		t.Fatal(err)
	}
	return began
}

// produceAt writes one record with this time to a partition.
func (c *cluster) produceAt(t *testing.T, topic string, partition int32, at time.Time) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(c.brokers...), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Partition: partition, Timestamp: at}).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

func (c *cluster) wantCommits(t *testing.T, group, topic string, want ...int64) {
	t.Helper()
	for partition, offset := range want {
		if got := c.committed(t, group, topic, int32(partition)); got != offset {
			t.Errorf("partition %d is committed at %d, want %d", partition, got, offset)
		}
	}
}

// Kafka refuses a commit from outside a group that has members.
func TestRunningGroupBeginsAnotherTopicWithNewRecords(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	first, second, group := c.mustTopic(t, 1), c.mustTopic(t, 1), unique("g")
	running, tr := c.open(t), c.open(t)
	_, msgs := join(t, running, first, group, 1)
	publish(t, tr, first, keyed("a", "a1"))
	expect(t, msgs, "a1").Ack()
	publish(t, tr, second, keyed("b", "old"))

	beginWithNew(t, tr, second, group)
	publish(t, tr, second, keyed("b", "new"))
	_, msgs = join(t, tr, second, group, 1)
	expect(t, msgs, "new").Ack()
}

func TestPartitionThatIsAddedAfterTheBeginningIsNotSkipped(t *testing.T) {
	t.Parallel()
	c := newFake(t)
	topic, group := c.mustTopic(t, 1), unique("g")
	c.produceAt(t, topic, 0, time.Now())
	beginWithNew(t, c.open(t), topic, group)
	if _, err := c.admin.CreatePartitions(t.Context(), 1, topic); err != nil {
		t.Fatal(err)
	}
	c.produceAt(t, topic, 1, time.Now().Add(-time.Hour))

	if began := beginWithNew(t, c.open(t), topic, group); !began.IsZero() {
		t.Errorf("the group began again at %v", began)
	}
	c.wantCommits(t, group, topic, 1, -1)
}

// movedGroup returns a group of another client that has handled one record, an hour ago. Each partition
// has an older record. Partition 1 also has one from after the group's stop.
func movedGroup(t *testing.T, c *cluster) (topic, group string) {
	t.Helper()
	topic, group = c.mustTopic(t, 3), unique("g")
	for partition := range int32(3) {
		c.produceAt(t, topic, partition, time.Now().Add(-2*time.Hour))
	}
	c.produceAt(t, topic, 0, time.Now().Add(-time.Hour))
	c.produceAt(t, topic, 1, time.Now())
	var offsets kadm.Offsets
	offsets.AddOffset(topic, 0, 2, -1)
	await.Success(t, "the broker takes the commit", func() error { return c.admin.CommitAllOffsets(t.Context(), group, offsets) })
	return topic, group
}

func TestMovedGroupLeavesOutOnlyRecordsFromBeforeItRan(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	topic, group := movedGroup(t, c)
	beginWithNew(t, c.open(t), topic, group)
	c.wantCommits(t, group, topic, 2, 1, 1)
}

func TestSubscribeWarnsOfCommitsForOnlySomePartitions(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	topic, group := movedGroup(t, c)
	log := new(await.Buffer)
	join(t, c.open(t, kafka.WithLogger(slog.New(slog.NewTextHandler(log, nil)))), topic, group, 1)
	for _, want := range []string{"commits for only some partitions", fmt.Sprint([]int{1, 2}), "begin_with: new"} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("the log lacks %q:\n%s", want, log)
		}
	}
}
