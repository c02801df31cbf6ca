package sqs

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/reach"
)

var _ transport.Beginner = (*Transport)(nil)

// BeginWithNew checks or creates the group's queue and its SNS subscription. The queue serves as
// the group's position: it contains the messages published since it was subscribed, and none are
// removed. Without SNS, BeginWithNew returns an error, because the topic's only queue contains all
// messages. See [transport.Beginner].
func (t *Transport) BeginWithNew(ctx context.Context, topic, group string) (time.Time, error) {
	if !t.cfg.fansOut(topic) {
		return time.Time{}, fmt.Errorf("sqs: topic %q does not go through SNS, so its queue also has the earlier messages: %w", topic, errors.ErrUnsupported)
	}
	q, err := t.subscribeTo(ctx, topicGroup{topic, group})
	if err != nil {
		return time.Time{}, fmt.Errorf("sqs: begin group %q of topic %q: %w", group, topic, reach.AWS(err))
	}
	if q.isNew {
		return time.Now(), nil
	}
	if created, err := strconv.ParseInt(q.attrs["CreatedTimestamp"], 10, 64); err == nil {
		return time.Unix(created, 0), nil
	}
	return time.Time{}, nil
}
