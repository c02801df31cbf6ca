package sqs

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/internal/testkit/await"
)

// The caller gives up its only message. The batcher must then stop its timer.
func TestNoTimerRunsAfterAPublishWasGivenUp(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBatcher(batchConfig{
			perLane: 1, parallel: 1, linger: defaultLinger, timeout: time.Second,
			call: func(context.Context, []*batchItem) (map[int]error, error) { return nil, nil },
		})
		defer b.close(t.Context())
		ctx := make(chan struct{})
		it := &batchItem{lane: "a", ctx: ctx, owner: b, done: func(error) {}}
		b.add(it)
		b.withdraw([]*batchItem{it}, ctx, context.Canceled)
		await.Virtual(time.Hour + time.Millisecond)
		b.mu.Lock()
		defer b.mu.Unlock()
		if b.timer.Stop() {
			t.Errorf("an hour later the timer runs still, every %v", defaultLinger)
		}
	})
}
