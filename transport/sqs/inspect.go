package sqs

import (
	"cmp"
	"context"
	"fmt"

	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/sqsapi"
)

var (
	_ transport.Finder    = (*Transport)(nil)
	_ transport.Inspector = (*Transport)(nil)
)

// Inspect returns the result of [Transport.Lag]; see [transport.Inspector]. SQS does not track
// members, and the age is unknown because receiving a message would count as a delivery.
func (t *Transport) Inspect(ctx context.Context, topic, group string) (transport.GroupState, error) {
	lag, err := t.Lag(ctx, topic, group)
	state := transport.GroupState{Lag: lag, Members: -1}
	if lag > 0 {
		state.Oldest = -1
	}
	return state, err
}

// FindMissing reports the group's queue, SNS topic or subscription if it does not exist. A
// subscription that does not deliver all messages counts as missing. See [transport.Finder].
func (t *Transport) FindMissing(ctx context.Context, topic, group string) (string, error) {
	what, err := t.findMissing(ctx, topicGroup{topic, group})
	if err != nil {
		return "", fmt.Errorf("sqs: find group %q of topic %q: %w", group, topic, ended(ctx, err))
	}
	return what, nil
}

func (t *Transport) findMissing(ctx context.Context, tg topicGroup) (string, error) {
	q, err := t.look(ctx, tg)
	if sqsapi.NotFound(err) {
		return t.Locate(tg.topic, tg.group), nil
	}
	if err != nil || !t.cfg.fansOut(tg.topic) {
		return "", err
	}
	arn := t.topics.knownARN(tg.topic)
	if arn == "" {
		if arn, err = t.topics.findTopic(ctx, t.cfg.snsName(tg.topic)); err != nil {
			return "", err
		}
	}
	var found subscription
	if arn != "" {
		found, err = t.topics.findSubscription(ctx, q, arn)
	}
	switch {
	case arn == "", sqsapi.NotFound(err):
		return "SNS topic " + cmp.Or(arn, t.cfg.snsName(tg.topic)), nil
	case err != nil:
		return "", err
	case !found.confirmed():
		return fmt.Sprintf("the subscription of queue %s to %s", q.name, arn), nil
	}
	switch attrs, err := t.topics.subscriptionAttributes(ctx, found.arn); {
	case sqsapi.Denied(err): // an operator may have fewer rights than the service
		return "", nil
	case err != nil:
		return "", err
	case hasEnded(attrs) || len(filterOf(attrs)) > 0 && !t.cfg.queues[tg].AllowFilter:
		return fmt.Sprintf("a subscription of queue %s to %s without a filter and without an EndingPoint", q.name, arn), nil
	}
	return "", nil
}
