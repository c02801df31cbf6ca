package sqs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/seambus/seambus/internal/flow/together"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/brokers"
	"github.com/seambus/seambus/transport/internal/sqsapi"
)

var _ transport.Examiner = (*Settings)(nil)

// Examine checks that the queues, SNS topics and subscriptions in needs exist and have the right
// attributes, and that SNS may deliver to the queues. It warns about attributes and filters that
// can drop events, SNS topics without a subscription, and anything it cannot evaluate. A missing
// resource is not an error if the transport would create it. See [transport.Examiner].
func (s *Settings) Examine(ctx context.Context, needs transport.Needs) error {
	look := *s
	look.Create = false
	opened, err := look.Open(ctx, needs)
	if err != nil {
		return err
	}
	t, _ := opened.(*Transport) // Open always returns this type
	t.cfg.dry = true
	warn := onceEach(needs.Warn)
	reportMissing := onceEach(needs.Missing)
	unready := warn
	if needs.Unready != nil {
		unready = onceEach(needs.Unready)
	}
	var warnings together.Texts
	t.cfg.warn = warnings.Add
	var errs []error
	late := false
	note := func(r checked, required bool) {
		if r.err == nil || r.late && late {
			return // the other calls that ctx has ended say nothing more about the broker
		}
		late = late || r.late
		switch absent, ok := errors.AsType[*missingError](r.err); {
		case ok && s.Create:
			reportMissing(absent.what)
		case required:
			errs = append(errs, r.err)
		default:
			unready("the outbox cannot publish to a configured topic: " + r.err.Error())
		}
	}
	subscribe := func(sub transport.Subscription) []checked {
		tg := topicGroup{sub.Topic, sub.Group}
		_, err := t.subscribeTo(ctx, tg)
		return []checked{checkedAt(ctx, err), checkedAt(ctx, s.examineDelivery(ctx, t, tg))}
	}
	publish := func(topic string) checked {
		_, err := t.sender(ctx, topic)
		return checkedAt(ctx, err)
	}
	required := slices.Concat(needs.Publishes, needs.DeadLetters)
	for _, r := range append(slices.Concat(together.Each(needs.Subscriptions, subscribe)...), together.Each(required, publish)...) {
		note(r, true)
	}
	if needs.Relays { // the service starts also without these topics
		others := slices.DeleteFunc(s.otherTopics(needs), func(topic string) bool { return slices.Contains(required, topic) })
		for _, r := range together.Each(others, publish) {
			note(r, false)
		}
	}
	if len(errs) == 0 { // otherwise the same cause would fail these calls
		t.examineSubscriptions(ctx, needs, unready)
	}
	warnings.Report(warn)
	s.warnOfProducer(needs, warn)
	t.cfg.describeReach(needs)
	return errors.Join(append(errs, t.Close())...)
}

// checked is the result of one check. It is late if the time was over by then.
type checked struct {
	err  error
	late bool
}

func checkedAt(ctx context.Context, err error) checked { return checked{err, ctx.Err() != nil} }

// describeReach names the only topics to which an outbox can publish. The file does not say whether the
// program needs others.
func (c *config) describeReach(needs transport.Needs) {
	topics := c.destinations()
	if _, all := topics["*"]; needs.Relays && needs.Found != nil && !all {
		needs.Found(fmt.Sprintf("the outbox can publish only to the topics %q; for another one, add topic/group to the transport's queues", slices.Sorted(maps.Keys(topics))))
	}
}

// onceEach returns a function that passes each text to report only once. report may be nil.
func onceEach(report func(string)) func(string) {
	seen := make(map[string]bool)
	return func(text string) {
		if report != nil && !seen[text] {
			seen[text] = true
			report(text)
		}
	}
}

// warnOfProducer warns of a file that may list a subscription only to name the queue for its outbox.
// Only the program knows its handlers, so Examine goes by the signs: an outbox, no inbox, and no other
// setting that names a queue.
func (s *Settings) warnOfProducer(needs transport.Needs, warn func(string)) {
	if !needs.Relays || s.Fanout != "" || s.SoleGroup != "" || len(s.Queues) > 0 {
		return
	}
	for _, sub := range needs.Subscriptions {
		if slices.Contains(needs.DeadLetters, sub.Topic+"_"+sub.Group+"_dead") {
			warn(fmt.Sprintf("it is unknown whether the program handles %s/%s; if not, it will fail to start: if it only publishes, "+
				"move the entry from subscriptions to queues; see docs/reference/sqs.md", sub.Topic, sub.Group))
		}
	}
}

// examineDelivery returns what would keep SNS from delivering to a group after the program's start.
func (s *Settings) examineDelivery(ctx context.Context, t *Transport, tg topicGroup) error {
	if !t.cfg.fansOut(tg.topic) {
		return nil
	}
	if arn := t.topics.knownARN(tg.topic); arn != "" {
		switch attrs, err := t.topics.topicAttributes(ctx, arn); {
		case sqsapi.NotFound(err) && s.TopicARNs[tg.topic] != "":
			return fmt.Errorf("SNS topic %q does not exist; %w", arn, errExternal)
		case err != nil:
			t.cfg.warn(unknownLimit(arn, err))
		case attrs["ContentBasedDeduplication"] == "true":
			t.cfg.warn(fmt.Sprintf("SNS topic %q %s", arn, brokers.ContentDeduplicationHarm))
		}
	}
	t.mu.Lock()
	q := t.queues[tg]
	t.mu.Unlock()
	if q == nil {
		return nil // reported already
	}
	arn, text := t.topics.knownARN(tg.topic), q.attrs["Policy"]
	if s.changesPolicy(q) {
		merged, _ := mergePolicy(text, q.arn, arn) // subscribeTo has returned the error
		text = cmp.Or(merged, text)
	} else if arn == "" && s.Create {
		t.cfg.warn(fmt.Sprintf("it is unknown whether the policy of queue %q lets SNS deliver: check again when the SNS topic exists", q.name))
	}
	return t.topics.deliverable(ctx, q, arn, text)
}

// deliverable returns the obstacles between an SNS topic and a queue, and reports what it cannot judge.
func (t *snsTopics) deliverable(ctx context.Context, q *queue, arn, policyText string) error {
	wrong, unknown := t.obstacles(ctx, q, arn, policyText)
	for _, text := range unknown {
		t.cfg.warn(text)
	}
	return errors.Join(wrong...)
}
