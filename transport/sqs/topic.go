package sqs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/aws/aws-sdk-go-v2/aws"
	awsarn "github.com/aws/aws-sdk-go-v2/aws/arn"
	awssns "github.com/aws/aws-sdk-go-v2/service/sns"

	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/sqsapi"
)

var fifoTopicARN = regexp.MustCompile(`^arn:[a-z-]+:sns:[a-z0-9-]+:\d{12}:[A-Za-z0-9_-]{1,251}\.fifo$`)

func (c *config) checkTopicARNs() (errs []error) {
	topics := make(map[string]string) // by ARN
	for _, topic := range slices.Sorted(maps.Keys(c.TopicARNs)) {
		bad := func(problem, remedy string) {
			errs = append(errs, &transport.SettingError{Key: "topic_arns", Problem: fmt.Sprintf("topic %.60q %s", topic, problem), Remedy: remedy})
		}
		arn := c.TopicARNs[topic]
		if !fifoTopicARN.MatchString(arn) {
			bad(fmt.Sprintf("has %.100q, which is not the ARN of an SNS FIFO topic", arn), "write arn:aws:sns:region:account:name.fifo")
		}
		if !c.fansOut(topic) {
			bad("does not go through SNS", "use WithFanout, or fanout in the configuration")
		}
		if other, taken := topics[arn]; taken {
			bad(fmt.Sprintf("has the same ARN as %.60q", other), "give each its own SNS topic")
		}
		topics[arn] = topic
	}
	return errs
}

// inRegionOf sends a call to the region of a topic or subscription.
func inRegionOf(arn string) func(*awssns.Options) {
	parsed, _ := awsarn.Parse(arn) // an invalid ARN has no region
	return func(o *awssns.Options) { o.Region = cmp.Or(parsed.Region, o.Region) }
}

// snsTopics finds and creates the topics of SNS, and their subscriptions.
type snsTopics struct {
	cfg  *config
	list topicList

	mu   sync.Mutex
	arns map[string]string // by topic
}

// topicARN finds the SNS topic of a topic. It creates a missing one if that is configured. The
// caller must have the lock of resolve.
func (t *snsTopics) topicARN(ctx context.Context, topic string) (string, error) {
	if arn := t.knownARN(topic); arn != "" {
		return arn, nil
	}
	name := t.cfg.Prefix + topic + ".fifo"
	arn, err := t.findTopic(ctx, name)
	if err == nil && arn == "" {
		arn, err = t.createTopic(ctx, name)
	}
	if err != nil {
		return "", err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.arns[topic] = arn
	return arn, nil
}

// knownARN returns the ARN of a topic's SNS topic, or "" if the transport has not found it yet.
func (t *snsTopics) knownARN(topic string) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return cmp.Or(t.cfg.TopicARNs[topic], t.arns[topic])
}

// findTopic returns the ARN of the SNS topic with this name, or "" if it does not exist.
func (t *snsTopics) findTopic(ctx context.Context, name string) (string, error) {
	arn, err := t.list.find(ctx, t.cfg.TopicClient, name)
	if err != nil {
		return "", fmt.Errorf("look up SNS topic %q: %w", name, sqsapi.OfCall(err))
	}
	return arn, nil
}

// topicList lets lookups share a listing. SNS finds a name only by listing all topics of the account, page
// by page, and allows few of these calls.
type topicList struct {
	lock  chan struct{} // has room for one token
	begun atomic.Int64  // the number of listings
	seen  sync.Map      // the ARNs in all listings, by name

	// The latest listing, which ends at the page with its caller's topic.
	arns     map[string]string // by name
	complete bool
}

// seenARN returns the ARN that any listing had for a name, or "". The topic may have been deleted since.
func (l *topicList) seenARN(name string) string {
	found, _ := l.seen.Load(name)
	arn, _ := found.(string)
	return arn
}

// find uses only a listing that has begun after the call, so its answer is never out of date.
func (l *topicList) find(ctx context.Context, client TopicClient, name string) (string, error) {
	before := l.begun.Load()
	select {
	case l.lock <- struct{}{}:
		defer func() { <-l.lock }()
	case <-ctx.Done():
		return "", ctx.Err()
	}
	isFresh := l.begun.Load() > before
	if isFresh && (l.complete || l.arns[name] != "") {
		return l.arns[name], nil
	}
	l.begun.Add(1)
	l.arns, l.complete = make(map[string]string), false
	for pages := awssns.NewListTopicsPaginator(client, nil); !l.complete && l.arns[name] == ""; l.complete = !pages.HasMorePages() {
		out, err := pages.NextPage(ctx)
		if err != nil {
			return "", err
		}
		for _, found := range out.Topics {
			arn := aws.ToString(found.TopicArn)
			listed := arn[strings.LastIndexByte(arn, ':')+1:]
			l.arns[listed] = arn
			l.seen.Store(listed, arn)
		}
	}
	return l.arns[name], nil
}

func (t *snsTopics) createTopic(ctx context.Context, name string) (string, error) {
	if !t.cfg.Create {
		return "", missing("SNS topic %q", name)
	}
	attrs := map[string]string{"FifoTopic": "true", "FifoThroughputScope": "MessageGroup"}
	if t.cfg.messageBytes > fanoutMessageBytes {
		attrs["MaximumMessageSize"] = strconv.Itoa(t.cfg.messageBytes)
	}
	out, err := t.cfg.TopicClient.CreateTopic(ctx, &awssns.CreateTopicInput{Name: &name, Attributes: attrs})
	if err != nil {
		return "", fmt.Errorf("create SNS topic %q: %w", name, sqsapi.OfCall(err))
	}
	t.cfg.reportChangef("created SNS topic %s", name)
	return aws.ToString(out.TopicArn), nil
}

func (t *snsTopics) topicAttributes(ctx context.Context, arn string) (map[string]string, error) {
	ctx, cancel := context.WithTimeout(ctx, t.cfg.timeout)
	defer cancel()
	out, err := t.cfg.TopicClient.GetTopicAttributes(ctx, &awssns.GetTopicAttributesInput{TopicArn: &arn}, inRegionOf(arn))
	if err != nil {
		return nil, err
	}
	return out.Attributes, nil
}

// topicBytes returns the largest message, and the largest batch, that an SNS topic accepts.
func (t *snsTopics) topicBytes(ctx context.Context, arn string) (int, error) {
	attrs, err := t.topicAttributes(ctx, arn)
	if err != nil {
		return 0, err
	}
	if size := attrs["MaximumMessageSize"]; size != "" { // SNS returns it only if it was set
		return strconv.Atoi(size)
	}
	return fanoutMessageBytes, nil
}

func unknownLimit(arn string, err error) string {
	return fmt.Sprintf("size limit and deduplication of SNS topic %q are unknown (%v): allow sns:GetTopicAttributes", arn, err)
}

// errSmallTopic is the error for an SNS topic that refuses messages which the transport accepts. The
// transport never raises the limit: SNS would drop large messages for the queues of other programs.
var errSmallTopic = errors.New("raise MaximumMessageSize of all its queues and then of the topic, or lower message_bytes")

// routeToTopic returns the route to an SNS topic. With the default size it does not read the topic's
// limit, which needs a further right.
func (t *snsTopics) routeToTopic(ctx context.Context, arn string) (route, error) {
	r := route{call: sendToTopic(t.cfg.TopicClient, arn), bytes: fanoutMessageBytes, tries: sendTries, snsTopic: arn}
	if t.cfg.MessageBytes == nil && !t.cfg.dry {
		return r, nil
	}
	switch limit, err := t.topicBytes(ctx, arn); {
	case sqsapi.NotFound(err):
		return r, fmt.Errorf("SNS topic %q does not exist; %w: %w", arn, errExternal, sqsapi.OfCall(err))
	case err != nil && t.cfg.messageBytes > fanoutMessageBytes:
		return r, fmt.Errorf("read the size limit of SNS topic %q with sns:GetTopicAttributes: %w", arn, sqsapi.OfCall(err))
	case err != nil:
		t.cfg.warn(unknownLimit(arn, err))
	case limit < t.cfg.messageBytes:
		return r, fmt.Errorf("SNS topic %q accepts messages of up to %d bytes, but this transport may send %d: %w", arn, limit, t.cfg.messageBytes, errSmallTopic)
	default:
		r.bytes = limit
	}
	return r, nil
}
