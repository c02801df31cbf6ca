package watermillsqs

import (
	"context"
	"errors"
	"fmt"

	"github.com/ThreeDotsLabs/watermill"
	wmsqs "github.com/ThreeDotsLabs/watermill-aws/sqs"

	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/brokers"
	"github.com/seambus/seambus/transport/internal/sqsapi"
	"github.com/seambus/seambus/transport/internal/wmdriver"
)

// find returns the URL of a queue.
func (q *queues) find(ctx context.Context, name string) (*string, error) {
	found, err := q.urls.ResolveQueueUrl(ctx, wmsqs.ResolveQueueUrlParams{Topic: name, SqsClient: q.settings.Client, Logger: watermill.NopLogger{}})
	if err == nil && found.QueueURL == nil {
		err = fmt.Errorf("queue %q %w", name, wmdriver.ErrMissing)
	}
	return (*string)(found.QueueURL), err
}

func (q *queues) attributes(ctx context.Context, name string) (map[string]string, error) {
	url, err := q.find(ctx, name)
	if err != nil {
		return nil, err
	}
	return sqsapi.Attributes(ctx, q.settings.Client, *url)
}

func (q *queues) FindTopic(ctx context.Context, name string) error {
	_, err := q.find(ctx, name)
	return err
}

func (q *queues) CreateTopic(ctx context.Context, name string) error {
	sub, err := q.newSubscriber(watermill.NopLogger{})
	if err != nil {
		return err
	}
	return errors.Join(sub.inner.SubscribeInitializeWithContext(ctx, name), sub.inner.Close())
}

func (q *queues) TopicWarnings(ctx context.Context, name string) []string {
	attrs, err := q.attributes(ctx, name)
	if err != nil {
		return []string{fmt.Sprintf("retention and redrive policy of queue %q are unknown (%v): allow sqs:GetQueueAttributes", name, err)}
	}
	all := brokers.SQSWarnings(name, attrs)
	if harm := brokers.SQSRedriveHarm(name, attrs); harm != "" {
		all = append(all, harm)
	}
	return all
}

// Identify returns the ARN of the topic's queue, which all groups share; see [transport.Identifier].
func (q *queues) Identify(ctx context.Context, topic, _ string) (transport.Identity, error) {
	attrs, err := q.attributes(ctx, q.settings.queue(topic))
	if err != nil {
		return transport.Identity{}, fmt.Errorf("%s: identify topic %q: %w", scheme, topic, err)
	}
	return transport.Identity{Topic: sqsapi.ARN(attrs), Group: sqsapi.ARN(attrs), Address: q.settings.Endpoint}, nil
}

// Inspect knows only the lag.
func (q *queues) Inspect(ctx context.Context, topic, group string) (transport.GroupState, error) {
	return wmdriver.State(q.Lag(ctx, topic, group))
}

// Lag returns the number of messages in the queue. SQS updates it with a delay of up to a minute.
func (q *queues) Lag(ctx context.Context, topic, _ string) (lag int64, err error) {
	attrs, err := q.attributes(ctx, q.settings.queue(topic))
	if err == nil {
		lag, err = sqsapi.Lag(attrs)
	}
	if sqsapi.Denied(err) {
		err = fmt.Errorf("%w: %w", errors.ErrUnsupported, err)
	}
	if err != nil {
		return 0, fmt.Errorf("%s: lag on topic %q: %w", scheme, topic, err)
	}
	return lag, nil
}
