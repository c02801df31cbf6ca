//go:build unix

package nats

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"testing"

	"github.com/seambus/seambus/internal/flow/readahead"
	"github.com/seambus/seambus/internal/flow/subscribing"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/backlogtest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/delivery"
)

func TestBacklogKeepsToTheBudget(t *testing.T) {
	t.Parallel()
	testlevel.Nightly(t)
	backlogtest.Run(t, func(t *testing.T, partitions, maxWaiting int) (string, transport.Transport) {
		s := newServer(t, "").settings()
		s.Create.Partitions, s.MaxWaiting = partitions, cmp.Or(maxWaiting, s.MaxWaiting)
		return "documents", open(t, s)
	})
}

// Many workers, as batches have, would otherwise let a partition hold hundreds of large messages.
func TestPartitionIsFullAtEightMiB(t *testing.T) {
	t.Parallel()
	const size = 1 << 20
	l := &lease{m: &member{t: &natsTransport{settings: *Defaults()}}, unfinished: make(map[uint64]struct{}), active: t.Context()}
	engine := delivery.New("nats", func(_ context.Context, sub *delivery.Subscription) (delivery.Source, error) {
		l.memory = sub.ReadAhead(t.Context(), defaultMaxWaiting)
		return nil, errors.ErrUnsupported // the test needs only the memory
	}, nil)
	defer engine.Close()
	sub, err := engine.Subscriber(transport.SubscriberConfig{Group: "billing", Concurrency: 400})
	must(t, err)
	_, _ = sub.Subscribe(t.Context(), "orders")
	for range 2 {
		var held []*record
		for l.pullSize() > 0 {
			r := &record{seq: l.read + 1, bytes: size}
			l.advance(r.seq, r)
			held = append(held, r)
		}
		if len(held) != 8 {
			t.Errorf("the partition holds %d messages of 1 MiB, want 8", len(held))
		}
		for _, r := range held {
			l.handlers++
			l.settle(r, true)
		}
	}
}

func TestMaxWaitingWithItsDefaultValueReplacesTheBudget(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	const events = 50
	s := newServer(t, "").settings()
	s.Create.Partitions = 1
	tr, err := s.Open(readahead.WithMaxWaitingSet(t.Context()), transport.Needs{})
	must(t, err)
	defer tr.Close()
	sub, err := tr.Subscriber(transport.SubscriberConfig{Group: "billing", Concurrency: 2})
	must(t, err)
	out, err := sub.Subscribe(subscribing.With(t.Context(), subscribing.Options{Budget: readahead.New(1)}), "orders")
	must(t, err)
	for round := range 2 {
		for i := range events {
			must(t, tr.Publisher().Publish("orders", keyed("slow", strconv.Itoa(round*events+i))))
		}
		slow := await.Receive(t, "the slow key", out)
		must(t, tr.Publisher().Publish("orders", keyed("other", "other"+strconv.Itoa(round))))
		await.Receive(t, "another key", out).Ack()
		slow.Ack()
		for range events - 1 {
			await.Receive(t, "the slow key", out).Ack()
		}
	}
}
