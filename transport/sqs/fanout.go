package sqs

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awssns "github.com/aws/aws-sdk-go-v2/service/sns"
	snstypes "github.com/aws/aws-sdk-go-v2/service/sns/types"

	"github.com/seambus/seambus/internal/events/header"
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

// feed makes sure that the queue receives the topic's messages. The queue's policy must allow the
// topic, and the queue must be subscribed.
func (t *Transport) feed(ctx context.Context, tg topicGroup, q *queue) error {
	arn, err := t.topicARN(ctx, tg.topic)
	if err != nil {
		return err
	}
	if err := t.letIn(ctx, q, arn); err != nil {
		return err
	}
	if !t.cfg.dry { // Examine reports these itself
		// This comes before attach, because producers begin to publish when they see a subscription.
		if wrong, _ := t.obstacles(ctx, q, arn, q.attrs["Policy"]); wrong != nil {
			return errors.Join(wrong...)
		}
	}
	return t.attach(ctx, q, arn, t.cfg.queues[tg].Types)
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
			return fmt.Errorf("policy of queue %q: another program changes it at the same time and removes the statement for %q", q.name, arn)
		}
		if try > 0 && !pause(ctx, time.Second<<(try-1)) { // SQS may return the old policy for up to a minute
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

// pause waits for the time d. It returns false if ctx ends first.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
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
func (t *Transport) attach(ctx context.Context, q *queue, arn string, types []string) error {
	found, err := t.findSubscription(ctx, q, arn)
	if err != nil {
		return err
	}
	if found == pendingConfirmation {
		return fmt.Errorf("the subscription of queue %q to %q is not confirmed, so SNS drops its events: confirm it, or subscribe from the queue's account", q.name, arn)
	}
	if found != "" {
		return t.checkSubscription(ctx, q, found, types)
	}
	if !t.cfg.Create {
		return missing("subscription of queue %q to %q, with RawMessageDelivery,", q.name, arn)
	}
	want := map[string]string{rawDelivery: "true"}
	if want[filterPolicy], err = mergeFilter("", types); err != nil || want[filterPolicy] == "" {
		delete(want, filterPolicy)
	}
	_, err = t.cfg.TopicClient.Subscribe(ctx, &awssns.SubscribeInput{
		TopicArn: &arn, Protocol: aws.String("sqs"), Endpoint: &q.arn, Attributes: want, ReturnSubscriptionArn: true,
	}, inRegionOf(arn))
	if err != nil {
		return fmt.Errorf("subscribe queue %q to %q: %w", q.name, arn, sqsapi.OfCall(err))
	}
	t.cfg.reportChangef("subscribed queue %s to %s; it gets only events that are published from now on", q.name, arn)
	return nil
}

// pendingConfirmation is what SNS lists in place of the ARN of a subscription that is not confirmed.
const pendingConfirmation = "PendingConfirmation"

// Attributes of a subscription.
const (
	rawDelivery  = "RawMessageDelivery"
	filterPolicy = "FilterPolicy"
	filterScope  = "FilterPolicyScope"
)

// mergeFilter returns a filter that accepts the event types that the group handles, or all types if
// types is empty. It keeps all other conditions and types, because processes of another release may
// handle more. It also accepts messages without a type: a bridge may have moved them for a foreign
// producer, and only the group's decoder can read their type. If nothing has to change, mergeFilter
// returns current.
func mergeFilter(current string, types []string) (string, error) {
	conditions := make(map[string]json.RawMessage)
	if current != "" {
		if err := json.Unmarshal([]byte(current), &conditions); err != nil {
			return "", fmt.Errorf("is not understood, and must not be overwritten: %w", err)
		}
	}
	was, err := json.Marshal(conditions)
	if err != nil {
		return "", err
	}
	if len(types) == 0 {
		delete(conditions, header.Type)
	} else if conditions[header.Type], err = addTypes(conditions[header.Type], types); err != nil {
		return "", err
	}
	merged, err := json.Marshal(conditions)
	if err != nil || string(merged) == string(was) {
		return current, err
	}
	return string(merged), nil
}

// addTypes returns a condition that accepts everything that before accepts, the given types, and
// messages without a type.
func addTypes(before json.RawMessage, types []string) (json.RawMessage, error) {
	var pass []any
	if before != nil {
		if err := json.Unmarshal(before, &pass); err != nil {
			return nil, fmt.Errorf("is not understood, and must not be overwritten: %w", err)
		}
	}
	names := slices.Clone(types)
	others := []any{map[string]any{"exists": false}}
	for _, p := range pass {
		name, isName := p.(string)
		m, _ := p.(map[string]any)
		if isName {
			names = append(names, name)
		} else if m["exists"] != false {
			others = append(others, p)
		}
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		others = append(others, name)
	}
	return json.Marshal(others)
}

func (t *Transport) findSubscription(ctx context.Context, q *queue, arn string) (string, error) {
	in := &awssns.ListSubscriptionsByTopicInput{TopicArn: &arn}
	for pages := awssns.NewListSubscriptionsByTopicPaginator(t.cfg.TopicClient, in); pages.HasMorePages(); {
		out, err := pages.NextPage(ctx, inRegionOf(arn))
		if err != nil {
			return "", fmt.Errorf("list the subscriptions of %q: %w", arn, sqsapi.OfCall(err))
		}
		for _, s := range out.Subscriptions {
			if aws.ToString(s.Endpoint) == q.arn {
				return aws.ToString(s.SubscriptionArn), nil
			}
		}
	}
	return "", nil
}

// checkSubscription corrects or reports a subscription with wrong attributes. Without raw delivery,
// SNS would wrap every message.
func (t *Transport) checkSubscription(ctx context.Context, q *queue, subscription string, types []string) error {
	out, err := t.cfg.TopicClient.GetSubscriptionAttributes(ctx, &awssns.GetSubscriptionAttributesInput{SubscriptionArn: &subscription}, inRegionOf(subscription))
	if err != nil {
		return fmt.Errorf("read the subscription of queue %q: %w", q.name, sqsapi.OfCall(err))
	}
	want := map[string]string{rawDelivery: "true"}
	if want[filterPolicy], err = mergeFilter(out.Attributes[filterPolicy], types); err != nil {
		return fmt.Errorf("filter of the subscription of queue %q: %w", q.name, err)
	}
	if len(types) > 0 && out.Attributes[filterScope] == "MessageBody" {
		want[filterScope] = "MessageAttributes"
	}
	attrs := out.Attributes // as they are after the start
	if t.cfg.Alter && q.ours {
		attrs = make(map[string]string)
		maps.Copy(attrs, out.Attributes)
		maps.Copy(attrs, want)
	}
	for _, harm := range subscriptionHarms(attrs) {
		t.cfg.warn(fmt.Sprintf("the subscription of queue %q %s", q.name, harm))
		if !t.cfg.dry {
			t.cfg.log.WarnContext(ctx, "SNS subscription can drop events", "queue", q.name, "problem", "it "+harm)
		}
	}
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(want)) {
		is := out.Attributes[name]
		if is == want[name] {
			continue
		}
		switch {
		case t.cfg.Alter && q.ours && t.cfg.dry: // the transport would correct it
		case t.cfg.Alter && q.ours:
			_, err := t.cfg.TopicClient.SetSubscriptionAttributes(ctx, &awssns.SetSubscriptionAttributesInput{
				SubscriptionArn: &subscription, AttributeName: &name, AttributeValue: aws.String(want[name]),
			}, inRegionOf(subscription))
			if err != nil {
				errs = append(errs, fmt.Errorf("alter the subscription of queue %q: %w", q.name, sqsapi.OfCall(err)))
				continue
			}
			t.cfg.reportChangef("set %s of the subscription of queue %s", name, q.name)
			if name == filterPolicy {
				t.cfg.log.WarnContext(ctx, "subscription filter widened: SNS may drop the new event types for up to 15 minutes, publish them after that",
					"queue", q.name, "was", is, "filter", want[name])
			}
		case name == rawDelivery:
			errs = append(errs, fmt.Errorf("the subscription of queue %q has RawMessageDelivery %q, which wraps every message: set it to true, or set the key alter", q.name, is))
		case name == filterPolicy && strings.Contains(is, strconv.Quote(header.Type)):
			errs = append(errs, fmt.Errorf("the subscription of queue %q has the filter %s, which keeps events from the group: set it to %s, or set the key alter", q.name, is, want[name]))
		default:
			t.cfg.log.WarnContext(ctx, "subscription has a wrong attribute", "queue", q.name, "attribute", name, "is", is, "want", want[name])
		}
	}
	return errors.Join(errs...)
}

// subscriptionHarms says how SNS can drop events with these attributes of a subscription, apart from a
// filter on their type. The transport never removes another condition, because it may be wanted.
func subscriptionHarms(attrs map[string]string) (all []string) {
	conditions := objectKeys(attrs[filterPolicy])
	others := slices.DeleteFunc(slices.Clone(conditions), func(name string) bool { return name == header.Type })
	switch {
	case attrs[filterScope] == "MessageBody" && len(conditions) > 0:
		all = append(all, fmt.Sprintf("has a filter on the fields %.80q of the body, so SNS drops each event that lacks them or has other values, "+
			"and each one that is not JSON: remove the filter, and use types", conditions))
	case len(others) > 0:
		all = append(all, fmt.Sprintf("has a filter on the attributes %.80q, so SNS drops each event that lacks them or has other values; "+
			"Seambus sends only an event's headers as attributes, and at most ten: remove these conditions, and use types", others))
	}
	if slices.Contains(objectKeys(attrs["ReplayPolicy"]), "EndingPoint") {
		all = append(all, "has a ReplayPolicy with an EndingPoint, so SNS delivers no later events: set a ReplayPolicy without one")
	}
	return all
}

// objectKeys returns the sorted keys of a JSON object, and nothing for other text.
func objectKeys(text string) []string {
	var object map[string]json.RawMessage
	_ = json.Unmarshal([]byte(text), &object) // SNS accepts only objects
	return slices.Sorted(maps.Keys(object))
}
