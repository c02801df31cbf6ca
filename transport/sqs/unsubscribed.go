package sqs

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awssns "github.com/aws/aws-sdk-go-v2/service/sns"
	snstypes "github.com/aws/aws-sdk-go-v2/service/sns/types"

	"github.com/seambus/seambus/internal/flow/together"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/sqsapi"
)

// SNS accepts a message for a topic without subscriptions, and drops it. That is right if the events have
// no consumer yet, so the publisher, Examine and the status only warn.

const subscribeFirst = "run `seambus create` with the files of its consumers, and backfill the events that they have missed"

// Unsubscribed reports whether the SNS topic of a topic exists and has no confirmed subscription. SNS then
// drops all its messages. The result is false for a topic without [WithFanout]. `seambus status` calls it.
func (t *Transport) Unsubscribed(ctx context.Context, topic string) (bool, error) {
	if !t.cfg.fansOut(topic) {
		return false, nil
	}
	arn, err := t.existingARN(ctx, topic)
	if arn == "" {
		return false, err
	}
	confirmed := func(s snstypes.Subscription) bool { return aws.ToString(s.SubscriptionArn) != pendingConfirmation }
	in := &awssns.ListSubscriptionsByTopicInput{TopicArn: &arn}
	for pages := awssns.NewListSubscriptionsByTopicPaginator(t.cfg.TopicClient, in); pages.HasMorePages(); {
		switch out, err := pages.NextPage(ctx, inRegionOf(arn)); {
		case sqsapi.NotFound(err): // a publish fails, so nothing is dropped
			return false, nil
		case err != nil:
			return false, fmt.Errorf("list the subscriptions of %q with sns:ListSubscriptionsByTopic: %w", arn, err)
		case slices.ContainsFunc(out.Subscriptions, confirmed):
			return false, nil
		}
	}
	return true, nil
}

// listTimeout is how long the first message of a topic may wait for logUnsubscribed.
const listTimeout = 3 * time.Second

// logUnsubscribed is called before the first message of a topic is sent.
func (t *Transport) logUnsubscribed(ctx context.Context, topic string) {
	asking, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	log := t.cfg.log.With("topic", topic, "sns_topic", t.knownARN(topic))
	switch none, err := t.Unsubscribed(asking, topic); {
	case err != nil:
		log.WarnContext(ctx, "unknown whether the SNS topic has a subscription", "error", err)
	case none:
		log.WarnContext(ctx, "SNS topic has no subscription and drops events", "remedy", subscribeFirst)
	}
}

// examineSubscriptions warns of the topics that drop what the program publishes. It leaves out those of
// the program's own subscriptions, which Examine has checked.
func (t *Transport) examineSubscriptions(ctx context.Context, needs transport.Needs, warn func(string)) {
	if t.cfg.Fanout == "" || !needs.Relays && len(needs.Publishes) == 0 {
		return
	}
	if needs.Recorded != nil {
		needs.Publishes = slices.Concat(needs.Publishes, needs.Recorded())
	}
	topics := slices.DeleteFunc(t.cfg.otherTopics(needs), func(topic string) bool { return !t.cfg.fansOut(topic) })
	var warnings together.Texts
	together.Each(topics, func(topic string) bool {
		turn, unlock, err := t.resolve(ctx, topic) // for the pause between calls
		none := false
		if err == nil {
			defer unlock()
			none, err = t.Unsubscribed(turn, topic)
		}
		if err != nil {
			warnings.Add(fmt.Sprintf("it is unknown whether %s has a subscription: %v", t.cfg.destination(topic), err))
		} else if none {
			warnings.Add(t.cfg.destination(topic) + " has no subscription, so it drops all events: " + subscribeFirst)
		}
		return none
	})
	warnings.Report(warn)
}
