package sqs_test

import (
	"context"
	"errors"
	"maps"
	"strings"
	"testing"
	"testing/synctest"

	awssns "github.com/aws/aws-sdk-go-v2/service/sns"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/fakeaws"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqs"
)

const (
	ownTopic   = "arn:aws:sns:eu-central-1:000000000000:orders.fifo"
	theirTopic = "arn:aws:sns:us-east-2:111122223333:shop.fifo"
	queueARN   = "arn:aws:sqs:eu-central-1:000000000000:" + queue
	fromTopic  = `{"ArnEquals":{"aws:SourceArn":"` + ownTopic + `"}}`
	forSNS     = `{"Service":"sns.amazonaws.com"}`
	allowSNS   = `{"Effect":"Allow","Principal":` + forSNS + `,"Action":"sqs:SendMessage","Resource":"` + queueARN + `","Condition":` + fromTopic + `}`
	goodPolicy = `{"Version":"2012-10-17","Statement":[` + allowSNS + `]}`
)

// asDocumented returns the attributes that the manual asks of a queue.
func asDocumented() map[string]string {
	return map[string]string{"MessageRetentionPeriod": "1209600", "DeduplicationScope": "messageGroup", "FifoThroughputLimit": "perMessageGroupId"}
}

// provisioned returns a broker on which another tool has made topic, queue and subscription.
func provisioned(t *testing.T, ofTopic, ofQueue map[string]string) *fakeaws.Broker {
	t.Helper()
	b := fakeaws.New()
	b.AddTopic(ownTopic, ofTopic)
	attrs := asDocumented()
	maps.Copy(attrs, ofQueue)
	b.MustCreate(queue, attrs)
	_, err := fakeaws.SNS{Broker: b}.Subscribe(t.Context(), &awssns.SubscribeInput{
		TopicArn: new(ownTopic), Endpoint: new(queueARN), Attributes: map[string]string{"RawMessageDelivery": "true"},
	})
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// checkSays examines a program behind SNS. verdict is fine, unknown or wrong.
func checkSays(t *testing.T, b *fakeaws.Broker, parameters, verdict, text string) {
	t.Helper()
	cfg, err := config.Parse("seambus.yaml", []byte("version: 1\ninbox: none\ntransport: sqs://?fanout=sns&"+parameters+"\nsubscriptions: {orders/fulfillment: {}}\n"),
		config.WithEnvironment(nil), config.WithDrivers(driver(b)), config.WithPublished(event.NewTopic(topic, examined{})))
	if err != nil {
		t.Fatal(err)
	}
	b.MustCreate("orders_fulfillment_dead.fifo", asDocumented())
	found, err := config.Examine(t.Context(), cfg)
	got := "fine"
	if err != nil {
		got = "wrong: " + err.Error()
	} else if len(found.Warnings) > 0 {
		got = "unknown: " + found.Warnings[0].Text
	}
	if !strings.HasPrefix(got, verdict) || !strings.Contains(got, text) {
		t.Errorf("got %s\nwant %s: %s", got, verdict, text)
	}
}

type examined struct{}

func (examined) EventType() string    { return "order.examined" }
func (examined) PartitionKey() string { return "" }

func TestCheckJudgesThePolicyOfAQueue(t *testing.T) {
	t.Parallel()
	with := func(pairs ...string) string { return strings.NewReplacer(pairs...).Replace(goodPolicy) }
	deny := func(condition string) string {
		return with("]", `,{"Effect":"Deny","Principal":"*","Action":"sqs:*","Resource":"*","Condition":`+condition+`}]`)
	}
	for name, c := range map[string]struct{ policy, verdict, withCreate string }{
		"as AWS documents it":      {goodPolicy, "fine", "fine"},
		"statement without a list": {with("[", "", "]", ""), "fine", "fine"},
		"as the console writes it": {with(forSNS, `{"AWS":"*"}`, "sqs:Send", "SQS:Send", "ArnEquals", "ArnLike"), "fine", "fine"},
		"wildcards and lists":      {with(`"sqs:SendMessage"`, `["sqs:Get*","sqs:Send*"]`, queueARN, "*", "orders.fifo", "ord?rs*"), "fine", "fine"},
		"the whole account":        {with(fromTopic, `{"StringEquals":{"AWS:SourceAccount":"000000000000"}}`), "fine", "fine"},
		"TLS is required":          {deny(`{"Bool":{"aws:SecureTransport":false}}`), "fine", "fine"},
		"other topics are denied":  {deny(`{"ArnNotEqualsIfExists":{"aws:SourceArn":"` + ownTopic + `"}}`), "fine", "fine"},
		"none":                     {"", "wrong", "fine"},
		"another topic":            {with(ownTopic, theirTopic), "wrong", "fine"},
		"another queue":            {with(queue, "other.fifo"), "wrong", "fine"},
		"another action":           {with("SendMessage", "ReceiveMessage"), "wrong", "fine"},
		"all other actions":        {with("Action", "NotAction"), "wrong", "fine"},
		"only the owner":           {with(forSNS, `{"AWS":"arn:aws:iam::000000000000:root"}`), "wrong", "fine"},
		"wildcard in StringEquals": {with("ArnEquals", "StringEquals", "orders.fifo", "*"), "wrong", "fine"},
		"the topic is denied":      {deny(fromTopic), "wrong", "wrong"},
		"an organization":          {with(fromTopic, `{"StringEquals":{"aws:SourceOrgID":"o-1"}}`), "unknown", "fine"},
		"a variable":               {with("orders.fifo", "${aws:username}"), "unknown", "fine"},
		"NotPrincipal":             {with("Principal", "NotPrincipal"), "unknown", "fine"},
		"a network is required":    {deny(`{"StringNotEquals":{"aws:SourceVpce":"vpce-1"}}`), "unknown", "unknown"},
	} {
		t.Run(name, func(t *testing.T) {
			attrs := map[string]string{"Policy": c.policy}
			checkSays(t, provisioned(t, nil, attrs), "", c.verdict, "")
			checkSays(t, provisioned(t, nil, attrs), "create=true", c.withCreate, "")
			synctest.Test(t, func(t *testing.T) {
				b := provisioned(t, nil, attrs)
				starts := func(tr *sqs.Transport, verdict string) {
					t.Helper()
					sub, err := tr.Subscriber(transport.SubscriberConfig{Group: group})
					if err == nil {
						_, err = sub.Subscribe(t.Context(), topic)
					}
					if refused := err != nil; refused != (verdict == "wrong") || refused && !strings.Contains(err.Error(), "the policy of queue") {
						t.Errorf("the policy is %s, and the start gives %v", verdict, err)
					}
				}
				starts(newTransport(t, b, sqs.WithFanout(fakeaws.SNS{Broker: b})), c.verdict)
				starts(fanned(t, b), c.withCreate)
				if got := b.Attributes(queue)["Policy"]; c.verdict == "fine" && got != c.policy {
					t.Errorf("a correct policy was changed to %s", got)
				}
			})
		})
	}
}

func TestCheckJudgesKeysAndSizesBehindSNS(t *testing.T) {
	t.Parallel()
	large := map[string]string{"MaximumMessageSize": "1048576"}
	ofQueue := func(name, value string) map[string]string {
		return map[string]string{"Policy": goodPolicy, name: value}
	}
	checkSays(t, provisioned(t, nil, ofQueue("KmsMasterKeyId", "alias/aws/sqs")), "create=true", "wrong", "which SNS may not use")
	checkSays(t, provisioned(t, nil, ofQueue("KmsMasterKeyId", "alias/shop")), "", "unknown", "kms:GenerateDataKey")
	checkSays(t, provisioned(t, nil, ofQueue("SqsManagedSseEnabled", "true")), "", "fine", "")
	checkSays(t, provisioned(t, large, ofQueue("MaximumMessageSize", "262144")), "", "wrong", "raise the queue's MaximumMessageSize")
	checkSays(t, provisioned(t, large, ofQueue("MaximumMessageSize", "1048576")), "message_bytes=1MiB", "fine", "")
	checkSays(t, provisioned(t, nil, ofQueue("MaximumMessageSize", "1048576")), "message_bytes=1MiB", "wrong", "up to 262144 bytes")
	checkSays(t, fakeaws.New(), "create=true&topic_arns.orders="+theirTopic, "wrong", "ask its owner")

	b := provisioned(t, nil, ofQueue("MaximumMessageSize", "262144"))
	b.Inject(fakeaws.Faults{Call: func(op string) error {
		if op == "GetTopicAttributes" {
			return fakeaws.Error("AuthorizationError", "not allowed")
		}
		return nil
	}})
	checkSays(t, b, "", "unknown", "allow sns:GetTopicAttributes")
}

func TestCheckWarnsOfAttributesThatDropEvents(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, value, withAlter string }{
		{"MessageRetentionPeriod", "345600", "fine"},
		{"DeduplicationScope", "queue", "fine"},
		{"DelaySeconds", "900", "unknown"},
		{"ContentBasedDeduplication", "true", "unknown"},
	} {
		attrs := map[string]string{"Policy": goodPolicy, "FifoThroughputLimit": "perQueue", c.name: c.value}
		checkSays(t, provisioned(t, nil, attrs), "", "unknown", c.name)
		checkSays(t, provisioned(t, nil, attrs), "alter=true", c.withAlter, "")
	}
	byContent := map[string]string{"ContentBasedDeduplication": "true"}
	checkSays(t, provisioned(t, byContent, map[string]string{"Policy": goodPolicy}), "", "unknown", `orders.fifo" has ContentBasedDeduplication`)
}

func TestLargeMessagesPassThroughSNS(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := fakeaws.New()
		publisher := fanned(t, b, sqs.WithMessageBytes(1<<20), sqs.WithUnread(topic))
		publish(t, publisher, keyed("a", "creates the topic"))
		msgs := joinAs(t, fanned(t, b), topic, group) // this program does not know the size
		m := keyed("a", "large")
		m.Payload = []byte(strings.Repeat("x", 1_000_000))
		publish(t, publisher, m)
		expect(t, msgs, "large").Ack()

		err := fanned(t, provisioned(t, nil, nil), sqs.WithMessageBytes(1<<20), sqs.WithAlter()).Publisher().Publish(topic, m)
		wantError(t, err, "up to 262144 bytes")
		if errors.Is(err, transport.ErrUnavailable) || errors.Is(err, transport.ErrTooLarge) {
			t.Errorf("an outbox would pause all topics or give up the event: %v", err)
		}
	})
}

// inOhio accepts messages only in the region of theirTopic.
type inOhio struct{ fakeaws.SNS }

func (s inOhio) PublishBatch(ctx context.Context, in *awssns.PublishBatchInput, opts ...func(*awssns.Options)) (*awssns.PublishBatchOutput, error) {
	if awssns.New(awssns.Options{Region: "eu-central-1"}, opts...).Options().Region != "us-east-2" {
		return nil, fakeaws.Error("InvalidParameter", "TopicArn")
	}
	return s.SNS.PublishBatch(ctx, in)
}

func TestTopicOfAnotherAccountIsUsed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := fakeaws.New()
		b.AddTopic(theirTopic, nil)
		tr := newTransport(t, b, sqs.WithFanout(inOhio{fakeaws.SNS{Broker: b}}), sqs.WithCreate(), sqs.WithTopicARN(topic, theirTopic))
		msgs := joinAs(t, tr, topic, group)
		publish(t, tr, keyed("a", "a1"))
		expect(t, msgs, "a1").Ack()
		checkSays(t, b, "topic_arns.orders="+theirTopic, "fine", "")
		if calls := b.Calls(); calls["ListTopics"]+calls["CreateTopic"] > 0 {
			t.Errorf("calls: %v", calls)
		}
	})
	_, err := sqs.New(fakeaws.New(), sqs.WithTopicARN("a", "shop"), sqs.WithTopicARN("b", "shop"))
	wantError(t, err, `"shop", which is not the ARN`, "does not go through SNS", `the same ARN as "a"`)
}

type unconfirmed struct{ fakeaws.SNS }

func (s unconfirmed) ListSubscriptionsByTopic(ctx context.Context, in *awssns.ListSubscriptionsByTopicInput, _ ...func(*awssns.Options)) (*awssns.ListSubscriptionsByTopicOutput, error) {
	out, err := s.SNS.ListSubscriptionsByTopic(ctx, in)
	out.Subscriptions[0].SubscriptionArn = new("PendingConfirmation")
	return out, err
}

func TestUnconfirmedSubscriptionIsRefused(t *testing.T) {
	t.Parallel()
	b := provisioned(t, nil, map[string]string{"Policy": goodPolicy})
	wantError(t, subscribe(t, newTransport(t, b, sqs.WithFanout(unconfirmed{fakeaws.SNS{Broker: b}})), group), "is not confirmed")
}
