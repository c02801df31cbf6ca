package sqs

import (
	"cmp"
	"context"
	"fmt"

	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/sqsapi"
)

var _ transport.Identifier = (*Transport)(nil)

// Identify returns the ARNs of the SNS topic and of the queue; see [transport.Identifier]. Without SNS, the
// queue is also the topic. One that does not exist yet is known only by its name.
func (t *Transport) Identify(ctx context.Context, topic, group string) (transport.Identity, error) {
	id, err := t.identify(ctx, topic, group)
	if err != nil {
		return transport.Identity{}, fmt.Errorf("sqs: identify topic %q: %w", topic, ended(ctx, err))
	}
	return id, nil
}

func (t *Transport) identify(ctx context.Context, topic, group string) (id transport.Identity, err error) {
	id.Address = t.cfg.Endpoint // all emulators give the same ARNs
	whereNamed := fmt.Sprintf("%s %s %s", t.cfg.Endpoint, t.cfg.Region, t.cfg.Profile)
	fansOut := t.cfg.fansOut(topic)
	if group == "" && !fansOut {
		if group, err = t.cfg.groupOf(topic); err != nil {
			return id, err
		}
	}
	if group != "" {
		switch q, err := t.look(ctx, topicGroup{topic, group}); {
		case sqsapi.NotFound(err):
			name, _ := t.cfg.queueName(topic, group) // look has checked it
			id.Group, id.Address = "queue "+name, whereNamed
		case err != nil:
			return id, err
		default:
			id.Group = q.arn
		}
	}
	if id.Topic = id.Group; !fansOut {
		return id, nil
	}
	arn, err := t.topics.existingARN(ctx, topic)
	if id.Topic = arn; arn == "" {
		id.Topic, id.Address = "topic "+t.cfg.snsName(topic), whereNamed
	}
	return id, err
}

// existingARN returns the ARN of a topic's SNS topic, or "" if that was never seen. It creates nothing.
func (t *snsTopics) existingARN(ctx context.Context, topic string) (string, error) {
	if arn := cmp.Or(t.knownARN(topic), t.list.seenARN(t.cfg.snsName(topic))); arn != "" { // a name always gets the same ARN
		return arn, nil
	}
	return t.findTopic(ctx, t.cfg.snsName(topic))
}
