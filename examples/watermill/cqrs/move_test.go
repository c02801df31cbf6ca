package main

import (
	"context"
	"crypto/rand"
	"database/sql"
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

func TestServiceMovesWhileItRuns(t *testing.T) {
	t.Parallel()
	t.Run("Kafka in the process", func(t *testing.T) {
		t.Parallel()
		cluster, err := kfake.NewCluster(kfake.NumBrokers(1))
		must(t, err)
		t.Cleanup(cluster.Close)
		move(t, cluster.ListenAddrs())
	})
	t.Run("real Kafka", func(t *testing.T) {
		t.Parallel()
		move(t, strings.Split(testlevel.Server(t, "SEAMBUS_TEST_KAFKA_BROKERS"), ","))
	})
}

func move(t *testing.T, brokers []string) {
	h := newHotel(t, brokers)
	h.deploy(0, stepWatermill)
	h.deploy(1, stepWatermill)
	h.bothHandle()
	h.catchUp()
	settled, committed := h.booked, h.count(`guest_list`) // no inbox knows these events; only the offsets protect them

	for step := stepInbox; step <= stepBus; step++ {
		for i := range h.replicas {
			h.deploy(i, step)
			h.bothHandle()
		}
	}
	h.catchUp()
	h.sendAgain(stepInbox, stepOutbox)
	h.catchUp()

	if n := h.count(`(SELECT DISTINCT night FROM guest_list)`); n != int(h.booked) {
		t.Errorf("%d of %d events are handled", n, h.booked)
	}
	if n := h.count(`guest_list WHERE night <= ?`, settled); n != committed {
		t.Errorf("the events before the move have %d rows, want %d: the offsets are lost", n, committed)
	}
	// Without an inbox Watermill may handle an event again after any restart.
	if n := h.count(`(SELECT 1 FROM guest_list WHERE step > 0 GROUP BY night HAVING count(*) > 1)`); n != 0 {
		t.Errorf("%d events are handled twice", n)
	}
	if n := h.count(`(SELECT night, lag(night) OVER (PARTITION BY room ORDER BY rowid) AS previous FROM guest_list WHERE step > 0)
		WHERE night < previous`); n != 0 {
		t.Errorf("%d events are out of order", n)
	}
	places := make(map[string]int32)
	for _, rec := range h.records() {
		if p, ok := places[string(rec.Key)]; ok && p != rec.Partition {
			t.Fatalf("room %s is in the partitions %d and %d", rec.Key, p, rec.Partition)
		}
		places[string(rec.Key)] = rec.Partition
	}
}

// hotel is two replicas with their traffic. Each booking has a night of its own.
type hotel struct {
	t        *testing.T
	db       *sql.DB
	client   *kgo.Client
	template replica
	replicas [2]*replica
	booked   int64                 // nights
	read     map[int64]*kgo.Record // by night
}

const partitions, roomsOfReplica = 4, 8

func newHotel(t *testing.T, brokers []string) *hotel {
	db, err := openDB(t.Context(), filepath.Join(t.TempDir(), "hotel.db"))
	must(t, err)
	prefix := rand.Text() + "."
	h := &hotel{t: t, db: db, template: replica{db: db, brokers: brokers, topic: prefix + "example.topic", group: prefix + "SubscriberReadModel"}}
	h.read = make(map[int64]*kgo.Record)
	h.client, err = kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	must(t, err)
	admin := kadm.NewClient(h.client)
	_, err = admin.CreateTopic(t.Context(), partitions, 1, nil, h.template.topic)
	must(t, err)
	t.Cleanup(func() {
		for _, r := range h.replicas {
			if r != nil {
				must(t, r.stop())
			}
		}
		_, _ = admin.DeleteGroup(context.Background(), h.template.group)
		_, _ = admin.DeleteTopic(context.Background(), h.template.topic)
		h.client.Close()
		must(t, db.Close())
	})
	await.Success(t, "the topic has leaders", func() error {
		ends, err := admin.ListEndOffsets(t.Context(), h.template.topic)
		if err != nil {
			return err
		}
		return ends.Error()
	})
	return h
}

// deploy replaces a replica while events are on their way.
func (h *hotel) deploy(i, step int) {
	if old := h.replicas[i]; old != nil {
		for range roomsOfReplica {
			h.book()
		}
		h.replicas[i] = nil
		must(h.t, old.stop())
		h.book()
	}
	r := h.template
	r.name, r.step = fmt.Sprint(i), step
	must(h.t, r.start(h.t.Context()))
	h.replicas[i] = &r
}

// book lets each running replica book one of its rooms.
func (h *hotel) book() {
	round := h.booked / 2
	for i, r := range h.replicas {
		if r != nil {
			h.booked++
			must(h.t, r.book(h.t.Context(), RoomBooked{Room: fmt.Sprint(i, "0", round%roomsOfReplica), Night: h.booked}))
		}
	}
}

// bothHandle books rooms until both replicas are members of the group and handle events.
func (h *hotel) bothHandle() {
	what := fmt.Sprintf("steps %d and %d work side by side", h.replicas[0].step, h.replicas[1].step)
	await.That(h.t, what, func() bool {
		h.book()
		groups, err := kadm.NewClient(h.client).DescribeGroups(h.t.Context(), h.template.group)
		g := groups[h.template.group]
		return err == nil && g.State == "Stable" && len(g.Members) == len(h.replicas)
	})
	before := h.booked
	await.That(h.t, what, func() bool {
		h.book()
		return h.count(`(SELECT DISTINCT replica FROM guest_list WHERE night > ?)`, before) == len(h.replicas)
	})
}

// catchUp waits until every booking is on the topic, and the group has committed the topic's end.
func (h *hotel) catchUp() {
	await.That(h.t, "the group has committed all events", func() bool {
		if h.replicas[0].step >= stepOutbox && h.count(`seambus_outbox WHERE published_at IS NULL`) > 0 {
			return false
		}
		lags, err := kadm.NewClient(h.client).Lag(h.t.Context(), h.template.group)
		lag := lags[h.template.group]
		return err == nil && lag.Error() == nil && len(lag.Lag[h.template.topic]) == partitions && lag.Lag.Total() == 0
	})
}

// sendAgain repeats the messages that the routers of these steps have handled. So the bus needs their
// ids, also if no deployment has caused a second delivery.
func (h *hotel) sendAgain(first, last int) {
	var copies []*kgo.Record
	for night, rec := range h.records() {
		if h.count(`guest_list WHERE night = ? AND step BETWEEN ? AND ?`, night, first, last) > 0 {
			copies = append(copies, &kgo.Record{Topic: rec.Topic, Partition: rec.Partition, Key: rec.Key, Value: rec.Value, Headers: rec.Headers})
		}
	}
	must(h.t, h.client.ProduceSync(h.t.Context(), copies...).FirstErr())
}

// records returns a record for each booked night.
func (h *hotel) records() map[int64]*kgo.Record {
	ctx, cancel := context.WithTimeout(h.t.Context(), 2*time.Minute)
	defer cancel()
	h.client.AddConsumeTopics(h.template.topic)
	for len(h.read) < int(h.booked) {
		fetches := h.client.PollFetches(ctx)
		must(h.t, fetches.Err())
		for _, rec := range fetches.Records() {
			var e RoomBooked
			must(h.t, json.Unmarshal(rec.Value, &e))
			h.read[e.Night] = rec
		}
	}
	return h.read
}

func (h *hotel) count(rows string, args ...any) (n int) {
	h.t.Helper()
	must(h.t, h.db.QueryRow(`SELECT count(*) FROM `+rows, args...).Scan(&n))
	return n
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
