package sqs_test

import (
	"encoding/json"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/aws/aws-sdk-go-v2/aws"
	awssns "github.com/aws/aws-sdk-go-v2/service/sns"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/fakeaws"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqs"
)

func fanned(t *testing.T, b *fakeaws.Broker, opts ...sqs.Option) *sqs.Transport {
	t.Helper()
	return newTransport(t, b, append([]sqs.Option{sqs.WithFanout(fakeaws.SNS{Broker: b}), sqs.WithCreate()}, opts...)...)
}

func joinAs(t *testing.T, tr *sqs.Transport, topic, group string) <-chan *message.Message {
	t.Helper()
	sub, err := tr.Subscriber(transport.SubscriberConfig{Group: group, Concurrency: 8})
	if err != nil {
		t.Fatal(err)
	}
	msgs, err := sub.Subscribe(t.Context(), topic)
	if err != nil {
		t.Fatal(err)
	}
	return msgs
}

func TestOnePublishBatchReachesEveryGroup(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := fakeaws.New()
		tr := fanned(t, b)
		one, two := joinAs(t, tr, topic, "one"), joinAs(t, tr, topic, "two")
		publish(t, tr, keyed("a", "a1"), keyed("b", "b1"))
		for _, msgs := range []<-chan *message.Message{one, two} {
			var got []string
			for range 2 {
				m := receive(msgs, time.Minute)
				got = append(got, m.UUID)
				m.Ack()
			}
			if slices.Sort(got); !slices.Equal(got, []string{"a1", "b1"}) {
				t.Errorf("got %v", got)
			}
		}
		if n := b.Calls()["PublishBatch"]; n != 1 {
			t.Errorf("%d calls, want 1", n)
		}
	})
}

// Other senders may use the group's queue too. The transport must not remove their statements from
// its policy.
func TestPoliciesAreMergedNotOverwritten(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := fakeaws.New()
		theirs := `{"Version":"2012-10-17","Id":"theirs","Statement":[{"Sid":"audit","Effect":"Deny","Principal":"*","Action":"sqs:Purge","Resource":"*"}]}`
		b.MustCreate(queue, map[string]string{"Policy": theirs})
		tr := fanned(t, b)
		msgs := joinAs(t, tr, topic, group)
		publish(t, tr, keyed("a", "a1"))
		expect(t, msgs, "a1").Ack()
		merged := b.Attributes(queue)["Policy"]
		var p struct {
			ID        string `json:"Id"`
			Statement []struct{ Sid, Effect, Resource string }
		}
		if err := json.Unmarshal([]byte(merged), &p); err != nil || p.ID != "theirs" || len(p.Statement) != 2 || p.Statement[0].Sid != "audit" || p.Statement[1].Effect != "Allow" {
			t.Errorf("policy %s, %v", merged, err)
		}
		joinAs(t, fanned(t, b), topic, group)
		if again := b.Attributes(queue)["Policy"]; again != merged {
			t.Errorf("a second member changed it to %s", again)
		}
	})
}

func TestUnreadablePolicyIsNotChanged(t *testing.T) {
	t.Parallel()
	b := fakeaws.New()
	b.MustCreate(queue, map[string]string{"Policy": "not JSON"})
	wantError(t, subscribe(t, fanned(t, b), group), "policy of queue", "must not be overwritten")
	if got := b.Attributes(queue)["Policy"]; got != "not JSON" {
		t.Errorf("policy %q", got)
	}
}

func TestSubscriptionWithoutRawDeliveryIsRefusedOrCorrected(t *testing.T) {
	t.Parallel()
	b := fakeaws.New()
	b.MustCreate(queue, nil)
	topics := fakeaws.SNS{Broker: b}
	made, err := topics.CreateTopic(t.Context(), &awssns.CreateTopicInput{Name: aws.String("orders.fifo"), Attributes: map[string]string{"FifoTopic": "true"}})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := topics.Subscribe(t.Context(), &awssns.SubscribeInput{
		TopicArn: made.TopicArn, Protocol: aws.String("sqs"), Endpoint: aws.String(b.Attributes(queue)["QueueArn"]), Attributes: map[string]string{},
	}); err != nil {
		t.Fatal(err)
	}
	wantError(t, subscribe(t, fanned(t, b), group), "RawMessageDelivery", "the alter setting")
	if err := subscribe(t, fanned(t, b, sqs.WithAlter()), group); err != nil {
		t.Error(err)
	}
}

func TestSNSTopicIsCreatedOnlyIfAllowed(t *testing.T) {
	t.Parallel()
	b := fakeaws.New()
	b.MustCreate(queue, nil)
	tr := newTransport(t, b, sqs.WithFanout(fakeaws.SNS{Broker: b}))
	wantError(t, subscribe(t, tr, group), `SNS topic "orders.fifo" does not exist`, "WithCreate")
	wantError(t, tr.Publisher().Publish(topic, keyed("a", "a1")), `SNS topic "orders.fifo" does not exist`)
}

func TestTransportHasTheMessageLimitOfSNS(t *testing.T) {
	t.Parallel()
	b := fakeaws.New()
	if n := fanned(t, b).Capabilities().Limits.MessageBytes; n > sqs.FanoutMessageBytes {
		t.Errorf("limit %d", n)
	}
}

// ListTopics returns the topics in pages.
func TestTopicOnALaterPageIsFound(t *testing.T) {
	t.Parallel()
	b := fakeaws.New()
	for _, name := range []string{"a.fifo", "b.fifo", "c.fifo", "orders.fifo"} {
		if _, err := (fakeaws.SNS{Broker: b}).CreateTopic(t.Context(), &awssns.CreateTopicInput{Name: &name, Attributes: map[string]string{"FifoTopic": "true"}}); err != nil {
			t.Fatal(err)
		}
	}
	if err := newTransport(t, b, sqs.WithFanout(fakeaws.SNS{Broker: b}), sqs.WithUnread(topic)).Publisher().Publish(topic, keyed("a", "a1")); err != nil {
		t.Error(err)
	}
}

func arnOf(t *testing.T, b *fakeaws.Broker) *string {
	t.Helper()
	out, err := fakeaws.SNS{Broker: b}.ListTopics(t.Context(), &awssns.ListTopicsInput{})
	if err != nil || len(out.Topics) != 1 {
		t.Fatal(err, out)
	}
	return out.Topics[0].TopicArn
}

// SNS would drop dead letters, because no group subscribes to their topic.
func TestDeadLettersGoToTheirQueueNotToSNS(t *testing.T) {
	t.Parallel()
	b := fakeaws.New()
	dead := topic + "_" + group + "_dead"
	if err := fanned(t, b).Publisher().Publish(dead, keyed("a", "a1")); err != nil {
		t.Fatal(err)
	}
	if left := b.Left(dead + ".fifo"); len(left) != 1 {
		t.Errorf("queue of dead letters has %v, want a1", left)
	}
}

// A subscription that another program has created may have no raw delivery. Then each body is an SNS
// notification that contains the event.
func TestEventInsideAnSNSNotificationIsRead(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := fakeaws.New()
		sender := fanned(t, b, sqs.WithUnread(topic))
		publish(t, sender, keyed("a", "early")) // creates the topic
		topics, err := fakeaws.SNS{Broker: b}.ListTopics(t.Context(), &awssns.ListTopicsInput{})
		if err != nil {
			t.Fatal(err)
		}
		arn := topics.Topics[0].TopicArn
		b.MustCreate("theirs.fifo", map[string]string{"Policy": *arn})
		endpoint := b.Attributes("theirs.fifo")["QueueArn"]
		if _, err := (fakeaws.SNS{Broker: b}).Subscribe(t.Context(), &awssns.SubscribeInput{TopicArn: arn, Endpoint: &endpoint}); err != nil {
			t.Fatal(err)
		}
		msgs := joinAs(t, newTransport(t, b, sqs.WithQueue(topic, group, sqs.Queue{Name: "theirs.fifo", External: true})), topic, group)
		publish(t, sender, keyed("a", "a1"))
		msg := receive(msgs, time.Minute)
		if msg == nil {
			t.Fatal("nothing came")
		}
		env, err := event.FromMessage(msg)
		if err != nil || env.ID != "a1" || env.Type != "order.placed" || env.PartitionKey != "a" || string(env.Data) != "a1" {
			t.Errorf("got %+v, %v", env, err)
		}
		msg.Ack()
	})
}
