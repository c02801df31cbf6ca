package clusters

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/seambus/seambus/internal/testkit/await"
)

const partitions = 4

// killLeader kills a node that leads a partition and coordinates a group. It stays down.
func killLeader(w *world) {
	admin := w.admin()
	coordinator := admin.FindGroupCoordinators(w.t.Context(), w.prefix()+groups[0]).Sorted()[0]
	check(w.t, coordinator.Err)
	leads := func() bool {
		for _, p := range w.describe(admin).Partitions {
			if p.Leader == coordinator.NodeID || p.Leader < 0 {
				return true
			}
		}
		return false
	}
	if !leads() {
		w.t.Fatalf("node %d leads no partition", coordinator.NodeID)
	}
	run(w.t, w.brokers.script("services-kafka-cluster", "crash", fmt.Sprint(coordinator.NodeID)))
	w.isBack()
	w.await("other nodes lead all partitions", func() bool { return !leads() })
}

// expireUnread lets Kafka delete events while the consumers are stopped.
func expireUnread(w *world) {
	admin := w.admin()
	retain := func(d time.Duration) {
		setting := []kadm.AlterConfig{{Name: "retention.ms", Value: new(fmt.Sprint(d.Milliseconds()))}, {Name: "segment.ms", Value: new("1000")}}
		answers, err := admin.AlterTopicConfigs(w.t.Context(), setting, w.topic())
		check(w.t, err)
		check(w.t, answers[0].Err)
	}
	w.stop(consumer)
	read := w.sum(admin.ListEndOffsets(w.t.Context(), w.topic()))
	retain(2 * time.Second)
	w.await("Kafka deletes unread events", func() bool { return w.sum(admin.ListStartOffsets(w.t.Context(), w.topic())) > read+50 })
	retain(time.Hour)
	w.isBack()
	w.start(consumer)
}

func createTopicAgain(w *world) {
	admin := w.admin()
	before := w.describe(admin).ID
	_, err := admin.DeleteTopic(w.t.Context(), w.topic())
	check(w.t, err)
	await.Work(5 * time.Second)
	w.createTopic()
	if w.describe(admin).ID == before {
		w.t.Fatal("the topic has kept its id")
	}
}

func addPartitions(w *world) {
	admin := w.admin()
	w.doublePartitions(admin)
	w.isBack()
	w.awaitNewPartitions(admin)
}

// addPartitionsSafely follows docs/operations/update.md. The producers record events meanwhile.
func addPartitionsSafely(w *world) {
	admin := w.admin()
	w.stop(producer)
	w.start(producer, "SEAMBUS_OUTBOXES_DEFAULT_RELAY=false")
	w.await("no group has a lag", func() bool {
		lags, err := admin.Lag(w.t.Context(), w.prefix()+groups[0], w.prefix()+groups[1])
		check(w.t, errors.Join(err, lags.Error()))
		return lags.Sorted()[0].Lag.Total()+lags.Sorted()[1].Lag.Total() == 0
	})
	w.doublePartitions(admin)
	w.stop(producer)
	w.isBack()
	w.start(producer)
	w.awaitNewPartitions(admin)
}

func (w *world) doublePartitions(admin *kadm.Client) {
	answers, err := admin.CreatePartitions(w.t.Context(), partitions, w.topic())
	check(w.t, errors.Join(err, answers.Error()))
	w.await("the topic has more partitions", func() bool { return len(w.describe(admin).Partitions) == 2*partitions })
}

func (w *world) awaitNewPartitions(admin *kadm.Client) {
	w.await("a new partition has events", func() (used bool) {
		ends, _ := admin.ListEndOffsets(w.t.Context(), w.topic()) // a new partition has no leader at first
		ends.Each(func(o kadm.ListedOffset) { used = used || o.Partition >= partitions && o.Offset > 0 })
		return used
	})
}

func (w *world) topic() string { return w.prefix() + "orders" }

func (w *world) admin() *kadm.Client {
	admin, err := kadm.NewOptClient(kgo.SeedBrokers(strings.Split(w.kafka, ",")...), kgo.MetadataMinAge(100*time.Millisecond))
	check(w.t, err)
	w.t.Cleanup(admin.Close)
	return admin
}

func (w *world) createTopic() {
	admin := w.admin()
	await.Success(w.t, "three nodes accept the topic", func() error {
		_, err := admin.CreateTopic(w.t.Context(), partitions, 3, nil, w.topic())
		return err
	})
	w.describe(admin)
}

func (w *world) describe(admin *kadm.Client) (topic kadm.TopicDetail) {
	await.Success(w.t, "the cluster knows the topic", func() error {
		topics, err := admin.ListTopics(w.t.Context(), w.topic())
		topic = topics[w.topic()]
		return errors.Join(err, topic.Err)
	})
	return topic
}

func (w *world) sum(offsets kadm.ListedOffsets, err error) (n int64) {
	check(w.t, errors.Join(err, offsets.Error()))
	offsets.Each(func(o kadm.ListedOffset) { n += o.Offset })
	return n
}
