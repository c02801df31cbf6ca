package fakeaws

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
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

// PublishBatch puts each entry into every subscribed queue whose policy allows the topic and whose
// filter accepts the entry.
func (s SNS) PublishBatch(ctx context.Context, in *sns.PublishBatchInput, _ ...func(*sns.Options)) (*sns.PublishBatchOutput, error) {
	return call(ctx, s.Broker, "PublishBatch", func() (*sns.PublishBatchOutput, error) {
		entries, err := s.publish("PublishBatch", in.TopicArn, in.PublishBatchRequestEntries...)
		out := &sns.PublishBatchOutput{}
		for _, e := range entries {
			if e.code != "" {
				out.Failed = append(out.Failed, snstypes.BatchResultErrorEntry{Id: e.id, Code: &e.code, SenderFault: e.senderFault()})
			} else {
				out.Successful = append(out.Successful, snstypes.PublishBatchResultEntry{Id: e.id, MessageId: &e.ids.id, SequenceNumber: &e.ids.sequence})
			}
		}
		return out, err
	})
}

// Publish publishes one message.
func (s SNS) Publish(ctx context.Context, in *sns.PublishInput, _ ...func(*sns.Options)) (*sns.PublishOutput, error) {
	return call(ctx, s.Broker, "Publish", func() (*sns.PublishOutput, error) {
		e, err := only(s.publish("Publish", in.TopicArn, snstypes.PublishBatchRequestEntry{
			Id: new("0"), Message: in.Message, MessageAttributes: in.MessageAttributes,
			MessageGroupId: in.MessageGroupId, MessageDeduplicationId: in.MessageDeduplicationId,
		}))
		return &sns.PublishOutput{MessageId: &e.ids.id, SequenceNumber: &e.ids.sequence}, err
	})
}

func (s SNS) publish(op string, arn *string, in ...snstypes.PublishBatchRequestEntry) ([]entry, error) {
	t, err := s.topic(arn)
	if err != nil {
		return nil, err
	}
	entries, total := make([]entry, len(in)), 0
	for i, e := range in {
		m := &message{
			body: aws.ToString(e.Message), attrs: toSQS(e.MessageAttributes), group: aws.ToString(e.MessageGroupId), dedup: aws.ToString(e.MessageDeduplicationId),
		}
		if m.dedupByContent(t.attrs); m.invalid() != "" {
			return nil, Error("InvalidParameter", "entry %d is invalid", i)
		}
		entries[i], total = entry{id: e.Id, message: m}, total+m.size()
	}
	if limit, _ := strconv.Atoi(t.attrs["MaximumMessageSize"]); total > cmp.Or(limit, maxPublish) {
		return nil, Error("BatchRequestTooLong", "%d bytes in all", total)
	}
	if err := s.admitToTopic(t, entries); err != nil {
		return nil, err
	}
	return s.each(op, entries, func(_ int, e *entry) string {
		var isNew bool
		if e.ids, isNew = s.accept(t.dedup, e.message, t.highThroughput()); isNew {
			s.fanOut(t, e.message)
		}
		return ""
	}), nil
}

func (t *topic) highThroughput() bool { return t.attrs["FifoThroughputScope"] == "MessageGroup" }

// admitToTopic checks a batch, and applies the quotas. SNS counts messages, and not requests.
func (s SNS) admitToTopic(t *topic, entries []entry) error {
	if err := checkBatch(entries); err != nil {
		return err
	}
	if s.choose.seeded() && !t.highThroughput() && t.quota.exceeds("", len(entries), perTopic) {
		return Error("Throttled", "topic %s", t.arn)
	}
	return s.throttleGroups(entries, "Throttled", func(group string, n int) bool { return t.quota.exceeds(group, n, perSecond) })
}

func (s SNS) fanOut(t *topic, m *message) {
	for _, sub := range t.subscriptions {
		q, attrs := s.byARN(sub.endpoint), sub.attrs.now()
		if q == nil || !strings.Contains(q.attrs.now()["Policy"], t.arn) || !passes(attrs["FilterPolicy"], m) {
			continue
		}
		c := *m
		if attrs["RawMessageDelivery"] != "true" {
			c.body, c.attrs = notification(t, m, m.id), nil
		}
		if q.refuses(&c) == "" { // SNS drops what the queue refuses
			s.put(q, &c, s.choose.upTo(s.choose.late/600))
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
	if filter == "" || json.Unmarshal([]byte(filter), &f) != nil || len(f) == 0 { // {} removes a filter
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
