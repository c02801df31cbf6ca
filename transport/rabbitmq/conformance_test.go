package rabbitmq

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/ThreeDotsLabs/watermill/pubsub/tests"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/tracetest"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/transporttest"
)

func TestConformance(t *testing.T) {
	t.Parallel()
	direct := settings(t)
	admin := open(t, direct)
	s, p := behindProxy(t, direct, nil)
	var topics atomic.Int64
	var latest atomic.Pointer[rabbitTransport]
	transporttest.Run(t, transporttest.Harness{
		Unit: 50 * time.Millisecond,
		Declares: []transporttest.Feature{
			transporttest.Bytes, transporttest.Delay, transporttest.Deliveries, transporttest.Leases, transporttest.Crash,
			transporttest.Limits, transporttest.Lag, transporttest.Beginning, transporttest.Restart, transporttest.Outage,
		},
		Exceptions: map[string]string{"members of a group share the messages": "one member gets all messages, and the others stand by"},
		Open: func(ctx context.Context, _ transport.Transport) (transport.Transport, error) {
			tr, err := s.connect(ctx, transport.Needs{})
			latest.Store(tr)
			return tr, err
		},
		Topic: func(context.Context) (string, error) {
			topic := fmt.Sprint("t", topics.Add(1))
			return topic, bindSink(t, admin, topic) // one case publishes before its group exists
		},
		ExpireLease: func(tr transport.Transport, topic, group, _ string) error {
			sourcesOf(tr, topic+"_"+group)[0].session.Load().conn.cut()
			return nil
		},
		Crash: func(tr transport.Transport, group string) error {
			sourcesOf(tr, "_"+group)[0].Crash()
			return nil
		},
		Restart: func(context.Context) error { // the server is shared, so only its connections end
			p.setDown(false)
			await.That(t, "the publisher notices the cut", func() bool { return latest.Load().publishing.current.Load().IsClosed() })
			return nil
		},
		Disconnect: func(transport.Transport) func() {
			p.setDown(true)
			return func() { p.setDown(false) }
		},
	})
	t.Cleanup(func() { // after all cases
		if n := p.count(basicNack) + p.count(basicReject) + p.count(basicCancel); n > 0 {
			t.Errorf("the transport has sent %d nacks, rejects or cancels, which change the order", n)
		}
	})
}

// initializing creates the group's queue when Watermill's suite asks for it.
type initializing struct {
	transport.Subscriber
	tr    *rabbitTransport
	group string
}

func (s initializing) SubscribeInitialize(topic string) error {
	_, err := s.tr.BeginWithNew(context.Background(), topic, s.group)
	return err
}

func TestWatermillSuite(t *testing.T) {
	t.Parallel()
	s := settings(t)
	inGroup := func(t *testing.T, group string) (message.Publisher, message.Subscriber) {
		tr := open(t, s)
		sub, err := tr.Subscriber(transport.SubscriberConfig{Group: group})
		must(t, err)
		return tr.Publisher(), initializing{sub, tr, group}
	}
	tests.TestPubSub(t, tests.Features{ConsumerGroups: true, Persistent: true, ForceShort: true},
		func(t *testing.T) (message.Publisher, message.Subscriber) { return inGroup(t, "group") }, inGroup)
}

func TestOneTraceThroughTheBroker(t *testing.T) {
	t.Parallel()
	tracetest.Run(t, open(t, settings(t)), "first", "second")
}

func TestBatchesKeepTheOrderOfTheirKeys(t *testing.T) {
	t.Parallel()
	tracetest.Batches(t, open(t, settings(t)), "orders")
}
