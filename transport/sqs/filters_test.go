package sqs_test

import (
	"context"
	"maps"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awssns "github.com/aws/aws-sdk-go-v2/service/sns"
	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"
	sqstypes "github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/fakeaws"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqs"
)

const onlyPlaced = `{"ce_type":[{"exists":false},"order.placed"]}`

// setFilter sets the filter of the first subscription of an SNS topic.
func setFilter(t *testing.T, client sqs.TopicClient, arn *string, filter string) {
	t.Helper()
	list, err := client.ListSubscriptionsByTopic(t.Context(), &awssns.ListSubscriptionsByTopicInput{TopicArn: arn})
	if err != nil {
		t.Fatal(err)
	}
	in := &awssns.SetSubscriptionAttributesInput{SubscriptionArn: list.Subscriptions[0].SubscriptionArn, AttributeName: new("FilterPolicy"), AttributeValue: &filter}
	if _, err := client.SetSubscriptionAttributes(t.Context(), in); err != nil {
		t.Fatal(err)
	}
}

func deny(b *fakeaws.Broker, call string) {
	b.Inject(fakeaws.Faults{Call: func(op string) error {
		if op == call {
			return fakeaws.Error("AccessDenied", "no")
		}
		return nil
	}})
}

func TestSubscriptionThatDropsEventsIsRefused(t *testing.T) {
	t.Parallel()
	type attrs = map[string]string
	for _, c := range []struct {
		attrs             attrs
		want              string
		altered, accepted bool // with alter, and with allow_filter
	}{
		{attrs{"FilterPolicy": onlyPlaced}, "allow_filter", true, true},
		{attrs{"FilterPolicy": `{"ce_type":["a"],"region":["eu"]}`}, `"region"`, false, true},
		{attrs{"FilterPolicy": `{"ce_type":["a"]}`, "FilterPolicyScope": "MessageBody"}, "allow_filter", false, true},
		{attrs{"ReplayPolicy": `{"StartingPoint":"2026-01-01T00:00:00Z","EndingPoint":"2026-01-02T00:00:00Z"}`}, "EndingPoint", false, false},
		{attrs{"ReplayPolicy": `{"StartingPoint":"2026-01-01T00:00:00Z"}`}, "", true, true},
		{attrs{"FilterPolicy": `{}`, "FilterPolicyScope": "MessageBody"}, "", true, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := fakeaws.New()
			b.AddTopic(ownTopic, nil)
			ofQueue := asDocumented()
			ofQueue["Policy"], c.attrs["RawMessageDelivery"] = goodPolicy, "true"
			b.MustCreate(queue, ofQueue)
			if _, err := (fakeaws.SNS{Broker: b}).Subscribe(t.Context(), &awssns.SubscribeInput{TopicArn: new(ownTopic), Endpoint: new(queueARN), Attributes: c.attrs}); err != nil {
				t.Fatal(err)
			}
			checkSays(t, b, "alter=true", map[bool]string{true: "fine", false: "wrong"}[c.altered], "")
			checkSays(t, b, "", map[bool]string{true: "fine", false: "wrong"}[c.want == ""], c.want)
			starts := func(want bool, opts ...sqs.Option) {
				t.Helper()
				tr := fanned(t, b, opts...)
				if err := subscribe(t, tr, group); (err == nil) != want {
					t.Errorf("%v: the start returns %v", c.attrs, err)
				}
				if missing, err := tr.FindMissing(t.Context(), topic, group); (missing == "") != want || err != nil {
					t.Errorf("%v: the status misses %q, %v", c.attrs, missing, err)
				}
			}
			starts(c.want == "")
			starts(c.accepted, sqs.WithAlter(), sqs.WithQueue(topic, group, sqs.Queue{AllowFilter: true}))
			starts(c.want == "") // allow_filter has kept the filter
			starts(c.altered, sqs.WithAlter())
			starts(c.altered)
			deny(b, "GetSubscriptionAttributes")
			if missing, err := fanned(t, b).FindMissing(t.Context(), topic, group); missing != "" || err != nil {
				t.Errorf("without the right to read the subscription, the status misses %q, %v", missing, err)
			}
		})
	}
}

func TestAlterRemovesAFilterOnEmulators(t *testing.T) {
	onEmulators(t, func(t *testing.T, _ string, cfg aws.Config) {
		to, tr := fresh(), onServer(t, cfg)
		prepare := func(tr *sqs.Transport) error {
			sub, err := tr.Subscriber(transport.SubscriberConfig{Group: group})
			if err != nil {
				t.Fatal(err)
			}
			return sub.(*sqs.Subscriber).SubscribeInitialize(to)
		}
		if err := prepare(tr); err != nil {
			t.Fatal(err)
		}
		id, err := tr.Identify(t.Context(), to, group)
		if err != nil {
			t.Fatal(err)
		}
		topics := awssns.NewFromConfig(cfg)
		setFilter(t, topics, &id.Topic, `{"ce_type":["other"]}`)
		wantError(t, prepare(tr), "allow_filter")
		msgs := joinAs(t, onServer(t, cfg, sqs.WithAlter()), to, group)
		if err := tr.Publisher().Publish(to, keyed("a", "a1")); err != nil {
			t.Fatal(err)
		}
		expect(t, msgs, "a1").Ack()
	})
}

// listedAs shows a word in place of the ARN of each subscription.
type listedAs struct {
	fakeaws.SNS
	word string
}

func (l listedAs) ListSubscriptionsByTopic(ctx context.Context, in *awssns.ListSubscriptionsByTopicInput, _ ...func(*awssns.Options)) (*awssns.ListSubscriptionsByTopicOutput, error) {
	out, err := l.SNS.ListSubscriptionsByTopic(ctx, in)
	for i := 0; err == nil && i < len(out.Subscriptions); i++ {
		out.Subscriptions[i].SubscriptionArn = &l.word
	}
	return out, err
}

func TestListedSubscriptionCountsOnlyIfItIsConfirmed(t *testing.T) {
	t.Parallel()
	for word, problem := range map[string]string{"PendingConfirmation": "not confirmed", "Deleted": "does not exist"} {
		b := fakeaws.New()
		attached(t, b)
		tr := newTransport(t, b, sqs.WithFanout(listedAs{fakeaws.SNS{Broker: b}, word}))
		wantError(t, subscribe(t, tr, "one"), problem)
		wantError(t, tr.Publisher().Publish(topic, keyed("a", "a1")), "has no subscription")
		if missing, err := tr.FindMissing(t.Context(), topic, "one"); !strings.HasPrefix(missing, "the subscription") {
			t.Errorf("%s: the status misses %q, %v", word, missing, err)
		}
	}
}

// SNS withholds a message from all subscriptions with a filter if one of its attributes contains
// one of these characters. The transport must pack such attributes.
func TestFilterDropsNoMessageForItsCharacters(t *testing.T) {
	t.Parallel()
	for _, value := range []string{`say "hello"`, `C:\orders`, "a\tb", "a\nb", "a\u0085b", `"`, "plain"} {
		synctest.Test(t, func(t *testing.T) {
			b := fakeaws.New()
			tr := fanned(t, b)
			msgs := joinAs(t, tr, topic, group)
			setFilter(t, fakeaws.SNS{Broker: b}, arnOf(t, b), onlyPlaced)
			m := keyed("key "+value, "a1")
			m.Metadata["note"], m.Metadata["type"] = value, value
			publish(t, tr, m)
			if got := expect(t, msgs, "a1"); !maps.Equal(got.Metadata, m.Metadata) {
				t.Errorf("arrived with %q", got.Metadata)
			}
		})
	}
}

func TestNameOfAPHPClassIsAnAttributeBehindSNSWithoutFilters(t *testing.T) {
	t.Parallel()
	b := fakeaws.New()
	m := fullEvent()
	m.Metadata["type"] = `App\Message\Priced`
	publish(t, attached(t, b), m)
	out, err := b.ReceiveMessage(t.Context(), &awssqs.ReceiveMessageInput{QueueUrl: urlOf(t, b, "orders_one.fifo"), MessageAttributeNames: []string{"All"}})
	if err != nil || plain(out.Messages[0].MessageAttributes)["type"] != `String App\Message\Priced` {
		t.Errorf("got %+v, %v", out, err)
	}
}

func TestBridgeKeepsAMessageThatAFilterWouldWithhold(t *testing.T) {
	t.Parallel()
	for _, cause := range []string{"a filter", "a missing right"} {
		synctest.Test(t, func(t *testing.T) {
			b := fakeaws.New()
			url := phpOwns(t, b, 1, 1)
			_, err := b.SendMessage(t.Context(), &awssqs.SendMessageInput{
				QueueUrl: url, MessageBody: new("quoted"), MessageGroupId: new("g"), MessageDeduplicationId: new("1"),
				MessageAttributes: map[string]sqstypes.MessageAttributeValue{"note": {DataType: new("String"), StringValue: new(`"`)}},
			})
			if err != nil {
				t.Fatal(err)
			}
			tr := attached(t, b)
			if cause == "a filter" {
				setFilter(t, fakeaws.SNS{Broker: b}, arnOf(t, b), onlyPlaced)
			} else {
				deny(b, "GetSubscriptionAttributes")
			}
			defer bridging(t.Context(), t, tr)()
			await.Virtual(time.Minute)
			if left, moved := b.Left(phpQueue), b.Left("orders_one.fifo"); len(left) != 1 || len(moved) != 1 {
				t.Errorf("with %s the source has %v, and the group %v", cause, left, moved)
			}
			b.Inject(fakeaws.Faults{})
			setFilter(t, fakeaws.SNS{Broker: b}, arnOf(t, b), "{}")
			await.Virtual(time.Hour)
			if left, moved := b.Left(phpQueue), b.Left("orders_one.fifo"); len(left) != 0 || len(moved) != 2 {
				t.Errorf("afterwards the source has %v, and the group %v", left, moved)
			}
		})
	}
}
