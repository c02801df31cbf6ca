package sqs

import (
	"context"
	"fmt"
	"strings"
)

// obstacles returns what keeps SNS from delivering to a queue with this policy, and what cannot be
// judged. SNS tells the publisher none of this. arn is empty if the topic does not exist yet.
func (t *snsTopics) obstacles(ctx context.Context, q *queue, arn, policyText string) (wrong []error, unknown []string) {
	const keyRights = "allows sns.amazonaws.com kms:GenerateDataKey and kms:Decrypt"
	switch key := q.attrs["KmsMasterKeyId"]; {
	case strings.HasSuffix(key, "alias/aws/sqs"):
		wrong = append(wrong, fmt.Errorf("queue %q is encrypted with the key %q, which SNS may not use: use SqsManagedSseEnabled, or a key that %s", q.name, key, keyRights))
	case key != "":
		unknown = append(unknown, fmt.Sprintf("it is unknown whether SNS may use the key %q of queue %q: make sure that the key's policy %s", key, q.name, keyRights))
	}
	if arn == "" {
		return wrong, unknown
	}

	switch allows, denies := judgePolicy(policyText, q.arn, arn); {
	case denies == yes:
		wrong = append(wrong, fmt.Errorf("the policy of queue %q denies messages of SNS topic %q: change its Deny statement", q.name, arn))
	case allows == no:
		wrong = append(wrong, fmt.Errorf("the policy of queue %q does not let SNS deliver: allow sqs:SendMessage for the service sns.amazonaws.com if aws:SourceArn is %q", q.name, arn))
	case allows == maybe || denies == maybe:
		unknown = append(unknown, fmt.Sprintf("it is unknown whether the policy of queue %q lets SNS topic %q deliver, because Seambus cannot evaluate "+
			"one of its statements: publish an event and check that it arrives", q.name, arn))
	}

	// checkQueue has made sure that the queue accepts this program's messages. Those of other
	// publishers may be as large as the topic allows.
	if accepts := max(q.messageBytes(), t.cfg.messageBytes); accepts < defaultMessageBytes {
		if limit, err := t.topicBytes(ctx, arn); err != nil {
			unknown = append(unknown, unknownLimit(arn, err))
		} else if limit > accepts && limit > fanoutMessageBytes {
			wrong = append(wrong, fmt.Errorf("queue %q accepts messages of up to %d bytes, but SNS topic %q accepts %d: raise the queue's MaximumMessageSize", q.name, accepts, arn, limit))
		}
	}
	return wrong, unknown
}
