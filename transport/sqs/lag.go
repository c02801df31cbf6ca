package sqs

import (
	"context"
	"fmt"

	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/sqsapi"
)

var _ transport.Lagger = (*Transport)(nil)

// Lag returns the sum of the visible, in-flight and delayed messages in the group's queue. SQS
// updates these numbers with a delay of up to a minute. Lag makes one call, and a second one if
// this process does not subscribe as the group. See [transport.Lagger].
func (t *Transport) Lag(ctx context.Context, topic, group string) (int64, error) {
	n, err := t.lag(ctx, topicGroup{topic, group})
	if err != nil {
		return 0, fmt.Errorf("sqs: lag of group %q on topic %q: %w", group, topic, ended(ctx, err))
	}
	return n, nil
}

func (t *Transport) lag(ctx context.Context, tg topicGroup) (int64, error) {
	if t.isClosed() {
		return 0, transport.ErrClosed
	}
	q, err := t.look(ctx, tg)
	if err != nil {
		return 0, err
	}
	return sqsapi.Lag(q.attrs)
}
