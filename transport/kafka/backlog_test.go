package kafka_test

import (
	"bytes"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/seambus/seambus/internal/flow/readahead"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/backlogtest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/kafka"
)

func TestBacklogKeepsToTheBudget(t *testing.T) {
	t.Parallel()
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
	out, err := sub.Subscribe(readahead.With(t.Context(), readahead.New(budget)), topic)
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
