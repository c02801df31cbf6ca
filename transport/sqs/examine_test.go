package sqs_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"

	"github.com/seambus/seambus/internal/testkit/fakeaws"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqs"
)

// Examine reports missing queues and topics, except those that the program would create at its
// start. Examine itself creates nothing.
func TestExamineReportsWhatIsMissingAndCreatesNothing(t *testing.T) {
	t.Parallel()
	needs := transport.Needs{
		Subscriptions: []transport.Subscription{{Topic: "orders", Group: "billing"}}, Publishes: []string{"orders"},
		DeadLetters: []string{"orders_billing_dead"}, Logger: slog.New(slog.DiscardHandler),
	}
	b := fakeaws.New()
	settings := func(fanout string, create bool) *sqs.Settings {
		s := driver(b)().(*sqs.Settings)
		s.Fanout, s.Create, s.Alter, s.SoleGroup = fanout, create, true, "billing"
		return s
	}
	wantError(t, settings("", false).Examine(t.Context(), needs), `queue "orders_billing.fifo" does not exist`, `queue "orders_billing_dead.fifo" does not exist`)
	wantError(t, settings("sns", false).Examine(t.Context(), needs), `queue "orders_billing.fifo" does not exist`, `SNS topic "orders.fifo" does not exist`)
	for _, fanout := range []string{"", "sns"} {
		if err := settings(fanout, true).Examine(t.Context(), needs); err != nil {
			t.Errorf("%q: %v, though all would be created", fanout, err)
		}
	}
	others := settings("", true)
	others.Queues = map[string]sqs.QueueSettings{"orders/billing": {Name: "php.fifo", External: true}}
	wantError(t, others.Examine(t.Context(), needs), `queue "php.fifo" does not exist; it is external`)
	if queues := b.Queues(); len(queues) != 0 {
		t.Errorf("%v were created", queues)
	}

	s := stack(t, b, "transport: {sqs: {create: true, fanout: sns}}\nsubscriptions: {orders/billing: {}}\n")
	sub, err := s.Transport().Subscriber(transport.SubscriberConfig{Group: "billing"})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := sub.Subscribe(context.WithoutCancel(t.Context()), "orders"); err != nil {
		t.Fatal(err)
	}
	needs.DeadLetters = nil
	before := b.Calls()
	if err := settings("sns", false).Examine(t.Context(), needs); err != nil {
		t.Errorf("all is there: %v", err)
	}
	for _, op := range []string{"CreateQueue", "SetQueueAttributes", "CreateTopic", "Subscribe", "SetSubscriptionAttributes"} {
		if after := b.Calls(); after[op] != before[op] {
			t.Errorf("%s was called", op)
		}
	}
	if err := sub.Close(); err != nil {
		t.Error(err)
	}
}

// Even with create, no queue can be created for a topic whose group is unknown. Examine must report
// such a topic.
func TestExamineReportsTopicsWithoutAQueue(t *testing.T) {
	t.Parallel()
	needs := transport.Needs{
		Subscriptions: []transport.Subscription{{Topic: "orders", Group: "billing"}}, Publishes: []string{"orders", "payments"},
		Logger: slog.New(slog.DiscardHandler),
	}
	s := driver(fakeaws.New())().(*sqs.Settings)
	s.Create = true
	err := s.Examine(t.Context(), needs)
	wantError(t, err, `no queue is known for topic "payments"`, "sole_group or fanout")
	if strings.Contains(err.Error(), `"orders"`) {
		t.Errorf("orders has a queue: %v", err)
	}
}

// unanswering never answers a request for a queue's URL.
type unanswering struct{ sqs.Client }

func (unanswering) GetQueueUrl(ctx context.Context, _ *awssqs.GetQueueUrlInput, _ ...func(*awssqs.Options)) (*awssqs.GetQueueUrlOutput, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

// If the endpoint does not answer, there is one error, which names the call.
func TestExamineReportsTheCallThatHadNoAnswer(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		s := driver(fakeaws.New())().(*sqs.Settings)
		s.Client = unanswering{}
		err := s.Examine(ctx, transport.Needs{
			Subscriptions: []transport.Subscription{{Topic: "orders", Group: "billing"}, {Topic: "stock", Group: "billing"}},
			Logger:        slog.New(slog.DiscardHandler),
		})
		wantError(t, err, `look up queue "orders_billing.fifo"`)
		if !errors.Is(err, context.DeadlineExceeded) || strings.Contains(err.Error(), "\n") {
			t.Errorf("want one error of the context, got %v", err)
		}
	})
}

// Queues from before August 2025 accept only 256 KiB. With alter: true the service raises the limit
// at its start, so `seambus check` must not report an error.
func TestCheckAcceptsWhatAlterWouldCorrect(t *testing.T) {
	t.Parallel()
	b := fakeaws.New()
	b.MustCreate("orders_billing.fifo", map[string]string{"MaximumMessageSize": "262144"})
	s := driver(b)().(*sqs.Settings)
	s.Alter = true
	needs := transport.Needs{Subscriptions: []transport.Subscription{{Topic: "orders", Group: "billing"}}, Logger: slog.New(slog.DiscardHandler)}
	if err := s.Examine(t.Context(), needs); err != nil {
		t.Errorf("check: %v", err)
	}
	if got := b.Attributes("orders_billing.fifo")["MaximumMessageSize"]; got != "262144" {
		t.Errorf("check altered the queue: %s", got)
	}
}

func needsOfTopics(n int) transport.Needs {
	needs := transport.Needs{Logger: slog.New(slog.DiscardHandler)}
	for i := range n {
		needs.Subscriptions = append(needs.Subscriptions, transport.Subscription{Topic: fmt.Sprint("topic", i), Group: "billing"})
	}
	return needs
}

// The fake lists two SNS topics on a page, so a listing for each topic would need 110 calls.
func TestCommandsLookUpTwentyDistantTopicsTogether(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := fakeaws.New()
		b.Inject(fakeaws.Faults{Latency: 100 * time.Millisecond})
		s := driver(b)().(*sqs.Settings)
		s.Fanout = "sns"
		for _, command := range []func(context.Context, transport.Needs) error{s.CreateMissing, s.Examine} {
			began, before := time.Now(), b.Calls()["ListTopics"]
			err := command(t.Context(), needsOfTopics(20))
			if took, calls := time.Since(began), b.Calls()["ListTopics"]-before; err != nil || took > 8*time.Second || calls > 70 {
				t.Errorf("got %v after %v and %d pages of topics, want at most 8s and 70", err, took, calls)
			}
		}
	})
}

// A comparison of services identifies each topic twice, and has 20 seconds for all.
func TestIdentifyUsesEarlierListingsOfTopics(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, needs := fakeaws.New(), needsOfTopics(20)
		s := driver(b)().(*sqs.Settings)
		s.Fanout = "sns"
		if err := s.CreateMissing(t.Context(), needs); err != nil {
			t.Fatal(err)
		}
		tr, err := s.Open(t.Context(), needsOfTopics(0))
		if err != nil {
			t.Fatal(err)
		}
		defer tr.Close()
		before := b.Calls()["ListTopics"]
		for _, sub := range needs.Subscriptions {
			for _, group := range []string{sub.Group, ""} {
				id, err := tr.(transport.Identifier).Identify(t.Context(), sub.Topic, group)
				if err != nil || !strings.HasSuffix(id.Topic, ":"+sub.Topic+".fifo") {
					t.Errorf("got %+v and %v, want the ARN of %s", id, err, sub.Topic)
				}
			}
		}
		if pages := b.Calls()["ListTopics"] - before; pages > 55 {
			t.Errorf("got %d pages of topics, want at most 55, because each listing must reach a new page", pages)
		}
	})
}

func TestTwentySlowLookupsBeginInASecond(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := fakeaws.New()
		b.Inject(fakeaws.Faults{Latency: 40 * time.Millisecond})
		ctx, cancel := context.WithTimeout(t.Context(), 990*time.Millisecond)
		defer cancel()
		s := driver(b)().(*sqs.Settings)
		s.SoleGroup = "billing"
		err := s.CreateMissing(ctx, needsOfTopics(60))
		if n := b.Calls()["CreateQueue"]; n < 19 || n > 20 {
			t.Errorf("%d queues were created, want about 20: %v", n, err)
		}
	})
}
