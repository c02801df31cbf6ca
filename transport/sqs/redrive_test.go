package sqs_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/fakeaws"
	"github.com/seambus/seambus/middleware"
)

const deadQueue = "native-dead.fifo"

// redrives creates the group's queue with a redrive policy, as the transport's error message
// recommends it: SQS moves a message to the dead-letter queue after 1000 receives.
func redrives(b *fakeaws.Broker) {
	b.MustCreate(deadQueue, nil)
	b.MustCreate(queue, map[string]string{
		"RedrivePolicy": fmt.Sprintf(`{"deadLetterTargetArn":%q,"maxReceiveCount":1000}`, b.Attributes(deadQueue)["QueueArn"]),
	})
}

// outage is an inbox whose database is unavailable until the given time.
type outage struct {
	middleware.AttemptStore
	until time.Time
}

func (o outage) Begin(ctx context.Context, k middleware.Key) (int, error) {
	if time.Now().Before(o.until) {
		return 0, errors.New("connection refused")
	}
	return o.AttemptStore.Begin(ctx, k)
}

// While the inbox's database is unavailable, messages are received again and again. They must not
// reach the limit of 1000 receives.
func TestDatabaseOutageMovesNothingToTheNativeDeadQueue(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := fakeaws.New()
		redrives(b)
		tr := open(t, b)
		_, msgs := join(t, tr, 4)
		retry, err := middleware.Retry(middleware.RetryPolicy{})
		if err != nil {
			t.Fatal(err)
		}
		var handled []string
		handler := retry(middleware.Attempts(outage{middleware.NewMemoryAttempts(), time.Now().Add(20 * time.Minute)})(
			func(m *message.Message) ([]*message.Message, error) {
				handled = append(handled, m.UUID)
				return nil, nil
			}))
		publish(t, tr, keyed("a", "a1"), keyed("a", "a2"))
		for len(b.Left(queue)) > 0 {
			m := receive(msgs, time.Hour)
			if m == nil {
				break
			}
			if _, err := handler(m); err != nil {
				m.Nack()
			} else {
				m.Ack()
			}
			await.Virtual(10 * time.Millisecond)
		}
		if dead := b.Left(deadQueue); len(dead) > 0 || len(handled) != 2 {
			t.Errorf("handled %v; SQS moved %v to the dead-letter queue", handled, dead)
		}
	})
}

// Ten events of one key each fail eleven times and are acked at the twelfth attempt. The last event
// waits through all the attempts before it, and must not reach the limit of 1000 receives.
func TestTwelveAttemptsMoveNothingToTheNativeDeadQueue(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := fakeaws.New()
		redrives(b)
		tr := open(t, b)
		for i := range 10 {
			publish(t, tr, keyed("a", fmt.Sprintf("a%d", i)))
		}
		_, msgs := join(t, tr, 16)
		calls := make(map[string]int)
		for len(b.Left(queue)) > 0 {
			m := receive(msgs, time.Hour)
			if m == nil {
				break
			}
			if calls[m.UUID]++; calls[m.UUID] < 12 {
				delayed(m, time.Second)
				m.Nack()
			} else {
				m.Ack()
			}
			await.Virtual(10 * time.Millisecond)
		}
		if dead := b.Left(deadQueue); len(dead) > 0 {
			t.Errorf("SQS moved %v to the dead-letter queue; a9 was handled %d times, want 12", dead, calls["a9"])
		}
	})
}
