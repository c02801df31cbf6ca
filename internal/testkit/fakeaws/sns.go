package fakeaws

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sns"
	snstypes "github.com/aws/aws-sdk-go-v2/service/sns/types"
	sqstypes "github.com/aws/aws-sdk-go-v2/service/sqs/types"
)

// maxPublish is the largest size of one call that a topic accepts by default, in bytes.
const maxPublish = 256 << 10

type topic struct {
	arn           string
	attrs         map[string]string
	subscriptions []*subscription
}

type subscription struct {
	arn      string
	endpoint string
	attrs    map[string]string
}

// SNS is the SNS API of a broker. The [Broker] itself has the methods of SQS.
type SNS struct{ *Broker }

// CreateTopic creates a FIFO topic, or returns the existing one.
func (s SNS) CreateTopic(ctx context.Context, in *sns.CreateTopicInput, _ ...func(*sns.Options)) (*sns.CreateTopicOutput, error) {
	return call(ctx, s.Broker, "CreateTopic", func() (*sns.CreateTopicOutput, error) {
		if in.Attributes["FifoTopic"] != "true" || !strings.HasSuffix(aws.ToString(in.Name), ".fifo") {
			return nil, Error("InvalidParameter", "only FIFO topics here")
		}
		arn := "arn:aws:sns:" + region + ":" + account + ":" + aws.ToString(in.Name)
		if s.topics[arn] == nil {
			s.topics[arn] = &topic{arn: arn, attrs: maps.Clone(in.Attributes)}
		}
		return &sns.CreateTopicOutput{TopicArn: &arn}, nil
	})
}

// AddTopic creates a topic in any account and region.
func (b *Broker) AddTopic(arn string, attrs map[string]string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.topics[arn] = &topic{arn: arn, attrs: attrs}
}

// GetTopicAttributes returns the attributes that were set.
func (s SNS) GetTopicAttributes(ctx context.Context, in *sns.GetTopicAttributesInput, _ ...func(*sns.Options)) (*sns.GetTopicAttributesOutput, error) {
	return call(ctx, s.Broker, "GetTopicAttributes", func() (*sns.GetTopicAttributesOutput, error) {
		t, err := s.topic(in.TopicArn)
		if err != nil {
			return nil, err
		}
		return &sns.GetTopicAttributesOutput{Attributes: maps.Clone(t.attrs)}, nil
	})
}

// ListTopics returns the topics of this account and region, two to a page.
func (s SNS) ListTopics(ctx context.Context, in *sns.ListTopicsInput, _ ...func(*sns.Options)) (*sns.ListTopicsOutput, error) {
	return call(ctx, s.Broker, "ListTopics", func() (*sns.ListTopicsOutput, error) {
		out := &sns.ListTopicsOutput{}
		after := aws.ToString(in.NextToken)
		for _, arn := range slices.Sorted(maps.Keys(s.topics)) {
			if arn <= after || !strings.Contains(arn, region+":"+account) {
				continue
			}
			if len(out.Topics) == 2 {
				out.NextToken = out.Topics[1].TopicArn
				break
			}
			out.Topics = append(out.Topics, snstypes.Topic{TopicArn: aws.String(arn)})
		}
		return out, nil
	})
}

func (s SNS) topic(arn *string) (*topic, error) {
	if t := s.topics[aws.ToString(arn)]; t != nil {
		return t, nil
	}
	return nil, &snstypes.NotFoundException{Message: aws.String("no topic " + aws.ToString(arn))}
}

// PublishBatch puts each entry into every subscribed queue whose policy allows the topic and whose
// filter accepts the entry.
func (s SNS) PublishBatch(ctx context.Context, in *sns.PublishBatchInput, _ ...func(*sns.Options)) (*sns.PublishBatchOutput, error) {
	return call(ctx, s.Broker, "PublishBatch", func() (*sns.PublishBatchOutput, error) {
		t, err := s.topic(in.TopicArn)
		if err != nil {
			return nil, err
		}
		if err := checkBatch(len(in.PublishBatchRequestEntries)); err != nil {
			return nil, err
		}
		total := 0
		for _, e := range in.PublishBatchRequestEntries {
			total += size(aws.ToString(e.Message), toSQS(e.MessageAttributes))
		}
		if limit, _ := strconv.Atoi(t.attrs["MaximumMessageSize"]); total > cmp.Or(limit, maxPublish) {
			return nil, Error("BatchRequestTooLong", "%d bytes in all", total)
		}
		out := &sns.PublishBatchOutput{}
		for _, e := range in.PublishBatchRequestEntries {
			m := message{
				body: aws.ToString(e.Message), attrs: toSQS(e.MessageAttributes), group: aws.ToString(e.MessageGroupId), dedup: aws.ToString(e.MessageDeduplicationId),
			}
			if code := s.entryFault("PublishBatch", m.group, m.text()); code != "" {
				out.Failed = append(out.Failed, snstypes.BatchResultErrorEntry{Id: e.Id, Code: &code, SenderFault: code != "InternalError"})
				continue
			}
			s.fanOut(t, &m)
			out.Successful = append(out.Successful, snstypes.PublishBatchResultEntry{Id: e.Id, MessageId: aws.String(s.next())})
		}
		return out, nil
	})
}

func (s SNS) fanOut(t *topic, m *message) {
	for _, sub := range t.subscriptions {
		for _, q := range s.queues {
			if q.arn != sub.endpoint || !strings.Contains(q.attrs["Policy"], t.arn) || !passes(sub.attrs["FilterPolicy"], m) {
				continue
			}
			c := *m
			if sub.attrs["RawMessageDelivery"] != "true" {
				c.body, c.attrs = notification(t, m, s.next()), nil
			}
			if refuse(q, &c) == "" { // SNS drops what the queue refuses
				s.put(q, &c)
			}
		}
	}
}

// notification wraps a message as SNS does for a subscription without raw delivery.
func notification(t *topic, m *message, id string) string {
	attrs := make(map[string]map[string]string, len(m.attrs))
	for name, a := range m.attrs {
		value := aws.ToString(a.StringValue)
		if a.BinaryValue != nil {
			value = base64.StdEncoding.EncodeToString(a.BinaryValue)
		}
		attrs[name] = map[string]string{"Type": aws.ToString(a.DataType), "Value": value}
	}
	body, err := json.Marshal(map[string]any{
		"Type": "Notification", "MessageId": id, "SequenceNumber": id, "TopicArn": t.arn, "Message": m.body,
		"Timestamp": time.Now().UTC().Format("2006-01-02T15:04:05.000Z"), "MessageAttributes": attrs,
	})
	if err != nil {
		panic(err) // strings can always be marshalled
	}
	return string(body)
}

// passes reports whether a subscription's filter accepts a message. If a String attribute has a
// quote, a backslash or a control character, SNS withholds the message from all subscriptions with
// a filter.
func passes(filter string, m *message) bool {
	var f map[string][]any
	if filter == "" || json.Unmarshal([]byte(filter), &f) != nil {
		return true
	}
	for _, a := range m.attrs { // the filter compares with JSON, and SNS does not escape the values
		if aws.ToString(a.DataType) == "String" && strings.ContainsFunc(aws.ToString(a.StringValue), func(r rune) bool { return r == '"' || r == '\\' || unicode.IsControl(r) }) {
			return false
		}
	}
	for name, conditions := range f {
		attr, has := m.attrs[name]
		if !slices.ContainsFunc(conditions, func(c any) bool {
			if exists, ok := c.(map[string]any); ok {
				return exists["exists"] == has
			}
			return has && c == aws.ToString(attr.StringValue)
		}) {
			return false
		}
	}
	return true
}

func toSQS(attrs map[string]snstypes.MessageAttributeValue) map[string]sqstypes.MessageAttributeValue {
	m := make(map[string]sqstypes.MessageAttributeValue, len(attrs))
	for name, a := range attrs {
		m[name] = sqstypes.MessageAttributeValue{DataType: a.DataType, StringValue: a.StringValue, BinaryValue: a.BinaryValue}
	}
	return m
}

// Subscribe subscribes a queue to a topic, or returns the existing subscription.
func (s SNS) Subscribe(ctx context.Context, in *sns.SubscribeInput, _ ...func(*sns.Options)) (*sns.SubscribeOutput, error) {
	return call(ctx, s.Broker, "Subscribe", func() (*sns.SubscribeOutput, error) {
		t, err := s.topic(in.TopicArn)
		if err != nil {
			return nil, err
		}
		for _, sub := range t.subscriptions {
			if sub.endpoint == aws.ToString(in.Endpoint) {
				return &sns.SubscribeOutput{SubscriptionArn: &sub.arn}, nil
			}
		}
		sub := &subscription{arn: t.arn + ":" + s.next(), endpoint: aws.ToString(in.Endpoint), attrs: maps.Clone(in.Attributes)}
		t.subscriptions = append(t.subscriptions, sub)
		return &sns.SubscribeOutput{SubscriptionArn: &sub.arn}, nil
	})
}

// ListSubscriptionsByTopic returns a topic's subscriptions.
func (s SNS) ListSubscriptionsByTopic(ctx context.Context, in *sns.ListSubscriptionsByTopicInput, _ ...func(*sns.Options)) (*sns.ListSubscriptionsByTopicOutput, error) {
	return call(ctx, s.Broker, "ListSubscriptionsByTopic", func() (*sns.ListSubscriptionsByTopicOutput, error) {
		t, err := s.topic(in.TopicArn)
		if err != nil {
			return nil, err
		}
		out := &sns.ListSubscriptionsByTopicOutput{}
		for _, sub := range t.subscriptions {
			out.Subscriptions = append(out.Subscriptions, snstypes.Subscription{SubscriptionArn: &sub.arn, Endpoint: &sub.endpoint, TopicArn: &t.arn})
		}
		return out, nil
	})
}

func (s SNS) subscription(arn *string) (*subscription, error) {
	for _, t := range s.topics {
		for _, sub := range t.subscriptions {
			if sub.arn == aws.ToString(arn) {
				return sub, nil
			}
		}
	}
	return nil, &snstypes.NotFoundException{Message: aws.String("no subscription " + aws.ToString(arn))}
}

// GetSubscriptionAttributes returns a subscription's attributes.
func (s SNS) GetSubscriptionAttributes(ctx context.Context, in *sns.GetSubscriptionAttributesInput, _ ...func(*sns.Options)) (*sns.GetSubscriptionAttributesOutput, error) {
	return call(ctx, s.Broker, "GetSubscriptionAttributes", func() (*sns.GetSubscriptionAttributesOutput, error) {
		sub, err := s.subscription(in.SubscriptionArn)
		if err != nil {
			return nil, err
		}
		return &sns.GetSubscriptionAttributesOutput{Attributes: maps.Clone(sub.attrs)}, nil
	})
}

// SetSubscriptionAttributes sets one attribute.
func (s SNS) SetSubscriptionAttributes(ctx context.Context, in *sns.SetSubscriptionAttributesInput, _ ...func(*sns.Options)) (*sns.SetSubscriptionAttributesOutput, error) {
	return call(ctx, s.Broker, "SetSubscriptionAttributes", func() (*sns.SetSubscriptionAttributesOutput, error) {
		sub, err := s.subscription(in.SubscriptionArn)
		if err != nil {
			return nil, err
		}
		sub.attrs[aws.ToString(in.AttributeName)] = aws.ToString(in.AttributeValue)
		return &sns.SetSubscriptionAttributesOutput{}, nil
	})
}
