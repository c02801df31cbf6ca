package kafka_test

import (
	"bytes"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/seambus/seambus/internal/flow/readahead"
	"github.com/seambus/seambus/internal/flow/subscribing"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/backlogtest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/kafka"
)

func TestBacklogKeepsToTheBudget(t *testing.T) {
	t.Parallel()
	testlevel.Nightly(t)
	backlogtest.Run(t, func(t *testing.T, partitions, maxWaiting int) (string, transport.Transport) {
		var opts []kafka.Option
		if maxWaiting > 0 {
			opts = append(opts, kafka.WithMaxWaiting(maxWaiting))
		}
		c := newCluster(t)
		return c.mustTopic(t, int32(partitions)), c.open(t, opts...)
	})
}

// largestFetch measures the decoded bytes of the fetches from one broker.
type largestFetch struct {
	mu            sync.Mutex
	current, most int
}

func (l *largestFetch) OnBrokerRead(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if key == int16(kmsg.Fetch) {
		l.current = 0
	}
}

func (l *largestFetch) OnFetchBatchRead(_ kgo.BrokerMetadata, _ string, _ int32, batch kgo.FetchBatchMetrics) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.current += batch.UncompressedBytes
	l.most = max(l.most, l.current)
}

// Kafka limits the compressed size. Small fetches would be slow with a distant broker.
func TestDecodedFetchesFillTheirPartOfTheBudget(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	const budget, size, events = 8 << 20, 50_000, 400
	c, fetches := newFake(t), new(largestFetch)
	topic, tr := c.mustTopic(t, 2), c.open(t, kafka.WithClientOptions(kgo.WithHooks(fetches)))
	for i := range events {
		msg := keyed(strconv.Itoa(i), strconv.Itoa(i))
		msg.Payload = bytes.Repeat([]byte("x"), size)
		publish(t, tr, topic, msg)
	}
	sub, err := tr.Subscriber(transport.SubscriberConfig{Group: "index", Concurrency: 4})
	if err != nil {
		t.Fatal(err)
	}
	out, err := sub.Subscribe(subscribing.With(t.Context(), subscribing.Options{Budget: readahead.New(budget)}), topic)
	if err != nil {
		t.Fatal(err)
	}
	for range events {
		await.Receive(t, "a message", out).Ack()
	}
	fetches.mu.Lock()
	defer fetches.mu.Unlock()
	if fetches.most < budget/8 || fetches.most > budget/3 {
		t.Errorf("the largest fetch has %d bytes, want about a quarter of %d", fetches.most, budget)
	}
}

// fetchedRecords counts the records that a broker has sent.
type fetchedRecords struct{ atomic.Int64 }

func (f *fetchedRecords) OnFetchBatchRead(_ kgo.BrokerMetadata, _ string, _ int32, batch kgo.FetchBatchMetrics) {
	f.Add(int64(batch.NumRecords))
}

// If keys come in runs, full partitions leave workers idle. They are paused, and the client drops
// the rest of their batches.
func TestGroupBesideIdleOnesFetchesItsBacklogOnce(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const events, run, idleGroups = 6000, 50, 7
		var network kfake.VirtualNetwork
		fake, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.ListenFn(network.Listen), kfake.Ports(9092), kfake.SeedTopics(16, "documents"))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(fake.Close)
		c, fetched := &cluster{brokers: fake.ListenAddrs()}, new(fetchedRecords)
		tr := c.open(t, kafka.WithClientOptions(kgo.Dialer(network.DialContext), kgo.WithHooks(fetched)))
		budget := readahead.New(readahead.DefaultBytes)
		for i := range idleGroups {
			budget.Open("other", strconv.Itoa(i), 1)
		}
		_, out := joinWith(subscribing.With(t.Context(), subscribing.Options{Budget: budget}), t, tr, "documents", "index", 64)
		payload := bytes.Repeat([]byte("x"), 5000)
		for range 2 {
			msgs := make([]*message.Message, events)
			for i := range msgs {
				msgs[i] = keyed(strconv.Itoa(i/run), strconv.Itoa(i))
				msgs[i].Payload = payload
			}
			publish(t, tr, "documents", msgs...)
			var handlers sync.WaitGroup
			for range events {
				msg := <-out
				handlers.Go(func() {
					await.Work(5 * time.Millisecond)
					msg.Ack()
				})
			}
			handlers.Wait()
			if n := fetched.Swap(0); n > events*3/2 {
				t.Errorf("the broker has sent %d records for %d events", n, events)
			}
		}
	})
}
