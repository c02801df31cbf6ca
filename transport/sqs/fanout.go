package sqs

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awsarn "github.com/aws/aws-sdk-go-v2/aws/arn"
	awssns "github.com/aws/aws-sdk-go-v2/service/sns"
	snstypes "github.com/aws/aws-sdk-go-v2/service/sns/types"

	"github.com/seambus/seambus/internal/flow/clock"
	"github.com/seambus/seambus/transport/internal/sqsapi"
)

// sendToTopic returns the call that publishes to an SNS topic.
func sendToTopic(client TopicClient, arn string) callFunc {
	entry := func(id *string, it *batchItem) (snstypes.PublishBatchRequestEntry, error) {
		p, _ := it.value.(*packed)
		return snstypes.PublishBatchRequestEntry{
			Id: id, Message: &p.body, MessageGroupId: &p.group, MessageDeduplicationId: p.sourceDedup(), MessageAttributes: snsAttributes(p.attrs),
		}, nil
	}
	return batchCall(entry, func(ctx context.Context, entries []snstypes.PublishBatchRequestEntry, answer batchAnswer) error {
		out, err := client.PublishBatch(ctx, &awssns.PublishBatchInput{TopicArn: &arn, PublishBatchRequestEntries: entries}, inRegionOf(arn))
		if err != nil {
			return err
		}
		for _, e := range out.Successful {
			answer.accepted(e.Id)
		}
		for _, e := range out.Failed {
			answer.refused(e.Id, e.Code, e.Message)
		}
		return nil
	})
}

func snsAttributes(attrs attributes) map[string]snstypes.MessageAttributeValue {
	m := make(map[string]snstypes.MessageAttributeValue, len(attrs))
	for name, a := range attrs {
		kind := withoutLabel(aws.ToString(a.DataType))
		m[name] = snstypes.MessageAttributeValue{DataType: &kind, StringValue: a.StringValue, BinaryValue: a.BinaryValue}
	}
	return m
}

// withoutLabel removes the custom label of an SQS data type, because SNS allows none: Number.float
// becomes Number.
func withoutLabel(dataType string) string {
	kind, _, _ := strings.Cut(dataType, ".")
	if dataType == "String.Array" {
		return dataType
	}
	return kind
}

// feed returns the group's queue, and makes sure that it receives the messages of the SNS topic. The
// caller must have the lock of resolve.
func (t *Transport) feed(ctx context.Context, tg topicGroup) (*queue, error) {
	q, err := t.allowDelivery(ctx, tg) // first, because producers begin to publish when they see a subscription
	if err != nil {
		return nil, err
	}
	defer t.checks.Delete(tg.topic)
	return q, t.topics.attach(ctx, q, t.topics.knownARN(tg.topic), t.cfg.queues[tg].AllowFilter)
}

// allowDelivery returns the group's queue, and makes sure that SNS may deliver to it. The caller must
// have the lock of resolve.
func (t *Transport) allowDelivery(ctx context.Context, tg topicGroup) (*queue, error) {
	q, err := t.queue(ctx, tg)
	if err != nil {
		return nil, err
	}
	arn, err := t.topics.topicARN(ctx, tg.topic)
	if err == nil {
		err = t.letIn(ctx, q, arn)
	}
	if err != nil || t.cfg.dry { // Examine reports the obstacles itself
		return q, err
	}
	wrong, _ := t.topics.obstacles(ctx, q, arn, q.attrs["Policy"])
	return q, errors.Join(wrong...)
}

// changesPolicy reports whether the transport may add to the policy of a queue.
func (s *Settings) changesPolicy(q *queue) bool { return q.ours && (s.Alter || s.Create) }

// policyTries is how often letIn tries to add its statement while others change the policy. The last
// try reads the policy 63 seconds after the first change.
const policyTries = 7

// letIn adds a statement for the topic to the queue's policy and keeps all others. SQS has no
// conditional write, and another process may change the policy at the same time. So letIn reads the
// policy again after the change.
func (t *Transport) letIn(ctx context.Context, q *queue, arn string) error {
	for try := 0; ; try++ {
		merged, err := mergePolicy(q.attrs["Policy"], q.arn, arn)
		switch {
		case err != nil:
			return fmt.Errorf("policy of queue %q: %w", q.name, err)
		case merged == "":
			return nil
		case !t.cfg.changesPolicy(q), t.cfg.dry:
			return nil
		case try == policyTries:
			return fmt.Errorf("policy of queue %q: another program is changing it concurrently and removes the statement for %q", q.name, arn)
		}
		if try > 0 && !clock.Sleep(ctx, time.Second<<(try-1)) { // SQS may return the old policy for up to a minute
			return fmt.Errorf("policy of queue %q: %w", q.name, ctx.Err())
		}
		if try%2 == 0 { // only read every other time, because writing an old policy would undo changes by others
			if err := t.alter(ctx, q, map[string]string{"Policy": merged}); err != nil {
				return err
			}
		}
		if err := t.readAttributes(ctx, q); err != nil {
			return err
		}
	}
}

// mergePolicy returns the policy with a statement for the topic. It returns "" if the policy
// already has one.
func mergePolicy(current, queueARN, topicARN string) (string, error) {
	p := policy{Version: "2012-10-17"}
	if current != "" {
		if err := json.Unmarshal([]byte(current), &p); err != nil {
			return "", fmt.Errorf("is not understood, and must not be overwritten: %w", err)
		}
	}
	if allows, _ := p.judge(queueARN, topicARN); allows == yes {
		return "", nil
	}
	sid := "seambus" + hash(topicARN)[:16]
	for _, raw := range p.Statement {
		var s struct {
			Sid string `json:"Sid"` //nolint:tagliatelle // the name in the AWS API
		}
		if json.Unmarshal(raw, &s) == nil && s.Sid == sid {
			return "", nil
		}
	}
	statement, err := json.Marshal(map[string]any{
		"Sid": sid, "Effect": "Allow", "Principal": map[string]string{"Service": "sns.amazonaws.com"},
		"Action": "sqs:SendMessage", "Resource": queueARN,
		"Condition": map[string]any{"ArnEquals": map[string]string{"aws:SourceArn": topicARN}},
	})
	if err != nil {
		return "", err
	}
	p.Statement = append(p.Statement, statement)
	merged, err := json.Marshal(p)
	return string(merged), err
}

// attach subscribes the queue to the topic. If several processes do this at the same time, SNS
// creates only one subscription.
func (t *snsTopics) attach(ctx context.Context, q *queue, arn string, allowFilter bool) error {
	switch found, err := t.findSubscription(ctx, q, arn); {
	case err != nil:
		return err
	case found.confirmed():
		return t.checkSubscription(ctx, q, found.arn, allowFilter)
	case found.arn == pendingConfirmation:
		return fmt.Errorf("the subscription of queue %q to %q is not confirmed, so SNS drops its events: confirm it, or subscribe from the queue's account", q.name, arn)
	case !t.cfg.Create:
		return missing("subscription of queue %q to %q, with RawMessageDelivery,", q.name, arn)
	}
	_, err := t.cfg.TopicClient.Subscribe(ctx, &awssns.SubscribeInput{
		TopicArn: &arn, Protocol: aws.String("sqs"), Endpoint: &q.arn, Attributes: map[string]string{rawDelivery: "true"}, ReturnSubscriptionArn: true,
	}, inRegionOf(arn))
	if err != nil {
		return fmt.Errorf("subscribe queue %q to %q: %w", q.name, arn, sqsapi.OfCall(err))
	}
	t.cfg.reportChangef("subscribed queue %s to %s; it receives only events that are published from now on", q.name, arn)
	return nil
}

// subscription is an entry in the list of an SNS topic.
type subscription struct{ arn, endpoint string }

// pendingConfirmation is what SNS lists in place of the ARN of a subscription that is not confirmed.
const pendingConfirmation = "PendingConfirmation"

// confirmed reports whether SNS delivers to s. The list also has subscriptions that are pending or
// deleted, with a word in place of their ARN.
func (s subscription) confirmed() bool { return awsarn.IsARN(s.arn) }

// subscriptions lists the subscriptions of an SNS topic. It ends after an error.
func (t *snsTopics) subscriptions(ctx context.Context, arn string) iter.Seq2[subscription, error] {
	return func(yield func(subscription, error) bool) {
		in := &awssns.ListSubscriptionsByTopicInput{TopicArn: &arn}
		for pages := awssns.NewListSubscriptionsByTopicPaginator(t.cfg.TopicClient, in); pages.HasMorePages(); {
			out, err := pages.NextPage(ctx, inRegionOf(arn))
			if err != nil {
				yield(subscription{}, fmt.Errorf("list the subscriptions of %q with sns:ListSubscriptionsByTopic: %w", arn, err))
				return
			}
			for _, s := range out.Subscriptions {
				if !yield(subscription{aws.ToString(s.SubscriptionArn), aws.ToString(s.Endpoint)}, nil) {
					return
				}
			}
		}
	}
}

// findSubscription returns the queue's confirmed subscription. Otherwise it returns another entry of the
// queue, or the zero value.
func (t *snsTopics) findSubscription(ctx context.Context, q *queue, arn string) (found subscription, err error) {
	for s, err := range t.subscriptions(ctx, arn) {
		switch {
		case err != nil:
			return subscription{}, sqsapi.OfCall(err)
		case s.endpoint != q.arn:
		case s.confirmed():
			return s, nil
		case found.arn != pendingConfirmation:
			found = s
		}
	}
	return found, nil
}

// Attributes of a subscription.
const (
	rawDelivery  = "RawMessageDelivery"
	filterPolicy = "FilterPolicy"
	filterScope  = "FilterPolicyScope"
)

func (t *snsTopics) subscriptionAttributes(ctx context.Context, arn string) (map[string]string, error) {
	out, err := t.cfg.TopicClient.GetSubscriptionAttributes(ctx, &awssns.GetSubscriptionAttributesInput{SubscriptionArn: &arn}, inRegionOf(arn))
	if err != nil {
		return nil, sqsapi.OfCall(err)
	}
	return out.Attributes, nil
}

// checkSubscription returns an error if SNS would drop or wrap messages, unless the key alter corrects that.
func (t *snsTopics) checkSubscription(ctx context.Context, q *queue, arn string, allowFilter bool) error {
	attrs, err := t.subscriptionAttributes(ctx, arn)
	if err != nil {
		return fmt.Errorf("read the subscription of queue %q: %w", q.name, err)
	}
	var errs []error
	wrong := func(format string, args ...any) {
		errs = append(errs, fmt.Errorf("the subscription of queue %q has %s", q.name, fmt.Sprintf(format, args...)))
	}
	alters := t.cfg.Alter && q.ours
	switch {
	case attrs[rawDelivery] == "true":
	case alters:
		errs = append(errs, t.alterSubscription(ctx, q, arn, rawDelivery, "true"))
	default:
		wrong("RawMessageDelivery %q, which wraps every message: set it to true, or enable the alter setting", attrs[rawDelivery])
	}
	switch {
	case allowFilter || len(filterOf(attrs)) == 0:
	case alters && filtersOnlyTypes(attrs):
		errs = append(errs, t.alterSubscription(ctx, q, arn, filterPolicy, "{}"))
	default:
		wrong("the filter %.200s, so SNS can drop events that the group handles: remove the filter and set ignore_unknown, "+
			"or set allow_filter for the queue; see docs/reference/sqs.md#filters", attrs[filterPolicy])
	}
	if hasEnded(attrs) {
		wrong("a ReplayPolicy with an EndingPoint, so SNS delivers no later events: set a ReplayPolicy without one")
	}
	return errors.Join(errs...)
}

func (t *snsTopics) alterSubscription(ctx context.Context, q *queue, arn, name, value string) error {
	if t.cfg.dry {
		return nil
	}
	in := &awssns.SetSubscriptionAttributesInput{SubscriptionArn: &arn, AttributeName: &name, AttributeValue: &value}
	if _, err := t.cfg.TopicClient.SetSubscriptionAttributes(ctx, in, inRegionOf(arn)); err != nil {
		return fmt.Errorf("alter the subscription of queue %q: %w", q.name, sqsapi.OfCall(err))
	}
	t.cfg.reportChangef("set %s of the subscription of queue %s to %s", name, q.name, value)
	return nil
}
