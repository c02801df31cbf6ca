package kafka_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/kafka"
)

// refuseProduce lets the fake cluster refuse the nth produce request with the error that verdict(n)
// returns. If verdict returns nil, the request is accepted.
func refuseProduce(c *cluster, verdict func(n int64) error) {
	var n atomic.Int64
	c.fake.ControlKey(int16(kmsg.Produce), func(r kmsg.Request) (kmsg.Response, error, bool) {
		c.fake.KeepControl()
		code, ok := errors.AsType[*kerr.Error](verdict(n.Add(1)))
		if !ok {
			return nil, nil, false
		}
		req := r.(*kmsg.ProduceRequest)
		resp := req.ResponseKind().(*kmsg.ProduceResponse)
		for _, rt := range req.Topics {
			topic := kmsg.NewProduceResponseTopic()
			topic.Topic, topic.TopicID = rt.Topic, rt.TopicID
			for _, rp := range rt.Partitions {
				part := kmsg.NewProduceResponseTopicPartition()
				part.Partition, part.ErrorCode = rp.Partition, code.Code
				topic.Partitions = append(topic.Partitions, part)
			}
			resp.Topics = append(resp.Topics, topic)
		}
		return resp, nil, true
	})
}

// After a failure no later message of the key may be in the log, no matter in which batch or chunk
// it was.
func TestNothingOvertakesAFailedMessage(t *testing.T) {
	t.Parallel()
	for _, many := range []int{2, 300, 4_000, 12_000} { // one batch, several batches, one chunk, several chunks
		c := newFake(t)
		topic := c.mustTopic(t, 1)
		tr := c.open(t)
		publish(t, tr, topic, keyed("warm", "up"))
		refuseProduce(c, func(n int64) error {
			if n == 1 {
				return kerr.UnsupportedForMessageFormat
			}
			return nil
		})
		msgs := make([]*message.Message, many)
		for i := range msgs {
			msgs[i] = keyed("k", fmt.Sprint(i))
			msgs[i].Payload = make([]byte, 1000)
		}
		failed := transport.Failed(tr.Publisher().Publish(topic, msgs...), len(msgs))
		if !errors.Is(failed[0], kerr.UnsupportedForMessageFormat) || len(failed) != many {
			t.Errorf("of %d, %d failed, the first with %v; want all, with the broker's error", many, len(failed), failed[0])
		}
		c.records(t, topic, 1) // the record of the warm-up
	}
}

// If the broker refuses a batch because of one record, only this record may fail permanently.
func TestMessagesOfARefusedBatchAreSentOneByOne(t *testing.T) {
	t.Parallel()
	for _, refusal := range []error{kerr.InvalidRecord, kerr.MessageTooLarge} {
		c := newFake(t)
		topic := c.mustTopic(t, 1)
		tr := c.open(t)
		publish(t, tr, topic, keyed("warm", "up"))
		refuseProduce(c, func(n int64) error {
			if n <= 2 { // the batch of five, and then its first record alone
				return refusal
			}
			return nil
		})
		msgs := []*message.Message{keyed("a", "a1"), keyed("b", "b1"), keyed("a", "a2"), keyed("b", "b2"), keyed("c", "c1")}
		failed := transport.Failed(tr.Publisher().Publish(topic, msgs...), len(msgs))
		if len(failed) != 2 || !transport.Permanent(failed[0]) || !errors.Is(failed[2], transport.ErrSkipped) {
			t.Errorf("%v: failures %v, want a1 for good, and a2 skipped", refusal, failed)
		}
		var got []string
		for _, rec := range c.records(t, topic, 4)[1:] {
			got = append(got, string(rec.Value))
		}
		if fmt.Sprint(got) != "[b1 b2 c1]" {
			t.Errorf("%v: the log has %v", refusal, got)
		}
	}
}

func TestLimitOfATopicIsNamed(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	name := unique("small-")
	limit := "2000"
	if _, err := c.admin.CreateTopic(t.Context(), 1, 1, map[string]*string{"max.message.bytes": &limit}, name); err != nil {
		t.Fatal(err)
	}
	c.awaitTopic(t, name)
	tr := c.open(t)
	big := keyed("b", "big")
	big.Payload = make([]byte, 3000)
	msgs := []*message.Message{big}
	for i := range 100 { // more than fits into one batch of this topic
		msg := keyed("a", fmt.Sprintf("a%d", i))
		msg.Payload = make([]byte, 500)
		msgs = append(msgs, msg)
	}
	err := tr.Publisher().Publish(name, msgs...)
	failed := transport.Failed(err, len(msgs))
	le, ok := errors.AsType[*transport.LimitError](err)
	if len(failed) != 1 || !ok || le.Max != 2000 || !strings.Contains(err.Error(), name) {
		t.Errorf("got %v, want the big one refused and the topic's limit of 2000 named", err)
	}
}

// If a message's context ends while the broker is unavailable, Publish returns an error for this
// message and for later ones of its key. Other messages of the same partition are sent when the
// broker is back.
func TestContextEndsTheWaitForAnUnreachableBroker(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	topic := c.mustTopic(t, 1)
	gate := new(kafka.Gate)
	tr := c.open(t, kafka.WithGate(gate))
	publish(t, tr, topic, keyed("k", "1"))
	gate.Shut()
	ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	msgs := []*message.Message{keyed("k", "2"), keyed("k", "3"), keyed("l", "4"), keyed("l", "5")}
	msgs[0].SetContext(ctx)
	result := make(chan error, 1)
	go func() { result <- tr.Publisher().Publish(topic, msgs...) }()
	<-ctx.Done()
	gate.Open()
	failed := transport.Failed(<-result, len(msgs))
	if len(failed) != 2 || !errors.Is(failed[0], context.DeadlineExceeded) || !errors.Is(failed[1], transport.ErrSkipped) {
		t.Errorf("failures %v, want the first and its key's next", failed)
	}
	var got []string
	for _, rec := range c.records(t, topic, 3) {
		got = append(got, string(rec.Value))
	}
	if fmt.Sprint(got) != "[1 4 5]" {
		t.Errorf("the log has %v", got)
	}
}

// Close does not wait for an unavailable broker.
func TestCloseEndsRunningCalls(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	topic := c.mustTopic(t, 1)
	gate := new(kafka.Gate)
	tr := c.open(t, kafka.WithGate(gate), kafka.WithDeliveryTimeout(time.Minute))
	publish(t, tr, topic, keyed("k", "1"), keyed("k", "2"))
	gate.Shut()
	result := make(chan error, 1)
	before := gate.Refused()
	go func() { result <- tr.Publisher().Publish(topic, keyed("k", "3"), keyed("l", "4")) }()
	await.That(t, "the producer looks for its broker", func() bool { return gate.Refused() > before })
	if err := tr.Close(); err != nil {
		t.Error(err)
	}
	if failed := transport.Failed(<-result, 2); len(failed) != 2 || !errors.Is(failed[0], transport.ErrClosed) || !errors.Is(failed[1], transport.ErrClosed) {
		t.Errorf("failures %v, want that the transport is closed", failed)
	}
}

// The same for calls with one message each, which share a producer.
func TestContextOfOneCallDoesNotFailAnother(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	topic := c.mustTopic(t, 1)
	gate := new(kafka.Gate)
	tr := c.open(t, kafka.WithGate(gate))
	publish(t, tr, topic, keyed("k", "1"))
	gate.Shut()
	ctx, cancel := context.WithCancel(t.Context())
	results := make(chan error, 20)
	for i := range cap(results) {
		msg := keyed(fmt.Sprint(i), fmt.Sprint(i))
		if i%2 == 0 {
			msg.SetContext(ctx)
		}
		go func() {
			err := tr.Publisher().Publish(topic, msg)
			if (i%2 == 0) != errors.Is(err, context.Canceled) {
				results <- fmt.Errorf("call %d: %w", i, err)
				return
			}
			results <- nil
		}()
	}
	cancel()
	gate.Open()
	for range cap(results) {
		if err := <-results; err != nil {
			t.Error(err)
		}
	}
}

func TestUnreachableBrokerIsErrUnavailable(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	topic := c.mustTopic(t, 1)
	gate := new(kafka.Gate)
	tr := c.open(t, kafka.WithGate(gate), kafka.WithDeliveryTimeout(time.Second))
	await.Success(t, "a message is sent within the timeout", func() error { return tr.Publisher().Publish(topic, keyed("k", "1")) })
	gate.Shut()
	err := tr.Publisher().Publish(topic, keyed("k", "2"))
	if !errors.Is(err, transport.ErrUnavailable) || transport.Permanent(err) {
		t.Errorf("got %v, want ErrUnavailable", err)
	}
}

// The client's own timeout does not end the wait for a record that it has sent.
func TestFrozenBrokerIsErrUnavailable(t *testing.T) {
	t.Parallel()
	c := newFake(t)
	topic := c.mustTopic(t, 1)
	tr := c.open(t, kafka.WithDeliveryTimeout(time.Second))
	c.fake.ControlKey(int16(kmsg.Produce), func(kmsg.Request) (kmsg.Response, error, bool) {
		c.fake.KeepControl()
		c.fake.SleepControl(func() { <-t.Context().Done() })
		return nil, nil, false
	})
	result := make(chan error, 2)
	go func() { result <- tr.Publisher().Publish(topic, keyed("k", "1"), keyed("k", "2")) }()
	go func() { // the flush has the same limit as the call, and may be the first to notice it
		result <- &transport.PublishError{Topic: topic, Failures: tr.SendWithoutTimer(topic, keyed("l", "1"), keyed("l", "2"))}
	}()
	for range cap(result) {
		if err := await.Receive(t, "Publish returns", result); !errors.Is(err, transport.ErrUnavailable) || errors.Is(err, transport.ErrClosed) {
			t.Errorf("got %v, want only ErrUnavailable", err)
		}
	}
	if err := kafka.Classify(kgo.ErrRecordTimeout); !errors.Is(err, transport.ErrUnavailable) {
		t.Errorf("%v is not ErrUnavailable", err)
	}
}

// A relay would take any other error for an answer of the broker, and keep its keys.
func TestClosedConnectionIsAnOutage(t *testing.T) {
	t.Parallel()
	if err := kafka.Classify(fmt.Errorf("broker closed the connection: %w", io.EOF)); !errors.Is(err, transport.ErrUnavailable) {
		t.Errorf("%v is not ErrUnavailable", err)
	}
}

// errors.Is treats the timeout of a dial as context.DeadlineExceeded. It must still count as an
// outage.
func TestDialTimeoutIsAnOutage(t *testing.T) {
	t.Parallel()
	_, err := (&net.Dialer{Timeout: time.Nanosecond}).DialContext(t.Context(), "tcp", "127.0.0.1:1")
	if err = kafka.Classify(err); !errors.Is(err, transport.ErrUnavailable) {
		t.Errorf("%v is not ErrUnavailable", err)
	}
}
