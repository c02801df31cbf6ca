package kafka_test

import (
	"strconv"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/flow/stopping"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/movetest"
	"github.com/seambus/seambus/partition"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/kafka"
)

func TestMovesLetCallsFinish(t *testing.T) {
	t.Parallel()
	movetest.Each(t, func(t *testing.T, test movetest.Test) {
		c := newCluster(t)
		test(t, c.mustTopic(t, movetest.Partitions), func() transport.Transport {
			tr, err := kafka.New(t.Context(), c.brokers, kafka.WithHeartbeat(250*time.Millisecond))
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { tr.Close() })
			return tr
		})
	})
}

// After a restart a static member gets its assignment back without a rebalance, and that would lack a draining partition.
func TestStaticMemberHoldsUpTheRebalanceForItsCall(t *testing.T) {
	t.Parallel()
	c := newFake(t)
	topic := c.mustTopic(t, 2)
	open := func(id string) *kafka.Transport {
		return c.open(t, kafka.WithInstanceID(id), kafka.WithRevokeGrace(time.Minute))
	}
	first := open("a")
	for n, p := 0, 0; p < 2; n++ {
		if key := strconv.Itoa(n); partition.Of(key, 2) == p {
			publish(t, first, topic, keyed(key, key))
			p++
		}
	}
	out, recalled := subscribeTo(t, first, topic), make(chan *message.Message, 2)
	for range 2 {
		msg := await.Receive(t, "a message", out)
		stopping.OnRecall(msg.Context(), caller{msg, recalled})
	}
	second := subscribeTo(t, open("b"), topic)
	moving := await.Receive(t, "a partition begins to move", recalled)
	await.Work(time.Second) // a partition of another member would drain by now
	if n := first.Draining(); n > 0 || moving.Context().Err() != nil {
		t.Errorf("%d partitions drain, and the call's context has the error %v", n, moving.Context().Err())
	}
	moving.Nack()
	await.Receive(t, "the partition moves", second)
}

func subscribeTo(t *testing.T, tr transport.Transport, topic string) <-chan *message.Message {
	t.Helper()
	sub, err := tr.Subscriber(transport.SubscriberConfig{Group: "workers"})
	if err != nil {
		t.Fatal(err)
	}
	out, err := sub.Subscribe(t.Context(), topic)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// caller holds a message as a bus does during a first step.
type caller struct {
	msg      *message.Message
	recalled chan<- *message.Message
}

func (c caller) Recall() stopping.Call {
	c.recalled <- c.msg
	return stopping.Call{Runs: true}
}
