package watermillsqs_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/wmtest"
)

// latency is how long a call of [distant] needs to reach the queue.
const latency = 10 * time.Millisecond

// distant is SQS behind a network. A call that has begun reaches the queue and runs to its end, even
// if its caller has cancelled it. A renewal of a lease is slower than other calls.
func distant(t *testing.T, q *fakeSQS) call {
	t.Cleanup(func() { await.Virtual(time.Minute) }) // until the cancelled calls have ended
	return func(ctx context.Context, input any) (any, error) {
		var output any
		var err error
		answered := make(chan struct{})
		go func() {
			defer close(answered)
			if in, ok := input.(*awssqs.ChangeMessageVisibilityInput); ok && in.VisibilityTimeout == int32(longLease.Seconds()) {
				await.Work(time.Second)
			}
			await.Work(latency)
			output, err = q.answer(context.WithoutCancel(ctx), input)
		}()
		select {
		case <-answered:
			return output, err
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

const longLease = time.Hour

// stopMember lets a member stop after it has held a1 for some time. Then another member must get all
// messages within the limit.
func stopMember(t *testing.T, receivers int, held, limit time.Duration, ids ...string) {
	t.Helper()
	q := newFakeSQS()
	s := settingsOn(distant(t, q))
	s.Lease = longLease
	s.Receivers = receivers
	stopping, other := wmtest.Open(t, s, transport.Needs{}), wmtest.Open(t, settingsOn(q.answer), transport.Needs{})
	for _, id := range ids {
		wmtest.Must(t, other.Publisher().Publish(wmtest.Topic, wmtest.Event(id)))
	}
	sub, messages := wmtest.Join(t, stopping)
	wmtest.Next(t, messages, "a1")
	await.Virtual(held)
	wmtest.Must(t, sub.Close())

	await.Virtual(limit) // without other polls, which could save a message from a cancelled one
	_, messages = wmtest.Join(t, other)
	for range ids {
		select {
		case msg := <-messages:
			msg.Ack()
		case <-time.After(time.Millisecond):
			t.Fatalf("a message is invisible %v after the shutdown", limit)
		}
	}
}

// After Close, Watermill's loop chooses at random between its end and another receive call. In each
// round it makes the call with a chance of at least one in three.
func TestClosedSubscriberReceivesNoMore(t *testing.T) {
	t.Parallel()
	for round := 0; round < 50 && !t.Failed(); round++ {
		synctest.Test(t, func(t *testing.T) { stopMember(t, 1, 0, 2*latency, "a1", "b1") })
	}
}

func TestCancelledPollsDoNotTakeAReturnedMessage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { stopMember(t, 8, time.Second, 21*time.Second, "a1") })
}

func TestLateRenewalDoesNotHideAReturnedMessage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { stopMember(t, 1, longLease/4+latency, 2*time.Second, "a1") })
}
