package erase_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/erase"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport/kafka"
)

func TestEventThatOnlyKafkaHasIsFoundAndNeverStored(t *testing.T) {
	t.Parallel()
	brokers := testlevel.Server(t, "SEAMBUS_TEST_KAFKA_BROKERS")
	s, ctx := newScene(t, dialecttest.SQLite(t)), t.Context()
	broker, err := kafka.New(ctx, strings.Split(brokers, ","), kafka.WithPrefix(rand.Text()+"-"), kafka.WithTopicCreation(kafka.TopicConfig{Partitions: 1}))
	s.must(err)
	t.Cleanup(func() { broker.Close() })
	b, err := bus.New(broker, bus.WithInbox(s.in), bus.WithLogger(s.logger))
	s.must(err)
	s.must(b.Publish(ctx, customers, moved{"a1", address}))
	await.Success(t, "a new broker has a coordinator for the group", func() error {
		return broker.Peek(ctx, customers.Name(), "billing", func(*message.Message) {})
	})

	billing := s.services()[1]
	billing.Logs, billing.Transport = nil, broker
	r, err := erase.Events(ctx, []erase.Service{billing}, signed(erase.Order{Keys: []string{"a"}, Unhandled: true}))
	if err != nil || !r.Complete || with(r, erase.Erased) != "a1" || !strings.Contains(fmt.Sprint(r.Brokers), ": the broker still has") {
		t.Fatalf("got %+v, %v", r, err)
	}
	s.must(b.Publish(ctx, customers, moved{Name: "a8"}))
	bus.Handle(b, customers, "billing", func(context.Context, moved) error { return bus.Permanent(os.ErrInvalid) })
	s.start(b.Run)
	s.awaitParked("a8:dead")
	s.wantNothingIn(s.billing)
}
