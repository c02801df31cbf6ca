package kafka_test

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/kafka"
)

// watchful opens a transport that checks its topics often.
func (c *cluster) watchful(t *testing.T, opts ...kafka.Option) *kafka.Transport {
	t.Helper()
	return c.open(t, append([]kafka.Option{kafka.WithWatchInterval(100 * time.Millisecond)}, opts...)...)
}

func awaitIncident(t *testing.T, tr *kafka.Transport, kind transport.IncidentKind, text string) {
	t.Helper()
	await.Success(t, fmt.Sprintf("a %s is reported with %q", kind, text), func() error {
		all := tr.Incidents()
		if slices.ContainsFunc(all, func(i transport.Incident) bool { return i.Kind == kind && strings.Contains(i.Error(), text) }) {
			return nil
		}
		return fmt.Errorf("got %v", all)
	})
}

// wantHarm fails the test unless tr reports n losses and disorders.
func wantHarm(t *testing.T, tr *kafka.Transport, n int) {
	t.Helper()
	if got := slices.DeleteFunc(tr.Incidents(), func(i transport.Incident) bool { return i.Kind == transport.Stall }); len(got) != n {
		t.Errorf("got %v, want %d incidents", got, n)
	}
}

func (c *cluster) awaitCommit(t *testing.T, topic string, offset int64) {
	t.Helper()
	await.That(t, fmt.Sprint("the commit of offset ", offset), func() bool {
		offsets, _ := c.admin.FetchOffsets(t.Context(), topic)
		o, ok := offsets.Lookup(topic, 0)
		return ok && o.At == offset
	})
}

// expire deletes the records below an offset of partition 0, as the retention does.
func (c *cluster) expire(t *testing.T, topic string, below int64) {
	t.Helper()
	var offsets kadm.Offsets
	offsets.AddOffset(topic, 0, below, -1)
	await.Success(t, "records are deleted", func() error {
		resp, err := c.admin.DeleteRecords(t.Context(), offsets)
		return errors.Join(err, resp.Error())
	})
}

func TestRetentionThatOvertakesAStoppedGroupIsReported(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		handled, deleted int64
		want             string
	}{
		"some records are left":        {1, 9, "partition 0: 8 records (offsets 1 to 8)"},
		"no record is left":            {1, 10, "9 records (offsets 1 to 9)"},
		"the group never had a record": {0, 9, "9 records (offsets 0 to 8)"},
		"only handled records expire":  {9, 9, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t)
			topic, tr, all := c.mustTopic(t, 1), c.watchful(t), numbered("k", 10)
			publish(t, tr, topic, all[:tc.handled]...)
			sub, msgs := join(t, tr, topic, topic, 1)
			for range tc.handled {
				next(t, msgs).Ack()
			}
			c.awaitCommit(t, topic, tc.handled)
			sub.Close()
			publish(t, tr, topic, all[tc.handled:]...)
			c.expire(t, topic, tc.deleted)

			tr = c.watchful(t)
			_, msgs = join(t, tr, topic, topic, 1)
			if tc.deleted < 10 {
				expect(t, msgs, "k9").Ack()
				_, fresh := join(t, tr, topic, topic+"-new", 1) // a new group has lost nothing
				expect(t, fresh, "k9").Ack()
			}
			c.awaitCommit(t, topic, 10) // so the next member does not report the loss again
			if tc.want == "" {
				wantHarm(t, tr, 0)
				return
			}
			awaitIncident(t, tr, transport.Loss, tc.want)
			wantHarm(t, tr, 1)
		})
	}
}

func TestRetentionThatOvertakesARunningGroupIsReported(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	gate, all := new(kafka.Gate), numbered("k", 10)
	topic, producer := c.mustTopic(t, 1), c.open(t)
	tr := c.watchful(t, kafka.WithGate(gate), kafka.WithWatchInterval(30*time.Minute)) // the fetch alone must show it
	publish(t, producer, topic, all[0])
	_, msgs := join(t, tr, topic, topic, 1)
	expect(t, msgs, "k0").Ack()
	c.awaitCommit(t, topic, 1)
	gate.Shut()
	publish(t, producer, topic, all[1:]...)
	c.expire(t, topic, 9)
	gate.Open()
	expect(t, msgs, "k9").Ack()
	awaitIncident(t, tr, transport.Loss, "8 records (offsets 1 to 8)")
}

func (c *cluster) deleteTopic(t *testing.T, topic string) {
	t.Helper()
	if _, err := c.admin.DeleteTopic(t.Context(), topic); err != nil {
		t.Fatal(err)
	}
}

func (c *cluster) createAgain(t *testing.T, topic string) {
	t.Helper()
	await.Success(t, "the topic is created again", func() error {
		_, err := c.admin.CreateTopic(t.Context(), 1, 1, nil, topic)
		return err
	})
}

func TestPublishersAndConsumersFollowATopicThatIsCreatedAgain(t *testing.T) {
	t.Parallel()
	for _, noticed := range []bool{false, true} {
		t.Run(fmt.Sprint("its absence is noticed: ", noticed), func(t *testing.T) {
			t.Parallel()
			c, log := newCluster(t), new(await.Buffer)
			topic, key := c.mustTopic(t, 2), kafka.KeyOn(0, 2)
			tr := c.watchful(t, kafka.WithLogger(slog.New(slog.NewTextHandler(log, nil))))
			publish(t, tr, topic, keyed(key, "old")) // both kinds of producers know the old topic
			publish(t, tr, topic, keyed(key, "old"), keyed(key, "old"))
			_, msgs := join(t, tr, topic, topic, 1)
			for range 3 {
				expect(t, msgs, "old").Ack()
			}
			c.awaitCommit(t, topic, 3)

			c.deleteTopic(t, topic)
			if noticed {
				await.That(t, "Publish says that the topic is gone", func() bool {
					err := tr.Publisher().Publish(topic, keyed(key, "old"))
					return errors.Is(err, transport.ErrTopicUnavailable) && strings.Contains(err.Error(), "was deleted")
				})
			}
			c.createAgain(t, topic)
			awaitIncident(t, tr, transport.Loss, fmt.Sprintf("topic %q: at", topic))
			all := numbered("k", 5)
			publish(t, tr, topic, all[0])
			publish(t, tr, topic, all[1:]...)
			for _, want := range all {
				msg := next(t, msgs)
				for ; msg.UUID == "old"; msg = next(t, msgs) {
					msg.Ack()
				}
				if msg.Ack(); msg.UUID != want.UUID {
					t.Fatalf("got %s, want %s", msg.UUID, want.UUID)
				}
			}
			c.awaitCommit(t, topic, 5)
			awaitIncident(t, tr, transport.Loss, fmt.Sprintf("group %q", topic))
			if n := strings.Count(log.String(), "\n"); n > 30 {
				t.Errorf("the log has %d lines:\n%s", n, tail(log.String(), 4000))
			}
		})
	}
}

func TestLateCommitForADeletedTopicSkipsNothingOfTheNewOne(t *testing.T) {
	t.Parallel()
	c := newFake(t)
	topic, tr := c.mustTopic(t, 1), c.watchful(t)
	publish(t, tr, topic, keyed("k", "old"))
	_, msgs := join(t, tr, topic, topic, 1)
	next(t, msgs).Ack()
	c.awaitCommit(t, topic, 1)
	tr.Close()
	commits, err := c.admin.FetchOffsets(t.Context(), topic)
	if err != nil {
		t.Fatal(err)
	}
	old, _ := commits.Lookup(topic, 0)
	c.deleteTopic(t, topic)
	c.createAgain(t, topic)
	late := kadm.Offsets{topic: {0: {Topic: topic, At: 1, LeaderEpoch: -1, Metadata: old.Metadata}}}
	if err := withAdmin(t, c).admin.CommitAllOffsets(t.Context(), topic, late); err != nil {
		t.Fatal(err)
	}
	tr = c.watchful(t)
	publish(t, tr, topic, numbered("k", 2)...)
	_, msgs = join(t, tr, topic, topic, 1)
	expect(t, msgs, "k0").Ack()
	awaitIncident(t, tr, transport.Loss, "recreated")
}

// An outbox pauses all topics after ErrUnavailable, and its workers wait for calls that hang.
func TestTooFewReplicasFailOnlyTheirPartition(t *testing.T) {
	t.Parallel()
	c := newFake(t, kfake.NumBrokers(2))
	const topic = "strict"
	if _, err := c.admin.CreateTopic(t.Context(), 2, 2, map[string]*string{"min.insync.replicas": new("2")}, topic); err != nil {
		t.Fatal(err)
	}
	other, bad, good := c.mustTopic(t, 1), kafka.KeyOn(0, 2), kafka.KeyOn(1, 2)
	tr := c.watchful(t, kafka.WithDeliveryTimeout(time.Hour))
	shrink := c.shrinkable(t, topic)
	fault := c.fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Topic: topic, Partitions: []int32{0}, Err: kerr.NotEnoughReplicas, Count: -1})
	results := make(chan error, 3)
	for n := range 2 {
		go func() { results <- tr.Publisher().Publish(topic, numbered(bad, n+1)...) }()
	}
	await.That(t, "the broker refuses records", func() bool { return fault.Hits() >= 2 })
	shrink.Store(true)
	await.That(t, "the waiting calls end", func() bool { return len(results) == 2 })
	results <- tr.Publisher().Publish(topic, keyed(bad, "later"))
	for range 3 {
		if err := <-results; !errors.Is(err, transport.ErrTopicUnavailable) || errors.Is(err, transport.ErrUnavailable) ||
			!strings.Contains(err.Error(), "partition 0 has 1 of 2 replicas in sync") {
			t.Errorf("got %v", err)
		}
	}
	publish(t, tr, other, keyed(bad, "other topic"))
	publish(t, tr, topic, keyed(good, "other partition"))
	fault.Remove()
	shrink.Store(false)
	await.Success(t, "the partition works again", func() error { return tr.Publisher().Publish(topic, keyed(bad, "again")) })
}

// shrinkable returns a switch. While it is on, the fake says that partition 0 has one replica in sync.
func (c *cluster) shrinkable(t *testing.T, topic string) *atomic.Bool {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(c.brokers...))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	all, err := kmsg.NewPtrMetadataRequest().RequestWith(t.Context(), client)
	if err != nil {
		t.Fatal(err)
	}
	for _, rt := range all.Topics {
		for i, p := range rt.Partitions {
			if *rt.Topic == topic && p.Partition == 0 {
				rt.Partitions[i].ISR = p.ISR[:1]
			}
		}
	}
	on := new(atomic.Bool)
	c.fake.ControlKey(int16(kmsg.Metadata), func(r kmsg.Request) (kmsg.Response, error, bool) {
		c.fake.KeepControl()
		if !on.Load() {
			return nil, nil, false
		}
		resp := *all
		resp.Topics = slices.DeleteFunc(slices.Clone(all.Topics), func(rt kmsg.MetadataResponseTopic) bool {
			return !slices.ContainsFunc(r.(*kmsg.MetadataRequest).Topics, func(q kmsg.MetadataRequestTopic) bool { return q.Topic != nil && *q.Topic == *rt.Topic })
		})
		return &resp, nil, true
	})
	return on
}

func TestUnreachableBrokerIsAStallOfPublishingAndReading(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	c, gate := newFake(t), new(kafka.Gate)
	topic, tr := c.mustTopic(t, 1), c.watchful(t, kafka.WithGate(gate), kafka.WithDeliveryTimeout(time.Hour))
	tr.SetStallLimit(200 * time.Millisecond)
	publish(t, tr, topic, keyed("k", "k0"))
	_, msgs := join(t, tr, topic, topic, 1)
	msg := next(t, msgs)
	gate.Shut()
	msg.Ack()
	go func() {
		for t.Context().Err() == nil && tr.Publisher().Publish(topic, keyed("k", "k1")) != nil {
		}
	}()
	awaitIncident(t, tr, transport.Stall, "cannot read")
	awaitIncident(t, tr, transport.Stall, "cannot publish")
	gate.Open()
	await.That(t, "the stalls end", func() bool { return tr.Incidents() == nil })
}
