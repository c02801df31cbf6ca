package watermillsqs

import (
	"context"
	"fmt"

	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"github.com/seambus/seambus/transport"
)

// Identify returns the ARN of the topic's queue, which all groups share; see [transport.Identifier].
func (q *queues) Identify(ctx context.Context, topic, _ string) (transport.Identity, error) {
	url, err := q.find(ctx, q.settings.queue(topic))
	if err != nil {
		return transport.Identity{}, fmt.Errorf("%s: %w", scheme, err)
	}
	out, err := q.settings.Client.GetQueueAttributes(ctx, &awssqs.GetQueueAttributesInput{QueueUrl: url, AttributeNames: []types.QueueAttributeName{types.QueueAttributeNameQueueArn}})
	if err != nil {
		return transport.Identity{}, fmt.Errorf("%s: identify %s: %w", scheme, q.settings.describe(topic), err)
	}
	arn := out.Attributes[string(types.QueueAttributeNameQueueArn)]
	return transport.Identity{Topic: arn, Group: arn, Address: q.settings.Endpoint}, nil
}
