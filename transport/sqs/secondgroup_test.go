package sqs_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/fakeaws"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqs"
)

func TestSecondGroupWithoutSNSIsRefused(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := fakeaws.New()
		start := func(group string, q sqs.Queue) error {
			return subscribe(t, newTransport(t, b, sqs.WithCreate(), sqs.WithQueue(topic, group, q)), group)
		}
		starts := func(what, group string, q sqs.Queue) {
			t.Helper()
			if err := start(group, q); err != nil {
				t.Errorf("%s: %v", what, err)
			}
		}
		for _, other := range []string{"orders_old_dead.fifo", "orders_standard", "orders-eu_mail.fifo", "staging-orders_mail.fifo"} {
			b.MustCreate(other, nil)
		}
		starts("the first deployment", "billing", sqs.Queue{})
		await.Virtual(time.Second)

		wantError(t, start("mail", sqs.Queue{}), `"orders_billing.fifo"`, "fanout: sns", "{orders/mail: {name: orders_mail.fifo}}")
		_, err := driver(b)().(*sqs.Settings).Plan(t.Context(), transport.Needs{Subscriptions: []transport.Subscription{{Topic: topic, Group: "mail"}}})
		wantError(t, err, `"orders_billing.fifo"`)
		if slices.Contains(b.Queues(), "orders_mail.fifo") {
			t.Error("the refused group has left a queue")
		}
		b.MustCreate("orders_mail.fifo", nil)
		wantError(t, start("mail", sqs.Queue{}), `"orders_billing.fifo"`)

		starts("a canary or a rollback of the first group", "billing", sqs.Queue{})
		starts("a renamed group", "mail", sqs.Queue{Name: "orders_mail.fifo"})
		if err := subscribe(t, fanned(t, b), "mail"); err != nil {
			t.Errorf("a change to SNS: %v", err)
		}
		deny(b, "ListQueues")
		starts("without the right to list queues", "mail", sqs.Queue{})
		b.Inject(fakeaws.Faults{})
		b.Delete("orders_billing.fifo")
		starts("after the first group has retired", "mail", sqs.Queue{})
	})
}

// SQS counts a queue's age in seconds, and a tool for infrastructure creates several in one.
func TestGroupsWhoseQueuesHaveTheSameAgeAreBothRefused(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := fakeaws.New()
		b.MustCreate("orders_billing.fifo", nil)
		b.MustCreate("orders_mail.fifo", nil)
		for _, group := range []string{"billing", "mail"} {
			wantError(t, subscribe(t, newTransport(t, b, sqs.WithQueue(topic, group, sqs.Queue{})), group), "fanout: sns")
		}
	})
}

func TestTargetOfARedrivePolicyIsNotAnotherGroup(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := fakeaws.New()
		b.MustCreate("orders_dlq.fifo", nil)
		await.Virtual(time.Second)
		b.MustCreate(queue, map[string]string{"RedrivePolicy": `{"deadLetterTargetArn":"` + b.Attributes("orders_dlq.fifo")["QueueArn"] + `","maxReceiveCount":1000}`})
		if err := subscribe(t, open(t, b), group); err != nil {
			t.Error(err)
		}
	})
}
