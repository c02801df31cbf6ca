package sqs_test

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	awssns "github.com/aws/aws-sdk-go-v2/service/sns"
	snstypes "github.com/aws/aws-sdk-go-v2/service/sns/types"
	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"
	sqstypes "github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/fakeaws"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqs"
)

func typed(key, id, kind string) *message.Message {
	m := keyed(key, id)
	m.Metadata[header.Type] = kind
	return m
}

func only(types ...string) sqs.Option { return sqs.WithQueue(topic, group, sqs.Queue{Types: types}) }

// A new release handles one more event type. Without WithAlter it cannot change the filter of its
// subscription, and SNS would drop the new events. Then the start must fail.
func TestNewEventTypeArrivesOrTheStartFails(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := fakeaws.New()
		if err := subscribe(t, fanned(t, b, only("order.placed")), group); err != nil {
			t.Fatal(err)
		}
		tr := fanned(t, b, only("order.placed", "order.ready"))
		if err := subscribe(t, tr, group); err != nil {
			return // the start has failed
		}
		publish(t, tr, typed("a", "a1", "order.ready"))
		if left := b.Left(queue); len(left) != 1 {
			t.Errorf("started without an error, and the queue has %v, want a1", left)
		}
	})
}

// A process of the old release starts again while the new release runs. It must not take the new
// release's types out of the filter.
func TestOldReleaseKeepsTheFilterOfANewerOne(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := fakeaws.New()
		tr := fanned(t, b, sqs.WithAlter(), only("order.placed", "order.ready"))
		if err := subscribe(t, tr, group); err != nil {
			t.Fatal(err)
		}
		if err := subscribe(t, fanned(t, b, sqs.WithAlter(), only("order.placed")), group); err != nil {
			t.Fatal(err)
		}
		publish(t, tr, typed("a", "a1", "order.ready"))
		if left := b.Left(queue); len(left) != 1 {
			t.Errorf("queue has %v, want a1", left)
		}
	})
}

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

// SNS withholds a message from all subscriptions with a filter if one of its attributes contains
// one of these characters. The transport must pack such attributes.
func TestFilterDropsNoMessageForItsCharacters(t *testing.T) {
	t.Parallel()
	for _, value := range []string{`say "hello"`, `C:\orders`, "a\tb", "a\nb", "a\u0085b", `"`, "plain"} {
		t.Run(value, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				b := fakeaws.New()
				tr := fanned(t, b, only("order.placed"))
				msgs := joinAs(t, tr, topic, group)
				m := typed("key "+value, "a1", "order.placed")
				m.Metadata["note"] = value
				publish(t, tr, m)
				got := expect(t, msgs, "a1")
				if got.Metadata["note"] != value || transport.Key(got) != "key "+value || got.Metadata[header.Type] != "order.placed" {
					t.Errorf("arrived with %q", got.Metadata)
				}
				got.Ack()
			})
		})
	}
}

func TestChangeOfAFilterIsLogged(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := fakeaws.New()
		var log strings.Builder
		logger := sqs.WithLogger(slog.New(slog.NewTextHandler(&log, nil)))
		for i, opts := range [][]sqs.Option{{only("order.placed")}, {only("order.placed")}, {only("order.placed", "order.ready"), sqs.WithAlter()}} {
			if err := subscribe(t, fanned(t, b, append(opts, logger)...), group); err != nil {
				t.Fatal(err)
			}
			if logged := strings.Contains(log.String(), "15 minutes"); logged != (i == 2) {
				t.Errorf("start %d: log %q", i+1, log.String())
			}
		}
	})
}
