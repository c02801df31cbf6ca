package bus_test

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/flow/clock"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport/memory"
)

// backlogOf returns n events of one order, numbered from 1.
func backlogOf(order int64, n uint64) (events []event.Event) {
	for i := range n {
		events = append(events, placedEvent(order, i+1))
	}
	return events
}

func TestOnlyASlowKeyThatFillsItsPartitionIsMoved(t *testing.T) {
	t.Parallel()
	testlevel.Long(t)
	const overWindow = 1050 // a partition of memory.Kafka reads 1,000 events ahead
	for name, c := range map[string]struct {
		events       uint64
		first, later time.Duration // of the busy key's calls
		concurrency  int
		moved        bool
	}{
		"slow":                    {overWindow, time.Second, time.Second, 8, true},
		"many short calls":        {1100, 50 * time.Millisecond, 50 * time.Millisecond, 8, true},
		"fast":                    {1300, 10 * time.Millisecond, 10 * time.Millisecond, 8, false},
		"fast after a long call":  {overWindow, 3 * time.Second, 10 * time.Millisecond, 8, false},
		"slow with a small queue": {20, time.Second, time.Second, 8, false},
		"slow with one worker":    {overWindow, time.Second, time.Second, 1, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				f := newFlow(t)
				b := newBus(t, newMemory(t, memory.WithStrict(memory.Kafka), memory.WithPartitions(1)), bus.WithInbox(f.in), bus.WithConcurrency(c.concurrency))
				var last atomic.Uint64
				var otherHandled atomic.Bool
				bus.Subscribe(b, f.topic, "sender", bus.Ignore[delivered](), bus.Call(func(ctx context.Context, e placed) (struct{}, error) {
					switch {
					case e.OrderID != 1:
						otherHandled.Store(true)
					case last.Swap(e.N) != e.N-1:
						t.Errorf("event %d is out of order", e.N)
					case e.N == 1:
						clock.Sleep(ctx, c.first)
					default:
						clock.Sleep(ctx, c.later)
					}
					return struct{}{}, nil
				}, nil))
				defer start(t, b).mustStop(t)
				if err := b.Publish(t.Context(), f.topic, append(backlogOf(1, c.events), placedEvent(2, 1))...); err != nil {
					t.Fatal(err)
				}
				await.Virtual(4500 * time.Millisecond)
				backlog, err := f.in.Backlog(t.Context())
				if moved := backlog.Held+backlog.Ready > 0; err != nil || moved != c.moved || moved && !otherHandled.Load() {
					t.Errorf("moved is %t, want %t; other key handled: %t; error: %v", moved, c.moved, otherHandled.Load(), err)
				}
				if err := b.Health(t.Context()); err != nil || backlog.HeldKeys != 0 {
					t.Errorf("the backlog is reported as a problem: %v, %d blocked keys", err, backlog.HeldKeys)
				}
			})
		})
	}
}

func TestStoredEventsFillBatchesWithoutWaitingInVain(t *testing.T) {
	t.Parallel()
	const each, batchWait = 20, time.Minute
	for _, keys := range []int{1, 5} {
		synctest.Test(t, func(t *testing.T) {
			f := newFlow(t)
			b := newBus(t, f.tr, bus.WithInbox(f.in), bus.WithBatchWait(batchWait))
			var mu sync.Mutex
			var sizes []int
			bus.HandleBatch(b, f.topic, "index", func(_ context.Context, events []placed) error {
				if slices.ContainsFunc(events, func(e placed) bool { return e.N == 1 }) {
					return bus.Permanent(errNoStock)
				}
				mu.Lock()
				defer mu.Unlock()
				sizes = append(sizes, len(events))
				return nil
			}, bus.Ignore[delivered]())
			defer start(t, b).mustStop(t)
			for order := range keys {
				if err := b.Publish(t.Context(), f.topic, backlogOf(int64(order+1), each+1)...); err != nil {
					t.Fatal(err)
				}
			}
			await.Virtual((each + 2) * batchWait)
			if _, err := f.in.Discard(t.Context(), inbox.Order{All: true, By: "ada", Why: "test"}); err != nil {
				t.Fatal(err)
			}
			await.Virtual(batchWait / 2)
			mu.Lock()
			defer mu.Unlock()
			if !slices.Equal(sizes, slices.Repeat([]int{keys}, each)) {
				t.Errorf("batch sizes for %d released keys are %v, want %d batches with one event per key", keys, sizes, each)
			}
		})
	}
}
