package sqs_test

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"

	"github.com/seambus/seambus/internal/testkit/fakeaws"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqs"
	"github.com/seambus/seambus/transport/transporttest"
)

func TestConformance(t *testing.T) {
	t.Parallel()
	transporttest.Run(t, withoutSNS(fakeaws.New))
}

func TestConformanceBehindSNS(t *testing.T) {
	t.Parallel()
	transporttest.Run(t, behindSNS(fakeaws.New))
}

func TestConformanceWithBadChoices(t *testing.T) {
	t.Parallel()
	transporttest.Run(t, withoutSNS(badChoices(t)))
}

func TestConformanceWithBadChoicesBehindSNS(t *testing.T) {
	t.Parallel()
	transporttest.Run(t, behindSNS(badChoices(t)))
}

var awsSeed = flag.Uint64("aws-seed", 0, "the seed of the fake of SQS and SNS; 0 takes a random one")

// badChoices returns a function that makes fakes with the delays that AWS documents.
func badChoices(t *testing.T) func() *fakeaws.Broker {
	t.Helper()
	seed := cmp.Or(*awsSeed, rand.Uint64())
	t.Logf("-aws-seed=%d", seed)
	var made atomic.Uint64
	return func() *fakeaws.Broker { return fakeaws.NewSeeded(seed+made.Add(1), time.Minute) }
}

func withoutSNS(newBroker func() *fakeaws.Broker) transporttest.Harness {
	return harness(newBroker, func(b *fakeaws.Broker) (transport.Transport, error) {
		return newStraight(b, sqs.WithCreate(), sqs.WithLease(10*time.Second))
	})
}

func behindSNS(newBroker func() *fakeaws.Broker) transporttest.Harness {
	h := harness(newBroker, func(b *fakeaws.Broker) (transport.Transport, error) {
		// One case publishes before its group exists.
		return sqs.New(b, sqs.WithFanout(fakeaws.SNS{Broker: b}), sqs.WithCreate(), sqs.WithLease(10*time.Second), sqs.WithUnread("*"))
	})
	h.Declares = append(h.Declares, transporttest.Beginning)
	return h
}

func TestGroupWithoutSNSCannotBeginWithNewMessages(t *testing.T) {
	t.Parallel()
	tr, err := sqs.New(fakeaws.New(), sqs.WithCreate(), sqs.WithSoleGroup("billing"))
	if err != nil {
		t.Fatal(err)
	}
	defer tr.Close()
	if _, err := tr.BeginWithNew(t.Context(), "orders", "billing"); !errors.Is(err, errors.ErrUnsupported) {
		t.Errorf("got %v, want a refusal", err)
	}
}

func harness(newBroker func() *fakeaws.Broker, open func(*fakeaws.Broker) (transport.Transport, error)) transporttest.Harness {
	return transporttest.Harness{
		Bubble: true,
		Unit:   time.Second,
		Declares: []transporttest.Feature{
			transporttest.Bytes, transporttest.Delay, transporttest.Deliveries, transporttest.Leases, transporttest.Crash, transporttest.Limits,
			transporttest.Lag, transporttest.Outage,
		},
		Open: func(_ context.Context, first transport.Transport) (transport.Transport, error) {
			if first == nil {
				return open(newBroker())
			}
			return open(broker(first))
		},
		ExpireLease: func(t transport.Transport, topic, group, id string) error {
			if !broker(t).Expire(topic+"_"+group, id) {
				return errors.New("no such delivery")
			}
			return nil
		},
		Disconnect: func(t transport.Transport) func() {
			broker(t).Inject(fakeaws.Faults{Latency: time.Hour})
			return func() { broker(t).Inject(fakeaws.Faults{}) }
		},
		Crash: func(t transport.Transport, group string) error {
			sqs.Crash(base(t), group)
			return nil
		},
	}
}
