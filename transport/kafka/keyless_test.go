package kafka_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/flow/subscribing"
	"github.com/seambus/seambus/internal/testkit/await"
)

func TestRecordsWithoutAKeyRunInParallelUnlessTheyMayRelyOnOnePartition(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	for name, s := range map[string]struct {
		partitions int32
		anyOrder   bool
		headers    []kgo.RecordHeader
	}{
		"two partitions":    {partitions: 2},
		"any order":         {partitions: 1, anyOrder: true},
		"whole CloudEvents": {partitions: 1, headers: []kgo.RecordHeader{{Key: "content-type", Value: []byte("application/cloudevents+json")}}},
		"CloudEvents":       {partitions: 1, headers: []kgo.RecordHeader{{Key: event.MetaSpecVersion, Value: []byte("1.0")}}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			topic := c.mustTopic(t, s.partitions)
			for range 3 { // so that two share a partition
				c.produce(t, &kgo.Record{Topic: topic, Headers: s.headers})
			}
			_, msgs := joinWith(subscribing.With(t.Context(), subscribing.Options{AnyOrder: s.anyOrder}), t, c.open(t), topic, unique("g-"), 4)
			for _, msg := range []*message.Message{next(t, msgs), next(t, msgs), next(t, msgs)} {
				msg.Ack()
			}
		})
	}
}

// The first record waits in the inbox for its retry, and the second one becomes a dead letter. The decoder
// gives falling versions, which belong to different aggregates.
func TestRecordsWithoutAKeyKeepTheOrderOfOnePartition(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	topic := c.mustTopic(t, 1)
	for _, body := range []string{"slow", "bad", "c", "dd", "e"} {
		c.produce(t, &kgo.Record{Topic: topic, Value: []byte(body)})
	}
	b, err := bus.New(c.open(t), bus.WithInbox(bustest.New(t).Inbox()))
	if err != nil {
		t.Fatal(err)
	}
	var (
		mu    sync.Mutex
		calls []string
	)
	decode := func(msg *message.Message) (*event.Envelope, error) {
		return &event.Envelope{ID: msg.UUID, Data: msg.Payload, Version: uint64(len(msg.Payload)), HasVersion: true}, nil
	}
	bus.Subscribe(b, event.NewTopic(topic), unique("g-"), bus.WithDecoder(decode), bus.WithOnDead(bus.HoldKey), bus.OnAny(func(_ context.Context, e *event.Envelope) error {
		mu.Lock()
		defer mu.Unlock()
		switch calls = append(calls, string(e.Data)); {
		case len(calls) == 1:
			return bus.RetryAfter(errors.New("not yet"), 3*time.Second)
		case string(e.Data) == "bad":
			return bus.Permanent(errors.New("never"))
		}
		return nil
	}))
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- b.Run(ctx) }()
	want := []string{"slow", "slow", "bad", "c", "dd", "e"}
	await.Success(t, "all records are tried", func() error {
		mu.Lock()
		defer mu.Unlock()
		if len(calls) < len(want) {
			return fmt.Errorf("calls: %q", calls)
		}
		return nil
	})
	stop()
	if err := <-ended; err != nil || !slices.Equal(calls, want) {
		t.Errorf("calls: %q, %v, want %q", calls, err, want)
	}
}
