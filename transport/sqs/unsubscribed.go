package sqs

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	awsarn "github.com/aws/aws-sdk-go-v2/aws/arn"
	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"

	"github.com/seambus/seambus/internal/flow/together"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/sqsapi"
	"github.com/seambus/seambus/transport/internal/unread"
)

// SNS accepts a message for a topic without subscriptions, and drops it. It also drops the messages for a
// subscription whose queue was deleted. So the transport publishes to a topic only if a recent check has
// found a subscription that can receive them.

const subscribeFirst = "start a consumer, or run `seambus create` with its configuration"

// needsSubscription reports whether a topic goes through SNS, and its messages must reach a queue.
func (c *config) needsSubscription(topic string) bool {
	return c.fansOut(topic) && !c.unread.Has(topic)
}

// checksSubscriptions is needsSubscription for a transport that publishes, unlike that of Examine or CreateMissing.
func (c *config) checksSubscriptions(topic string) bool {
	return c.needsSubscription(topic) && !c.dry && c.changed == nil
}

// receivers describes the confirmed subscriptions of an SNS topic.
type receivers struct {
	endpoints []string
	// problem says why none of them receives messages. It is empty if one does, and if the SNS topic does not
	// exist: publishing then fails, so nothing is dropped.
	problem string
}

func (t *Transport) receivers(ctx context.Context, topic string) (r receivers, _ error) {
	arn, err := t.topics.existingARN(ctx, topic)
	if arn == "" {
		return r, err
	}
	switch r.endpoints, err = t.topics.endpoints(ctx, arn); {
	case sqsapi.NotFound(err):
		return receivers{}, nil
	case err != nil:
		return receivers{}, err
	}
	if slices.ContainsFunc(r.endpoints, func(queue string) bool { return !t.isDeleted(ctx, queue) }) {
		return r, nil
	}
	problem := t.cfg.destination(topic) + " has no subscription"
	if len(r.endpoints) > 0 {
		problem += fmt.Sprintf(" whose queue exists (%s was deleted, or sqs:GetQueueUrl is not allowed on it)", nameInARN(r.endpoints[0]))
	}
	return receivers{problem: problem}, nil
}

// endpoints returns the sorted endpoints of an SNS topic's confirmed subscriptions.
func (t *snsTopics) endpoints(ctx context.Context, arn string) (endpoints []string, _ error) {
	for s, err := range t.subscriptions(ctx, arn) {
		if err != nil {
			return nil, err
		}
		if s.confirmed() {
			endpoints = append(endpoints, s.endpoint)
		}
	}
	slices.Sort(endpoints)
	return endpoints, nil
}

// isDeleted reports whether the queue with this ARN is known not to exist. A producer often has no
// permissions on the queues of its consumers, and GetQueueUrl then also answers that the queue does not
// exist. So a second call must confirm the answer.
func (t *Transport) isDeleted(ctx context.Context, queueARN string) bool {
	arn, err := awsarn.Parse(queueARN)
	if err != nil || arn.Service != "sqs" {
		return false
	}
	inRegion := func(o *awssqs.Options) { o.Region = arn.Region }
	_, err = t.client.GetQueueUrl(ctx, &awssqs.GetQueueUrlInput{QueueName: &arn.Resource, QueueOwnerAWSAccountId: &arn.AccountID}, inRegion)
	if !isCertainlyMissing(err) {
		return false
	}
	url := "https://sqs." + arn.Region + ".amazonaws.com/" + arn.AccountID + "/" + arn.Resource // only a parameter; the client chooses the endpoint
	_, err = t.client.GetQueueAttributes(ctx, &awssqs.GetQueueAttributesInput{QueueUrl: &url}, inRegion)
	return isCertainlyMissing(err)
}

// isCertainlyMissing excludes the answer "does not exist or you do not have access to it", which SQS
// distinguishes only by its text.
func isCertainlyMissing(err error) bool {
	return sqsapi.NotFound(err) && !strings.Contains(err.Error(), "have access")
}

// How long the result of a check is used. A relay tries each waiting key, and AWS allows an account only
// 30 calls per second that list subscriptions.
const (
	recheckAfterFailure = 5 * time.Second
	recheckAfterSuccess = time.Minute
)

// checkResult is the result of a check of a topic, with its time.
type checkResult struct {
	err error
	at  time.Time
	// waiting is true if messages were refused because a subscription was missing.
	waiting       bool
	subscriptions int
	// queues are the sorted endpoints of the subscriptions, from the latest check that could list them.
	queues []string
}

func (t *Transport) lastCheck(topic string) checkResult {
	stored, _ := t.checks.Load(topic)
	last, _ := stored.(checkResult)
	return last
}

// recentCheck returns the result of the latest check. current is false if it is time to ask again.
func (t *Transport) recentCheck(topic string) (current bool, _ error) {
	_, awaits := t.awaited.Load(topic)
	if !awaits && !t.cfg.checksSubscriptions(topic) {
		return true, nil
	}
	last := t.lastCheck(topic)
	if last.err != nil && time.Since(last.at) < recheckAfterFailure {
		return true, last.err
	}
	return last.err == nil && !awaits && time.Since(last.at) < recheckAfterSuccess, nil
}

// recheckSubscriptions returns the result of the latest check, and renews it if it is too old.
func (t *Transport) recheckSubscriptions(ctx context.Context, topic string) error {
	if current, err := t.recentCheck(topic); current {
		return err
	}
	ctx, unlock, err := t.resolve(ctx, topic)
	if err != nil {
		return err
	}
	defer unlock()
	if current, err := t.recentCheck(topic); current {
		return err
	}
	check := t.requireSubscription
	if !t.cfg.fansOut(topic) {
		check = t.requireSoleQueue
	}
	if err := check(ctx, topic); err != nil {
		return ended(ctx, err)
	}
	return nil
}

// requireSubscription returns an error unless SNS would deliver the messages of a topic. The caller must
// have the lock of resolve.
func (t *Transport) requireSubscription(ctx context.Context, topic string) error {
	asking, cancel := context.WithTimeout(ctx, t.cfg.timeout)
	defer cancel()
	last := t.lastCheck(topic)
	awaited, awaits := t.awaited.Load(topic)
	queue, _ := awaited.(string)
	found, err := t.receivers(asking, topic)
	next := checkResult{at: time.Now(), waiting: true, subscriptions: len(found.endpoints), queues: last.queues}
	if err == nil {
		next.queues = found.endpoints
	}
	switch {
	case err != nil && !last.at.IsZero() && last.err == nil && !awaits: // a failed recheck must not stop a working producer
		t.cfg.log.WarnContext(ctx, "subscriptions of the SNS topic could not be checked", "topic", topic, "error", err)
		next.waiting = false
	case sqsapi.Denied(err):
		next.err, next.waiting = unread.Error(fmt.Sprintf("%v: allow this call", err)), last.waiting
	case sqsapi.Throttled(err): // this call has its own limit, so other topics go on
		next.err, next.waiting = fmt.Errorf("%w: %w", transport.ErrTopicUnavailable, err), last.waiting
	case err != nil:
		return sqsapi.OfCall(err)
	case awaits && !slices.Contains(found.endpoints, queue) && !t.isDeleted(asking, queue):
		next.err = t.cfg.notSwitchedError(topic, queue)
	case found.problem != "":
		next.err = unread.Error(found.problem + ": " + subscribeFirst)
	case last.waiting && next.subscriptions != last.subscriptions: // a starting service may be about to subscribe further groups
		next.err = fmt.Errorf("%w: %s has a new subscription, so its events wait a few seconds in case more subscriptions follow", transport.ErrTopicUnavailable, t.cfg.destination(topic))
	default:
		next.waiting = false
		t.awaited.CompareAndDelete(topic, queue)
	}
	t.checks.Store(topic, next)
	return next.err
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
		var found receivers
		if err == nil {
			defer unlock()
			found, err = t.receivers(turn, topic)
		}
		if err != nil {
			warnings.Add(fmt.Sprintf("it is unknown whether %s has a subscription: %v", t.cfg.destination(topic), err))
		} else if found.problem != "" {
			warnings.Add(found.problem + ", so its events wait in the outbox: " + subscribeFirst)
		}
		return found.problem != ""
	})
	warnings.Report(warn)
}
