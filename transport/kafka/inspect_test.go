package kafka_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport"
)

func TestInspectFindsTheAgeOfTheFirstUnfinishedRecord(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	topic, other := c.mustTopic(t, 1), c.mustTopic(t, 1)
	producer, err := kgo.NewClient(kgo.SeedBrokers(c.brokers...), kgo.DefaultProduceTopic(topic))
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	for _, age := range []time.Duration{2 * time.Hour, time.Hour} {
		rec := &kgo.Record{Key: []byte("k"), Value: []byte("a"), Timestamp: time.Now().Add(-age)}
		rec.Headers = []kgo.RecordHeader{{Key: "_watermill_message_uuid", Value: rec.Value}}
		if err := producer.ProduceSync(t.Context(), rec).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	tr := c.open(t)
	becomes := func(of string, want transport.GroupState) {
		t.Helper()
		await.Success(t, fmt.Sprint(want), func() error {
			got, err := tr.Inspect(t.Context(), of, "g-"+topic)
			if got.Oldest = got.Oldest.Truncate(time.Hour); err != nil || got != want {
				return fmt.Errorf("got %v, %v", got, err)
			}
			return nil
		})
	}
	becomes(topic, transport.GroupState{Lag: 2, Oldest: 2 * time.Hour})
	_, msgs := join(t, tr, topic, "g-"+topic, 1)
	expect(t, msgs, "a").Ack()
	becomes(topic, transport.GroupState{Lag: 1, Oldest: time.Hour, Members: 1})
	becomes(other, transport.GroupState{})
}

func TestInspectCountsAMemberWithTheProtocolOfKafka4(t *testing.T) {
	t.Parallel()
	c := needReal(t) // the fake does not show such a member
	topic, other := c.mustTopic(t, 1), c.mustTopic(t, 1)
	member, err := kgo.NewClient(kgo.SeedBrokers(c.brokers...), kgo.ConsumerGroup("g-"+topic), kgo.ConsumeTopics(topic), kgo.ServerSideBalancer())
	if err != nil {
		t.Fatal(err)
	}
	defer member.Close()
	tr := c.open(t)
	await.That(t, "the member is counted", func() bool {
		state, err := tr.Inspect(t.Context(), topic, "g-"+topic)
		return err == nil && state.Members == 1
	})
	if state, err := tr.Inspect(t.Context(), other, "g-"+topic); err != nil || state.Members != 0 {
		t.Errorf("another topic has %+v, %v; want no member", state, err)
	}
}

func TestUnknownErrorOfATopicDoesNotMeanThatItExists(t *testing.T) {
	t.Parallel()
	c := newFake(t)
	tr := c.open(t)
	c.fake.ControlKey(int16(kmsg.Metadata), func(r kmsg.Request) (kmsg.Response, error, bool) {
		asked, resp := r.(*kmsg.MetadataRequest).Topics, r.ResponseKind().(*kmsg.MetadataResponse)
		if len(asked) != 1 {
			return nil, nil, false
		}
		resp.Topics = []kmsg.MetadataResponseTopic{{Topic: asked[0].Topic, ErrorCode: kerr.UnknownServerError.Code}}
		return resp, nil, true
	})
	if part, err := tr.FindMissing(t.Context(), "orders", "g"); part != "" || !errors.Is(err, kerr.UnknownServerError) {
		t.Errorf("got %q and %v, want the broker's error", part, err)
	}
}
