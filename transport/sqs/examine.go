package sqs

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/seambus/seambus/transport"
)

var _ transport.Examiner = (*Settings)(nil)

// Examine checks that the queues, SNS topics and subscriptions of needs exist and have the right
// attributes, and that SNS may deliver to the queues. It warns of what it cannot judge. It does not
// report what the transport would create. See [transport.Examiner].
func (s *Settings) Examine(ctx context.Context, needs transport.Needs) error {
	look := *s
	look.Create = false
	opened, err := look.Open(ctx, needs)
	if err != nil {
		return err
	}
	t, _ := opened.(*Transport) // Open always returns this type
	t.cfg.dry = true
	warned := make(map[string]bool)
	t.cfg.unknown = func(text string) {
		if needs.Warn != nil && !warned[text] {
			warned[text] = true
			needs.Warn(text)
		}
	}
	var errs []error
	late := false
	note := func(err error) {
		if late {
			return // the calls after the end of ctx say nothing about the broker
		}
		late = ctx.Err() != nil
		if created := s.Create && !errors.Is(err, errExternal); !created || !notFound(err) && !errors.Is(err, errMissing) {
			errs = append(errs, err)
		}
	}
	for _, sub := range needs.Subscriptions {
		tg := topicGroup{sub.Topic, sub.Group}
		_, err := t.subscribeTo(ctx, tg)
		note(err)
		note(s.examineDelivery(ctx, t, tg))
	}
	for _, topics := range [][]string{needs.Publishes, needs.DeadLetters} {
		for _, topic := range topics {
			_, err := t.sender(ctx, topic)
			note(err)
		}
	}
	return errors.Join(append(errs, t.Close())...)
}

// examineDelivery returns what would keep SNS from delivering to a group after the program's start.
func (s *Settings) examineDelivery(ctx context.Context, t *Transport, tg topicGroup) error {
	if !t.cfg.fansOut(tg.topic) {
		return nil
	}
	if arn := s.TopicARNs[tg.topic]; arn != "" {
		if _, err := t.topicBytes(ctx, arn); notFound(err) {
			return fmt.Errorf("SNS topic %q does not exist; %w", arn, errExternal)
		}
	}
	q := t.queues[tg]
	if q == nil {
		return nil // reported already, or the program creates it
	}
	arn, text := t.knownARN(tg.topic), q.attrs["Policy"]
	if s.changesPolicy(q) {
		merged, _ := mergePolicy(text, q.arn, arn) // subscribeTo has returned the error
		text = cmp.Or(merged, text)
	} else if arn == "" && s.Create {
		t.cfg.unknown(fmt.Sprintf("it is unknown whether the policy of queue %q lets SNS deliver: check again when the SNS topic exists", q.name))
	}
	return t.deliverable(ctx, q, arn, text)
}

// deliverable returns the obstacles between an SNS topic and a queue, and reports what it cannot judge.
func (t *Transport) deliverable(ctx context.Context, q *queue, arn, policyText string) error {
	wrong, unknown := t.obstacles(ctx, q, arn, policyText)
	for _, text := range unknown {
		t.cfg.unknown(text)
	}
	return errors.Join(wrong...)
}
