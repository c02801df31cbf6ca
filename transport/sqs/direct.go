package sqs

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/flow/subscribing"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/sqsapi"
)

// Without SNS a producer sends a topic directly to one queue, and a group with another queue receives
// nothing. A consumer cannot see where the producer sends, so a new group must declare its queue.

// directQueue returns the queue of a group whose topic does not go through SNS. The caller must have the
// lock of resolve.
func (t *Transport) directQueue(ctx context.Context, tg topicGroup) (*queue, error) {
	group, err := t.cfg.groupOf(tg.topic)
	if err == nil && group != tg.group {
		return nil, fmt.Errorf("messages of topic %q go directly to the queue of group %q, so group %q would receive none: use WithFanout, or fanout in the configuration", tg.topic, group, tg.group)
	}
	if declared := err == nil && !t.cfg.inferred[tg]; declared || tg.group == deadGroup && t.cfg.isDead(tg.topic) {
		return t.queue(ctx, tg)
	}
	remedy := fmt.Sprintf("if the producers send to this group, add their line to the transport's settings: queues: {%s/%s: {}} (WithQueue); "+
		"if the topic has several groups, set fanout: sns (WithFanout) in all its services, the producers first; see docs/reference/sqs.md", tg.topic, tg.group)
	const reason = "without SNS a topic goes to only one queue, so the group must name its queue"
	if subscribing.From(ctx).FirstStart {
		return nil, fmt.Errorf("group %q of topic %q is new, and %s: %s", tg.group, tg.topic, reason, remedy)
	}
	switch _, err := t.look(ctx, tg); { // without an inbox, only a missing queue shows that a group is new
	case sqsapi.NotFound(err):
		name, _ := t.cfg.queueName(tg.topic, tg.group) // look has checked it
		return nil, fmt.Errorf("queue %q does not exist, and %s: %s", name, reason, remedy)
	case err != nil:
		return nil, err
	}
	t.cfg.warn(fmt.Sprintf("it is unknown whether topic %q is sent to the queue of group %q, so the group's first start with an inbox fails: %s", tg.topic, tg.group, remedy))
	return t.queue(ctx, tg)
}

var _ broker.DirectSender = (*Transport)(nil)

// behindSNS is followed by the ARNs of an SNS topic and of its subscribed queues. No prefix contains a colon.
const behindSNS = "sns: "

// DirectQueue identifies the queue to which the transport has sent a topic without SNS, or its SNS topic
// and the queues behind it. It returns "" if no queue needs the topic. The relay stores the result for
// [Transport.AwaitQueue]; programs need neither method.
func (t *Transport) DirectQueue(topic string) string {
	if t.cfg.needsSubscription(topic) {
		return behindSNS + t.topics.knownARN(topic) + " " + strings.Join(t.lastCheck(topic).queues, " ")
	}
	if arn := t.directARN(topic); arn != "" && !t.cfg.fansOut(topic) {
		return t.cfg.Prefix + " " + arn
	}
	return ""
}

// directARN returns the ARN of the queue of a topic without SNS, or "" if it has not been looked up.
func (t *Transport) directARN(topic string) string {
	group, _ := t.cfg.groupOf(topic) // without a group there is no queue
	t.mu.Lock()
	defer t.mu.Unlock()
	if q := t.queues[topicGroup{topic, group}]; q != nil {
		return q.arn
	}
	return ""
}

// AwaitQueue makes Publish refuse a topic that goes through SNS until a queue from [Transport.DirectQueue]
// is subscribed or deleted. If the result names an SNS topic, Publish refuses to send directly to one of
// its queues while it has others. It ignores the queues of another prefix, which a copy of another
// environment's database may contain.
func (t *Transport) AwaitQueue(topic, queue string) {
	if arn, ok := strings.CutPrefix(queue, t.cfg.Prefix+" "); ok && t.cfg.checksSubscriptions(topic) {
		t.awaited.Store(topic, arn)
	} else if arns, ok := strings.CutPrefix(queue, behindSNS); ok && !t.cfg.fansOut(topic) {
		arn, queues, _ := strings.Cut(arns, " ")
		t.checks.Store(topic, checkResult{queues: strings.Fields(queues)})
		t.awaited.Store(topic, arn)
	}
}

// requireSoleQueue returns an error if a topic is sent directly to one of several queues of the SNS topic
// that it used to go through. The caller must have the lock of resolve.
func (t *Transport) requireSoleQueue(ctx context.Context, topic string) error {
	asking, cancel := context.WithTimeout(ctx, t.cfg.timeout)
	defer cancel()
	awaited, _ := t.awaited.Load(topic)
	arn, _ := awaited.(string)
	own, next := t.directARN(topic), checkResult{queues: t.lastCheck(topic).queues}
	// The rollback may have revoked the SNS permissions, or may be the response to an SNS outage. The
	// last known queues then decide, so that a topic with only one group does not wait.
	if t.cfg.TopicClient != nil {
		switch queues, err := t.topics.endpoints(asking, arn); {
		case err == nil, sqsapi.NotFound(err):
			if slices.Contains(next.queues, own) { // the rollback may have unsubscribed it
				queues = append(queues, own)
			}
			next.queues = queues
		case ctx.Err() != nil:
			return ctx.Err()
		default:
			t.cfg.log.WarnContext(ctx, "subscriptions of the SNS topic could not be checked", "topic", topic, "error", err)
		}
	}
	if slices.Contains(next.queues, own) { // otherwise the SNS topic belongs to another environment
		if i := slices.IndexFunc(next.queues, func(q string) bool { return q != own && !t.isDeleted(ctx, q) }); i >= 0 {
			next.err = bypassedError(topic, own, next.queues[i])
		}
	}
	next.at = time.Now()
	t.checks.Store(topic, next)
	if next.err == nil {
		t.awaited.Delete(topic)
	}
	return next.err
}

func bypassedError(topic, ownARN, otherARN string) error {
	return fmt.Errorf("%w: the outbox has published this topic through SNS, so the subscribed queue %s would miss the events that are sent "+
		"directly to %s: set fanout: sns again; if only one group still needs the topic, delete the other queues, or deploy with "+
		"`topics: {%s: {transport: sqs, force: true}}` until an event has been published", transport.ErrTopicUnavailable, nameInARN(otherARN), nameInARN(ownARN), topic)
}

func (c *config) notSwitchedError(topic, queueARN string) error {
	return fmt.Errorf("%w: the outbox has sent this topic directly to queue %s, which is not subscribed to %s, so its group would miss "+
		"events: deploy that group with fanout: sns, or run `seambus create` with its configuration; if the group is "+
		"retired, delete its queue, or deploy once with the topic under the unread setting", transport.ErrTopicUnavailable, nameInARN(queueARN), c.destination(topic))
}
