package experiments

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"

	"github.com/ThreeDotsLabs/watermill"
	wmsqs "github.com/ThreeDotsLabs/watermill-aws/sqs"
	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/aws/aws-sdk-go-v2/aws"
	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"
	sqstypes "github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqs"
)

// sqsTopic returns a name that no other run uses.
func sqsTopic() string {
	return fmt.Sprintf("b%016x", rand.Uint64())
}

func sqsSeambus(ctx context.Context, cfg aws.Config) (*sqsPair, error) {
	topic := sqsTopic()
	t, err := sqs.New(awssqs.NewFromConfig(cfg), sqs.WithCreate(), sqs.WithSoleGroup("bench"))
	if err != nil {
		return nil, err
	}
	sub, err := t.Subscriber(transport.SubscriberConfig{Group: "bench"})
	if err != nil {
		return nil, errors.Join(err, t.Close())
	}
	msgs, err := sub.Subscribe(ctx, topic)
	if err != nil {
		return nil, errors.Join(err, t.Close())
	}
	publish := func(batch []*message.Message) error { return t.Publisher().Publish(topic, batch...) }
	return &sqsPair{publish, []<-chan *message.Message{msgs}, t.Close}, nil
}

func sqsWatermill(ctx context.Context, cfg aws.Config) (*sqsPair, error) {
	queue := sqsTopic() + ".fifo"
	created := wmsqs.QueueConfigAttributes{FifoQueue: true, CustomAttributes: map[string]string{"VisibilityTimeout": "30"}}
	pub, err := wmsqs.NewPublisher(wmsqs.PublisherConfig{
		AWSConfig: cfg, CreateQueueConfig: created,
		GenerateSendMessageInput: func(_ context.Context, url wmsqs.QueueURL, m *sqstypes.Message) (*awssqs.SendMessageInput, error) {
			return &awssqs.SendMessageInput{
				QueueUrl: aws.String(string(url)), MessageBody: m.Body, MessageAttributes: m.MessageAttributes,
				MessageGroupId:         m.MessageAttributes[event.MetaPartitionKey].StringValue,
				MessageDeduplicationId: m.MessageAttributes[wmsqs.UUIDAttribute].StringValue,
			}, nil
		},
	}, watermill.NopLogger{})
	if err != nil {
		return nil, err
	}
	sub, err := wmsqs.NewSubscriber(wmsqs.SubscriberConfig{
		AWSConfig: cfg, QueueConfigAttributes: created,
		GenerateReceiveMessageInput: func(_ context.Context, url wmsqs.QueueURL) (*awssqs.ReceiveMessageInput, error) {
			return &awssqs.ReceiveMessageInput{
				QueueUrl: aws.String(string(url)), MessageAttributeNames: []string{"All"}, WaitTimeSeconds: 20, MaxNumberOfMessages: 10,
			}, nil
		},
	}, watermill.NopLogger{})
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	pair := &sqsPair{
		publish: func(batch []*message.Message) error { return publishAtOnce(pub, queue, batch) },
		end:     func() error { cancel(); return errors.Join(sub.Close(), pub.Close()) },
	}
	for range sqsReceivers {
		msgs, err := sub.Subscribe(ctx, queue)
		if err != nil {
			return nil, errors.Join(err, pair.end())
		}
		pair.msgs = append(pair.msgs, msgs)
	}
	if _, _, err := pub.GetQueueUrl(ctx, queue, false); err != nil { // fills the publisher's cache before calls are counted
		return nil, errors.Join(err, pair.end())
	}
	return pair, nil
}

// sqsReceivers is the number of subscriptions of watermill-aws. Each handles one message at a time.
const sqsReceivers = 16

// publishAtOnce sends messages of different groups at the same time. watermill-aws would send them one
// after the other. It also cannot send more than ten attributes, or an empty one.
func publishAtOnce(pub message.Publisher, queue string, batch []*message.Message) error {
	errs := make([]error, len(batch))
	var calls sync.WaitGroup
	for i, m := range batch {
		slim := message.NewMessage(m.UUID, m.Payload)
		slim.Metadata[event.MetaPartitionKey] = m.Metadata[event.MetaPartitionKey]
		calls.Go(func() { errs[i] = pub.Publish(queue, slim) })
	}
	calls.Wait()
	return errors.Join(errs...)
}
