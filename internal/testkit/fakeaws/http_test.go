package fakeaws_test

import (
	"errors"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sns"
	snstypes "github.com/aws/aws-sdk-go-v2/service/sns/types"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	sqstypes "github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"github.com/seambus/seambus/internal/testkit/fakeaws"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func TestSDKPublishesAndReceivesOverHTTP(t *testing.T) {
	t.Parallel()
	b := fakeaws.New()
	server := httptest.NewServer(b)
	defer server.Close()
	cfg := aws.Config{Region: fakeaws.Region, BaseEndpoint: &server.URL, Credentials: aws.AnonymousCredentials{}}
	ctx, queues, topics := t.Context(), sqs.NewFromConfig(cfg), sns.NewFromConfig(cfg)

	_, err := queues.GetQueueUrl(ctx, &sqs.GetQueueUrlInput{QueueName: new("q.fifo")})
	if _, ok := errors.AsType[*sqstypes.QueueDoesNotExist](err); !ok {
		t.Errorf("a missing queue: %v", err)
	}
	_, err = topics.GetTopicAttributes(ctx, &sns.GetTopicAttributesInput{TopicArn: new("none")})
	if _, ok := errors.AsType[*snstypes.NotFoundException](err); !ok {
		t.Errorf("a missing topic: %v", err)
	}

	topic := must(topics.CreateTopic(ctx, &sns.CreateTopicInput{Name: new("t.fifo"), Attributes: map[string]string{"FifoTopic": "true"}})).TopicArn
	url := must(queues.CreateQueue(ctx, &sqs.CreateQueueInput{QueueName: new("q.fifo"), Attributes: map[string]string{"FifoQueue": "true", "Policy": *topic}})).QueueUrl
	arn := must(queues.GetQueueAttributes(ctx, &sqs.GetQueueAttributesInput{QueueUrl: url, AttributeNames: []sqstypes.QueueAttributeName{"QueueArn"}})).Attributes["QueueArn"]
	must(topics.Subscribe(ctx, &sns.SubscribeInput{TopicArn: topic, Protocol: new("sqs"), Endpoint: &arn, Attributes: map[string]string{"RawMessageDelivery": "true"}}))
	listed := must(topics.ListSubscriptionsByTopic(ctx, &sns.ListSubscriptionsByTopicInput{TopicArn: topic})).Subscriptions
	if attrs := must(topics.GetSubscriptionAttributes(ctx, &sns.GetSubscriptionAttributesInput{SubscriptionArn: listed[0].SubscriptionArn})).Attributes; attrs["RawMessageDelivery"] != "true" {
		t.Errorf("the subscription has %v", attrs)
	}
	published := must(topics.PublishBatch(ctx, &sns.PublishBatchInput{TopicArn: topic, PublishBatchRequestEntries: []snstypes.PublishBatchRequestEntry{{
		Id: new("0"), Message: new("<a & b>"), MessageGroupId: new("g"), MessageDeduplicationId: new("d"),
		MessageAttributes: map[string]snstypes.MessageAttributeValue{
			"bytes": {DataType: new("Binary"), BinaryValue: []byte{0xff}}, "text": {DataType: new("String"), StringValue: new("x")},
		},
	}}}))
	if len(published.Successful) != 1 {
		t.Fatalf("published %+v", published)
	}

	lost := false
	b.Inject(fakeaws.Faults{Call: func(string) error {
		if lost = !lost; lost {
			return fakeaws.LostAnswer()
		}
		return nil
	}})
	got := must(queues.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{QueueUrl: url, MessageAttributeNames: []string{"All"}, ReceiveRequestAttemptId: new("a")},
		func(o *sqs.Options) { o.Retryer = atOnce{o.Retryer} })).Messages
	b.Inject(fakeaws.Faults{})
	if len(got) != 1 || *got[0].Body != "<a & b>" || string(got[0].MessageAttributes["bytes"].BinaryValue) != "\xff" || *got[0].MessageAttributes["text"].StringValue != "x" {
		t.Fatalf("after a lost answer, received %+v", got)
	}
	deleted := must(queues.DeleteMessageBatch(ctx, &sqs.DeleteMessageBatchInput{QueueUrl: url, Entries: []sqstypes.DeleteMessageBatchRequestEntry{
		{Id: new("0"), ReceiptHandle: got[0].ReceiptHandle}, {Id: new("1"), ReceiptHandle: new("stale")},
	}}))
	if len(deleted.Successful) != 1 || len(deleted.Failed) != 1 || len(b.Left("q.fifo")) > 0 {
		t.Errorf("deleted %+v, left %v", deleted, b.Left("q.fifo"))
	}
}

// atOnce repeats a call without a pause.
type atOnce struct{ aws.Retryer }

func (atOnce) RetryDelay(int, error) (time.Duration, error) { return 0, nil }
