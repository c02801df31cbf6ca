package kafka_test

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport/internal/kafkatest"
	"github.com/seambus/seambus/transport/kafka"
)

func TestFollowShowsNewCommittedRecordsOfAllPartitionsWithoutAGroup(t *testing.T) {
	t.Parallel()
	c := newFake(t) // has no groups of other tests
	topic := c.mustTopic(t, 2)
	tr := c.open(t, kafka.WithWatchInterval(100*time.Millisecond))
	publish(t, tr, topic, keyed(kafka.KeyOn(0, 2), "old0"), keyed(kafka.KeyOn(1, 2), "old1"))
	endOpen := kafkatest.Transaction(t, c.brokers, topic, 1, "open", time.Now())
	read, stop, err := tr.Follow(t.Context(), topic)
	if err != nil {
		t.Fatal(err)
	}
	defer stop()
	shows := func(want ...string) {
		t.Helper()
		var got []string
		await.That(t, "new records", func() bool {
			messages, missed, err := read(t.Context())
			if err != nil || missed {
				t.Fatalf("missed: %t, error: %v", missed, err)
			}
			for _, msg := range messages {
				got = append(got, msg.UUID)
			}
			return got != nil
		})
		if !slices.Equal(got, want) {
			t.Fatalf("got %v, want %v", got, want)
		}
	}
	kafkatest.Transaction(t, c.brokers, topic, 0, "aborted", time.Now())(kgo.TryAbort)
	publish(t, tr, topic, keyed(kafka.KeyOn(0, 2), "new"))
	shows("new")
	endOpen(kgo.TryCommit)
	shows("open")
	c.addPartition(t, topic)
	kafkatest.Transaction(t, c.brokers, topic, 2, "added", time.Now())(kgo.TryCommit)
	shows("added")

	if groups, err := c.admin.ListGroups(t.Context()); err != nil || len(groups) > 0 {
		t.Errorf("the cluster has the groups %v (%v)", groups, err)
	}
	if _, _, err := tr.Follow(t.Context(), topic+"-missing"); !errors.Is(err, kerr.UnknownTopicOrPartition) {
		t.Errorf("got %v for a topic that is not there", err)
	}
}
