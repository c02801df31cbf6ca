package sqs_test

import (
	"context"
	"errors"
	"maps"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	awssns "github.com/aws/aws-sdk-go-v2/service/sns"
	snstypes "github.com/aws/aws-sdk-go-v2/service/sns/types"
	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"
	sqstypes "github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/fakeaws"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqs"
)

// hanging never answers ListTopics.
type hanging struct{ fakeaws.SNS }

func (hanging) ListTopics(ctx context.Context, _ *awssns.ListTopicsInput, _ ...func(*awssns.Options)) (*awssns.ListTopicsOutput, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestCallsEndThoughSNSNeverAnswers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := fakeaws.New()
		tr := newTransport(t, b, sqs.WithFanout(hanging{fakeaws.SNS{Broker: b}}, topic), sqs.WithSoleGroup(group), sqs.WithCreate())
		ctx, cancel := context.WithCancel(t.Context())
		var ended sync.WaitGroup
		results := make(chan string, 2)
		ended.Go(func() {
			sub, _ := tr.Subscriber(transport.SubscriberConfig{Group: group})
			_, err := sub.Subscribe(ctx, topic)
			results <- "subscribe: " + err.Error()
		})
		synctest.Wait()
		ended.Go(func() {
			m := keyed("a", "a1")
			m.SetContext(ctx)
			_ = tr.Publisher().Publish("payments", m) // a topic without SNS
			results <- "publish to another topic"
		})
		await.Virtual(time.Hour)
		if n := len(results); n != 2 {
			t.Errorf("after an hour %d of 2 calls have returned", n)
		}
		cancel()
		ended.Wait()
	})
}

// gone is an SNS whose topic was deleted after the transport found it.
type gone struct{ fakeaws.SNS }

func (gone) PublishBatch(context.Context, *awssns.PublishBatchInput, ...func(*awssns.Options)) (*awssns.PublishBatchOutput, error) {
	return nil, &snstypes.NotFoundException{}
}

// An outbox stops publishing to all topics when it gets ErrUnavailable. A single missing topic must
// therefore cause another error.
func TestMissingSNSTopicIsNotUnavailable(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := fakeaws.New()
		tr := newTransport(t, b, sqs.WithFanout(gone{fakeaws.SNS{Broker: b}}), sqs.WithCreate())
		if err := tr.Publisher().Publish(topic, keyed("a", "a1")); err == nil || errors.Is(err, transport.ErrUnavailable) {
			t.Errorf("behind SNS: %v", err)
		}
	})
}

// late returns the old attributes for 5 s after a change. SQS may do so for up to a minute.
type late struct {
	*fakeaws.Broker

	mu    sync.Mutex
	old   map[string]string
	until time.Time
}

func (l *late) SetQueueAttributes(ctx context.Context, in *awssqs.SetQueueAttributesInput, opts ...func(*awssqs.Options)) (*awssqs.SetQueueAttributesOutput, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.old == nil {
		all := []sqstypes.QueueAttributeName{sqstypes.QueueAttributeNameAll}
		now, err := l.Broker.GetQueueAttributes(ctx, &awssqs.GetQueueAttributesInput{QueueUrl: in.QueueUrl, AttributeNames: all})
		if err != nil {
			return nil, err
		}
		l.old, l.until = now.Attributes, time.Now().Add(5*time.Second)
	}
	return l.Broker.SetQueueAttributes(ctx, in, opts...)
}

func (l *late) GetQueueAttributes(ctx context.Context, in *awssqs.GetQueueAttributesInput, opts ...func(*awssqs.Options)) (*awssqs.GetQueueAttributesOutput, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.old != nil && time.Now().Before(l.until) {
		return &awssqs.GetQueueAttributesOutput{Attributes: maps.Clone(l.old)}, nil
	}
	return l.Broker.GetQueueAttributes(ctx, in, opts...)
}

func TestPolicyMayBecomeVisibleLate(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := fakeaws.New()
		b.Inject(fakeaws.Faults{Latency: 20 * time.Millisecond})
		tr, err := sqs.New(&late{Broker: b}, sqs.WithFanout(fakeaws.SNS{Broker: b}), sqs.WithCreate())
		if err != nil {
			t.Fatal(err)
		}
		if err := subscribe(t, tr, group); err != nil {
			t.Errorf("first start: %v", err)
		}
	})
}
