package sqs

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/seambus/seambus/internal/flow/together"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/sqsapi"
	"github.com/seambus/seambus/transport/internal/unread"
)

// SNS accepts a message for a topic without subscriptions, and drops it. So the transport sends nothing to a
// topic until it has seen a subscription.

const subscribeFirst = "start a consumer, or run `seambus create` with its configuration"

// needsSubscription reports whether a topic goes through SNS, and its messages must reach a queue.
func (c *config) needsSubscription(topic string) bool {
	return c.fansOut(topic) && !c.unread.Has(topic)
}

// unsubscribed reports whether the SNS topic of a topic exists and has no confirmed subscription.
func (t *snsTopics) unsubscribed(ctx context.Context, topic string) (bool, error) {
	arn, err := t.existingARN(ctx, topic)
	if arn == "" {
		return false, err
	}
	for s, err := range t.subscriptions(ctx, arn) {
		switch {
		case sqsapi.NotFound(err): // a publish fails, so nothing is dropped
			return false, nil
		case err != nil || s.confirmed():
			return false, err
		}
	}
	return true, nil
}

// askAgainAfter is how long requireSubscription repeats an error without asking SNS. A relay tries each
// waiting key, and AWS allows an account only 30 calls a second that list subscriptions.
const askAgainAfter = 5 * time.Second

// refusal is the result of a check of a topic, with its time.
type refusal struct {
	err error
	at  time.Time
}

// requireSubscription returns an error unless SNS would deliver the messages of a topic. The caller must
// have the lock of resolve.
func (t *Transport) requireSubscription(ctx context.Context, topic string) error {
	asking, cancel := context.WithTimeout(ctx, t.cfg.timeout)
	defer cancel()
	none, err := t.topics.unsubscribed(asking, topic)
	switch {
	case none:
		err = unread.Error(t.cfg.destination(topic) + " has no subscription: " + subscribeFirst)
	case sqsapi.Denied(err):
		err = unread.Error(fmt.Sprintf("%v: allow this call", err))
	case sqsapi.Throttled(err): // this call has its own limit, so other topics go on
		err = fmt.Errorf("%w: %w", transport.ErrTopicUnavailable, err)
	default:
		return sqsapi.OfCall(err)
	}
	t.refusals.Store(topic, refusal{err, time.Now()})
	return err
}

// recentRefusal returns the latest error of requireSubscription, or nil if it is time to ask again.
func (t *Transport) recentRefusal(topic string) error {
	stored, _ := t.refusals.Load(topic)
	if r, found := stored.(refusal); found && time.Since(r.at) < askAgainAfter {
		return r.err
	}
	return nil
}

// examineSubscriptions warns of the topics whose events would wait for a subscription. It leaves out those of
// the program's own subscriptions, which Examine has checked.
func (t *Transport) examineSubscriptions(ctx context.Context, needs transport.Needs, warn func(string)) {
	if t.cfg.Fanout == "" || !needs.Relays && len(needs.Publishes) == 0 {
		return
	}
	if needs.Recorded != nil {
		needs.Publishes = slices.Concat(needs.Publishes, needs.Recorded())
	}
	topics := slices.DeleteFunc(t.cfg.otherTopics(needs), func(topic string) bool { return !t.cfg.needsSubscription(topic) })
	var warnings together.Texts
	together.Each(topics, func(topic string) bool {
		turn, unlock, err := t.resolve(ctx, topic) // for the pause between calls
		none := false
		if err == nil {
			defer unlock()
			none, err = t.topics.unsubscribed(turn, topic)
		}
		if err != nil {
			warnings.Add(fmt.Sprintf("it is unknown whether %s has a subscription: %v", t.cfg.destination(topic), err))
		} else if none {
			warnings.Add(t.cfg.destination(topic) + " has no subscription, so its events wait in the outbox: " + subscribeFirst)
		}
		return none
	})
	warnings.Report(warn)
}
