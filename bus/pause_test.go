package bus_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport/memory"
)

// pauseJournal records the handler calls, in order.
type pauseJournal struct {
	mu   sync.Mutex
	seen []string
}

func (j *pauseJournal) add(s string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.seen = append(j.seen, s)
}

func (j *pauseJournal) all() []string {
	j.mu.Lock()
	defer j.mu.Unlock()
	return slices.Clone(j.seen)
}

// A paused subscription handles no event, even if its leases expire meanwhile. Another subscription
// continues. After Resume the events are handled in order, each once and at its first attempt.
func TestPauseHoldsOneSubscriptionAndResumeLosesNothing(t *testing.T) {
	t.Parallel()
	onEveryMode(t, func(t *testing.T, tr *memory.Transport) {
		b, topic := newBus(t, tr), orders()
		var paused, other pauseJournal
		for group, j := range map[string]*pauseJournal{"fulfillment": &paused, "billing": &other} {
			bus.Handle(b, topic, group, func(_ context.Context, e placed) error {
				j.add(e.PartitionKey())
				return nil
			}, bus.Ignore[delivered]())
		}
		if err := b.Pause(topic, "fulfillment"); err != nil {
			t.Fatal(err)
		}
		r := start(t, b)
		var want []string
		for i := range 200 {
			want = append(want, "7")
			if err := b.Publish(t.Context(), topic, placed{OrderID: 7}); err != nil {
				t.Fatal(i, err)
			}
		}
		await.Virtual(2 * time.Hour)
		if got := paused.all(); len(got) != 0 {
			t.Errorf("handled %d events while paused", len(got))
		}
		if got := other.all(); len(got) != len(want) {
			t.Errorf("the other group handled %d events, want %d", len(got), len(want))
		}
		if err := errors.Join(b.Resume(topic, "fulfillment"), b.Resume(topic, "fulfillment")); err != nil {
			t.Fatal(err)
		}
		await.Virtual(time.Hour)
		if got := paused.all(); !slices.Equal(got, want) {
			t.Errorf("handled %d events after the pause, want %d", len(got), len(want))
		}
		if err := r.stop(); err != nil {
			t.Error(err)
		}
	})
}

// When a subscription is paused, the running handler finishes. A shutdown during the pause returns
// at once, counts no attempt, and leaves all other events to the next process.
func TestShutdownWhilePausedLeavesTheRestUntouched(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		tr, topic, dead := newMemory(t), orders(), new(letters)
		var j pauseJournal
		handle := func(b *bus.Bus) {
			bus.Handle(b, topic, "fulfillment", func(_ context.Context, e placed) error {
				await.Work(time.Second)
				j.add(fmt.Sprint(e.OrderID))
				return nil
			}, bus.Ignore[delivered](), bus.WithDeadLetters(dead))
		}
		b := newBus(t, tr)
		handle(b)
		r := start(t, b)
		for range 3 {
			if err := b.Publish(t.Context(), topic, placed{OrderID: 1}); err != nil {
				t.Fatal(err)
			}
		}
		synctest.Wait() // the first is in its handler
		if err := b.Pause(topic, "fulfillment"); err != nil {
			t.Fatal(err)
		}
		await.Virtual(time.Minute)
		if got := j.all(); len(got) != 1 {
			t.Errorf("handled %v, want what ran when the pause began", got)
		}
		began := time.Now()
		if err := r.stop(); err != nil || time.Since(began) > time.Second {
			t.Errorf("stop took %v: %v", time.Since(began), err)
		}
		again := newBus(t, tr)
		handle(again)
		r = start(t, again)
		await.Virtual(time.Minute)
		if got := j.all(); len(got) != 3 || len(dead.all) != 0 {
			t.Errorf("handled %v, %d dead letters; want all three", got, len(dead.all))
		}
		if err := r.stop(); err != nil {
			t.Error(err)
		}
	})
}

func TestPauseAndResumeRefuseUnknownSubscriptions(t *testing.T) {
	t.Parallel()
	b, topic := newBus(t, newMemory(t)), orders()
	if err := b.Pause(topic, "unknown"); !errors.Is(err, bus.ErrUnknownSubscription) {
		t.Errorf("Pause = %v", err)
	}
	if err := b.Resume(topic, "unknown"); !errors.Is(err, bus.ErrUnknownSubscription) {
		t.Errorf("Resume = %v", err)
	}
	if err := b.Pause(nil, "unknown"); err == nil {
		t.Error("Pause accepted no topic")
	}
}

// The subscription is paused and resumed a hundred times while events arrive. No event may be lost
// or handled twice.
func TestPauseAndResumeAtAnyTime(t *testing.T) {
	t.Parallel()
	b, topic := newBus(t, newMemory(t)), orders()
	var j pauseJournal
	bus.Handle(b, topic, "fulfillment", func(_ context.Context, e placed) error {
		j.add(e.PartitionKey())
		return nil
	}, bus.Ignore[delivered]())
	r := start(t, b)
	var wg sync.WaitGroup
	wg.Go(func() {
		for range 100 {
			if err := errors.Join(b.Pause(topic, "fulfillment"), b.Resume(topic, "fulfillment")); err != nil {
				t.Error(err)
			}
		}
	})
	for i := range int64(500) {
		if err := b.Publish(t.Context(), topic, placed{OrderID: i}); err != nil {
			t.Fatal(err)
		}
	}
	wg.Wait()
	await.That(t, "500 events are handled", func() bool { return len(j.all()) >= 500 })
	if err := r.stop(); err != nil {
		t.Error(err)
	}
	got := j.all()
	slices.Sort(got)
	if len(got) != 500 || len(slices.Compact(got)) != 500 {
		t.Errorf("handled %d events, %d different, want 500", len(got), len(slices.Compact(got)))
	}
}
