package sqs_test

import (
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/fakeaws"
)

const (
	costGroups = 50
	callCost   = 5 * time.Millisecond // added to every call
	workCost   = 2 * time.Millisecond // of a handler
)

// AWS charges for each call. With full batches an event needs 0.3 calls: one tenth of a call each
// to send, receive and delete it. Some batches are not full, so the test allows 0.4. Watermill-aws
// needs three.
func TestCallsPerEvent(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const events = 2000
		b := fakeaws.New()
		tr := open(t, b)
		publish(t, tr, keyed("warm", "warm"))
		_, msgs := join(t, tr, 64)
		receive(msgs, time.Minute).Ack()
		await.Virtual(time.Second)
		b.Inject(fakeaws.Faults{Latency: callCost})
		before := total(b)
		began := time.Now()
		var handled sync.WaitGroup
		handled.Add(events)
		go func() {
			for m := range msgs {
				go func() {
					await.Work(workCost)
					m.Ack()
					handled.Done()
				}()
			}
		}()
		for n := range events / costGroups {
			var batch []*message.Message
			for g := range costGroups {
				batch = append(batch, keyed(fmt.Sprint(g), fmt.Sprintf("%d/%d", g, n)))
			}
			publish(t, tr, batch...)
		}
		handled.Wait()
		took := time.Since(began)
		await.Virtual(time.Second)
		perEvent := float64(total(b)-before) / events
		t.Logf("%.3f calls per event, %.0f events/s (virtual); %v", perEvent, events/took.Seconds(), b.Calls())
		if perEvent > 0.4 {
			t.Errorf("%.3f calls per event, want at most 0.4: %v", perEvent, b.Calls())
		}
	})
}

func total(b *fakeaws.Broker) int {
	n := 0
	for _, calls := range b.Calls() {
		n += calls
	}
	return n
}
