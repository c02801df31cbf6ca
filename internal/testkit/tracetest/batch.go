package tracetest

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport"
)

type counted struct {
	Key string `json:"key"`
	N   int    `json:"n"`
}

func (counted) EventType() string      { return "counted" }
func (e counted) PartitionKey() string { return e.Key }

// Batches handles events of many keys in batches, some of which fail. It fails the test unless each
// event is handled once, in the order of its key.
func Batches(t *testing.T, tr transport.Transport, topic string) {
	t.Helper()
	const keys, each = 20, 5
	b, err := bus.New(tr)
	if err != nil {
		t.Fatal(err)
	}
	of := event.NewTopic(topic, counted{})
	var mu sync.Mutex
	handled, failed, calls, left := make(map[string]int), make(map[counted]bool), 0, keys*each
	all := make(chan struct{})
	bus.HandleBatch(b, of, "fulfillment", func(_ context.Context, batch []counted) error {
		mu.Lock()
		defer mu.Unlock()
		calls++
		for _, e := range batch {
			if e.N == 2 && e.Key == "7" && !failed[e] {
				failed[e] = true
				return bus.RetryAfter(errors.New("not yet"), 10*time.Millisecond)
			}
		}
		for _, e := range batch {
			if e.N != handled[e.Key] {
				t.Errorf("key %s: event %d came after %d", e.Key, e.N, handled[e.Key])
			}
			handled[e.Key] = e.N + 1
			if left--; left == 0 {
				close(all)
			}
		}
		return nil
	})
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	ended := make(chan error, 1)
	go func() { ended <- b.Run(ctx) }()
	<-b.Ready()
	var events []event.Event
	for n := range each {
		for k := range keys {
			events = append(events, counted{strconv.Itoa(k), n})
		}
	}
	if err := b.Publish(ctx, of, events...); err != nil {
		t.Error(err)
	}
	await.Receive(t, "all events are handled", all)
	stop()
	if err := <-ended; err != nil {
		t.Error(err)
	}
	if calls >= keys*each {
		t.Errorf("%d calls for %d events", calls, keys*each)
	}
}
