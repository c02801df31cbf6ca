package sqs_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/internal/testkit/fakeaws"
	"github.com/seambus/seambus/transport/sqs"
)

// The caller gives up a publish that waits for others to share its call. Later messages of the same
// group must still be sent in order, each in its own call, since in one call a message could
// overtake an earlier one that fails.
func TestGivenUpPublishDoesNotStopItsGroup(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := fakeaws.New()
		tr := open(t, b, sqs.WithLinger(10*time.Millisecond))
		publish(t, tr, keyed("k", "first")) // finds the queue
		before := b.Calls()["SendMessageBatch"]

		ctx, cancel := context.WithCancel(t.Context())
		gaveUp := keyed("k", "given up")
		gaveUp.SetContext(ctx)
		done := make(chan error, 1)
		go func() { done <- tr.Publisher().Publish(topic, gaveUp) }()
		synctest.Wait()
		cancel()
		if err := <-done; !errors.Is(err, context.Canceled) {
			t.Fatalf("Publish = %v, want context.Canceled", err)
		}
		var wg sync.WaitGroup
		for i := range 3 {
			wg.Go(func() {
				if err := tr.Publisher().Publish(topic, keyed("k", fmt.Sprint(i))); err != nil {
					t.Error(err)
				}
			})
			synctest.Wait()
		}
		wg.Wait()
		if n := b.Calls()["SendMessageBatch"] - before; n != 3 {
			t.Errorf("three messages of one group took %d calls, want one each", n)
		}
		sub, msgs := join(t, tr, 1)
		for _, id := range []string{"first", "0", "1", "2"} {
			expect(t, msgs, id).Ack()
		}
		if err := sub.Close(); err != nil {
			t.Error(err)
		}
	})
}
