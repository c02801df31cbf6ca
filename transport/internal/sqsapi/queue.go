package sqsapi

import (
	"context"
	"fmt"
	"strconv"

	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
)

// Client is the part of the SDK's client that [Attributes] calls.
type Client interface {
	GetQueueAttributes(context.Context, *awssqs.GetQueueAttributesInput, ...func(*awssqs.Options)) (*awssqs.GetQueueAttributesOutput, error)
}

// Attributes returns all attributes of a queue.
func Attributes(ctx context.Context, client Client, url string) (map[string]string, error) {
	out, err := client.GetQueueAttributes(ctx, &awssqs.GetQueueAttributesInput{
		QueueUrl: &url, AttributeNames: []types.QueueAttributeName{types.QueueAttributeNameAll},
	})
	if err != nil {
		return nil, err
	}
	return out.Attributes, nil
}

// ARN returns the ARN in the attributes of a queue.
func ARN(attrs map[string]string) string { return attrs[string(types.QueueAttributeNameQueueArn)] }

// Lag returns the sum of the visible, in-flight and delayed messages in the attributes of a queue.
func Lag(attrs map[string]string) (sum int64, err error) {
	for _, part := range []types.QueueAttributeName{
		types.QueueAttributeNameApproximateNumberOfMessages,
		types.QueueAttributeNameApproximateNumberOfMessagesNotVisible,
		types.QueueAttributeNameApproximateNumberOfMessagesDelayed,
	} {
		n, err := strconv.ParseInt(attrs[string(part)], 10, 64)
		if err != nil {
			return 0, fmt.Errorf("%s: %w", part, err)
		}
		sum += n
	}
	return sum, nil
}
