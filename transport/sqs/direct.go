package sqs

import (
	"context"
	"fmt"
	"slices"
	"strings"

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

// behindSNS begins a list of the queues that are subscribed to an SNS topic. No prefix contains a colon.
const behindSNS = "sns: "

// DirectQueue identifies the queue to which the transport has sent a topic without SNS, or the queues
// behind its SNS topic if there are several. Otherwise it returns "". The relay stores the result for
// [Transport.AwaitQueue]; programs need neither method.
func (t *Transport) DirectQueue(topic string) string {
	if t.cfg.fansOut(topic) {
		if queues := t.lastCheck(topic).queues; len(queues) > 1 {
			return behindSNS + strings.Join(queues, " ")
		}
		return "" // with one group, a rollback to direct sending loses nothing
	}
	if arn := t.directARN(topic); arn != "" {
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
// is subscribed or deleted. If the result lists several queues, Publish refuses to send directly to one
// of them. It ignores the queues of another prefix, which a copy of another environment's database may
// contain.
func (t *Transport) AwaitQueue(topic, queue string) {
	if arn, ok := strings.CutPrefix(queue, t.cfg.Prefix+" "); ok {
		t.awaited.Store(topic, arn)
	} else if arns, ok := strings.CutPrefix(queue, behindSNS); ok && !t.cfg.fansOut(topic) {
		t.fannedOut.Store(topic, strings.Fields(arns))
	}
}

// requireSoleQueue returns an error if a topic is sent directly to one of several queues that used to
// receive it through SNS.
func (t *Transport) requireSoleQueue(topic string) error {
	stored, ok := t.fannedOut.Load(topic)
	if !ok {
		return nil
	}
	queues, _ := stored.([]string)
	own := slices.Index(queues, t.directARN(topic))
	if own < 0 {
		return nil
	}
	return fmt.Errorf("%w: the outbox has published this topic through SNS to %d queues, so queue %s would miss the events that are sent "+
		"directly to %s: set fanout: sns again; if only one group still needs the topic, deploy with `topics: {%s: {transport: sqs, force: true}}` "+
		"until an event has been published", transport.ErrTopicUnavailable, len(queues), nameInARN(queues[(own+1)%len(queues)]), nameInARN(queues[own]), topic)
}

func (c *config) notSwitchedError(topic, queueARN string) error {
	return fmt.Errorf("%w: the outbox has sent this topic directly to queue %s, which is not subscribed to %s, so its group would miss "+
		"events: deploy that group with fanout: sns, or run `seambus create` with its configuration; if the group is "+
		"retired, delete its queue, or deploy once with the topic under the unread setting", transport.ErrTopicUnavailable, nameInARN(queueARN), c.destination(topic))
}
