package sqs_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	awssns "github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/aws/smithy-go"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/fakeaws"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqs"
)

// unlisted refuses to list subscriptions, or does not answer.
type unlisted struct {
	fakeaws.SNS

	hangs bool
}

func (s unlisted) ListSubscriptionsByTopic(ctx context.Context, _ *awssns.ListSubscriptionsByTopicInput, _ ...func(*awssns.Options)) (*awssns.ListSubscriptionsByTopicOutput, error) {
	if s.hangs {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return nil, &smithy.GenericAPIError{Code: "AuthorizationError"}
}

// counted counts the listings of subscriptions.
type counted struct {
	fakeaws.SNS

	calls *int
}

func (s counted) ListSubscriptionsByTopic(ctx context.Context, in *awssns.ListSubscriptionsByTopicInput, opts ...func(*awssns.Options)) (*awssns.ListSubscriptionsByTopicOutput, error) {
	*s.calls++
	return s.SNS.ListSubscriptionsByTopic(ctx, in, opts...)
}

func TestPublishFailsUntilTheSNSTopicHasASubscription(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, calls := fakeaws.New(), 0
		producer := newTransport(t, b, sqs.WithFanout(counted{fakeaws.SNS{Broker: b}, &calls}), sqs.WithCreate())
		waits := func(wantCalls int) {
			t.Helper()
			failed := transport.Failed(producer.Publisher().Publish(topic, keyed("a", "a1"), keyed("a", "a2")), 2)
			if !errors.Is(failed[0], transport.ErrTopicUnavailable) || errors.Is(failed[0], transport.ErrUnavailable) ||
				!errors.Is(failed[1], transport.ErrSkipped) || calls != wantCalls {
				t.Fatalf("got %v after %d listings, want an unavailable topic after %d", failed, calls, wantCalls)
			}
			wantError(t, failed[0], "orders.fifo has no subscription", "seambus create", "unread")
		}
		waits(1)
		await.Virtual(5 * time.Second)
		waits(2)
		attached(t, b)
		await.Virtual(4 * time.Second)
		waits(2)
		await.Virtual(time.Second)
		wantError(t, producer.Publisher().Publish(topic, keyed("a", "a1")), "has a new subscription")
		await.Virtual(5 * time.Second)
		publish(t, producer, keyed("a", "a1"))
		await.Virtual(59 * time.Second)
		publish(t, producer, keyed("a", "a2"))
		if calls != 4 {
			t.Errorf("%d listings, want none within a minute of the one that passed", calls)
		}
	})
}

func TestProducerNoticesThatItsOnlySubscriptionNoLongerReceives(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change func(*fakeaws.Broker)
		want   string // empty if publishing must continue
	}{
		"subscription deleted": {unsubscribeAll, "has no subscription"},
		"queue deleted":        {func(b *fakeaws.Broker) { b.Delete(queue) }, queue + " was deleted"},
		"another queue remains": {func(b *fakeaws.Broker) {
			b.MustCreate("other.fifo", nil)
			_, _ = fakeaws.SNS{Broker: b}.Subscribe(context.Background(), &awssns.SubscribeInput{TopicArn: new(ownTopic), Endpoint: new(b.Attributes("other.fifo")["QueueArn"])})
			b.Delete(queue)
		}, ""},
		"listing fails":        {func(b *fakeaws.Broker) { deny(b, "ListSubscriptionsByTopic") }, ""},
		"no access to queues":  {func(b *fakeaws.Broker) { deny(b, "GetQueueUrl") }, ""},
		"denial looks missing": {hideQueues("The specified queue does not exist.", "AccessDenied"), ""},
		"ambiguous answers":    {hideQueues("The specified queue does not exist or you do not have access to it.", "QueueDoesNotExist"), ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := provisioned(t, nil, nil)
			producer := fanned(t, b)
			publish(t, producer, keyed("a", "a1"))
			c.change(b)
			await.Virtual(time.Minute)
			err := producer.Publisher().Publish(topic, keyed("a", "a2"))
			if errors.Is(err, transport.ErrTopicUnavailable) != (c.want != "") || (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
				t.Errorf("%s: got %v, want %q", name, err, c.want)
			}
		})
	}
}

func unsubscribeAll(b *fakeaws.Broker) {
	ctx, topics := context.Background(), fakeaws.SNS{Broker: b}
	out, _ := topics.ListSubscriptionsByTopic(ctx, &awssns.ListSubscriptionsByTopicInput{TopicArn: new(ownTopic)})
	for _, s := range out.Subscriptions {
		_, _ = topics.Unsubscribe(ctx, &awssns.UnsubscribeInput{SubscriptionArn: s.SubscriptionArn})
	}
}

// hideQueues answers as SQS may for a caller without permissions: GetQueueUrl says that the queue does not exist.
func hideQueues(text, attributesCode string) func(*fakeaws.Broker) {
	return func(b *fakeaws.Broker) {
		b.Inject(fakeaws.Faults{Call: func(op string) error {
			if code := map[string]string{"GetQueueUrl": "QueueDoesNotExist", "GetQueueAttributes": attributesCode}[op]; code != "" {
				return fakeaws.Error(code, "%s", text)
			}
			return nil
		}})
	}
}

func TestBridgeKeepsItsMessagesAfterTheLastSubscriptionIsDeleted(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := provisioned(t, nil, nil)
		source := newTransport(t, b, sqs.WithCreate(), sqs.WithQueue(topic, group, sqs.Queue{Name: "source.fifo"}))
		publish(t, source, keyed("a", "a1"))
		ctx, stop := context.WithCancel(t.Context())
		bridge, ended := fanned(t, b), make(chan sqs.Bridged)
		go func() {
			done, _ := bridge.Bridge(ctx, sqs.Queue{Name: "source.fifo", DeduplicationIDs: "unique"}, topic)
			ended <- done
		}()
		await.Virtual(time.Second)
		unsubscribeAll(b)
		await.Virtual(time.Minute)
		publish(t, source, keyed("a", "a2"))
		await.Virtual(time.Minute)
		stop()
		if done := <-ended; done.Moved != 1 || fmt.Sprint(b.Left("source.fifo")) != "[a2]" {
			t.Errorf("the bridge moved %d messages and left %v, want that a2 stays", done.Moved, b.Left("source.fifo"))
		}
	})
}

func TestPublishNeedsAKnownSubscriptionUnlessTheTopicIsUnread(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := fakeaws.SNS{Broker: provisioned(t, nil, nil)}
		for i, c := range []struct {
			client sqs.TopicClient
			want   error
			text   string
		}{
			{fakeaws.SNS{Broker: fakeaws.New()}, transport.ErrTopicUnavailable, "has no subscription"},
			{unconfirmed{b}, transport.ErrTopicUnavailable, "has no subscription"},
			{unlisted{SNS: b}, transport.ErrTopicUnavailable, "sns:ListSubscriptionsByTopic"},
			{unlisted{SNS: b, hangs: true}, transport.ErrUnavailable, "sns:ListSubscriptionsByTopic"},
		} {
			tr := newTransport(t, b.Broker, sqs.WithFanout(c.client), sqs.WithCreate(), sqs.WithUnread("fines"))
			if err := tr.Publisher().Publish(topic, keyed("a", "1")); !errors.Is(err, c.want) || !strings.Contains(err.Error(), c.text) {
				t.Errorf("case %d: got %v, want %v with %q", i, err, c.want, c.text)
			}
			publish(t, newTransport(t, b.Broker, sqs.WithFanout(c.client), sqs.WithCreate(), sqs.WithUnread(topic)), keyed("a", "1"))
		}
	})
}

// The file names no topic, so check finds it in the outbox.
func TestCheckWarnsOfATopicWithoutASubscription(t *testing.T) {
	t.Parallel()
	b := fakeaws.New()
	b.AddTopic(ownTopic, nil)
	text := "service: shop\ntransport: sqs://?fanout=sns\noutboxes: {default: {migrate: true}}\n" +
		fmt.Sprintf("databases: {main: {url: %q}}\n", "sqlite://"+filepath.Join(t.TempDir(), "shop.db"))
	box := stack(t, b, text).Outbox("default")
	err := box.InTx(t.Context(), func(tx *sql.Tx) error {
		return box.Record(t.Context(), tx, event.NewTopic(topic, shipped{}), shipped{OrderID: "1"})
	})
	if err != nil {
		t.Fatal(err)
	}
	warns := func(client sqs.TopicClient, want string) {
		t.Helper()
		withClient := func() transport.Settings {
			s := driver(b)().(*sqs.Settings)
			s.TopicClient = client
			return s
		}
		cfg, err := config.Parse("seambus.yaml", []byte("version: 1\n"+text), config.WithEnvironment(nil), config.WithDrivers(withClient))
		if err != nil {
			t.Fatal(err)
		}
		found, err := config.Examine(t.Context(), cfg)
		ready := strings.Contains(fmt.Sprint(found.Seen), "sqs is ready")
		if err != nil || len(found.Warnings) != min(len(want), 1) || !strings.Contains(fmt.Sprint(found.Warnings), want) || ready != (want == "") {
			t.Errorf("got %+v and %v, want the warning %q", found, err, want)
		}
	}
	topics := fakeaws.SNS{Broker: b}
	warns(topics, "SNS topic orders.fifo has no subscription")
	warns(unlisted{SNS: topics}, "sns:ListSubscriptionsByTopic")
	plain := text
	text += "unread: [orders]\n"
	warns(topics, "")
	text = plain
	attached(t, b)
	warns(topics, "")
}
