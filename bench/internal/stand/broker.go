package stand

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/transport"
)

var background = context.Background()

var errRefused = errors.New("the broker refuses this key")

// Broker is a broker that only waits and informs the ledger. So the experiments measure the code
// that sends to it.
type Broker struct {
	*Ledger
	// RoundTrip is the duration of a call. If Single is true, each call sends only one message.
	RoundTrip time.Duration
	Single    bool
	// Refuse returns true for keys whose messages the broker refuses.
	Refuse func(key string) bool
	// Skip returns true for keys that the ledger does not count.
	Skip func(key string) bool
	// OnMessage is called for each message before the ledger counts it.
	OnMessage func(name string)
	calls     atomic.Int64
}

// Publisher returns b. With it, Broker is a transport.
func (b *Broker) Publisher() message.Publisher { return b }

// Subscriber returns an error, because no experiment needs it.
func (b *Broker) Subscriber(transport.SubscriberConfig) (transport.Subscriber, error) {
	return nil, errors.New("this broker has no subscribers")
}

// Capabilities declares the broker as durable, so that relays mark rows at once.
func (b *Broker) Capabilities() transport.Capabilities {
	return transport.Capabilities{Name: "bench", Durable: true}
}

// Close does nothing.
func (b *Broker) Close() error { return nil }

// Calls returns the number of calls.
func (b *Broker) Calls() int64 { return b.calls.Load() }

// Publish accepts messages after a round trip.
func (b *Broker) Publish(topic string, msgs ...*message.Message) error {
	if !b.Single {
		b.wait()
	}
	var failures []transport.Failure
	for i, m := range msgs {
		if b.Single {
			b.wait()
		}
		switch {
		case b.Refuse != nil && b.Refuse(transport.Key(m)):
			failures = append(failures, transport.Failure{Index: i, ID: m.UUID, Err: errRefused})
		case b.Skip != nil && b.Skip(transport.Key(m)):
		default:
			b.take(m.UUID)
		}
	}
	if failures != nil {
		return &transport.PublishError{Topic: topic, Failures: failures}
	}
	return nil
}

// Take accepts one message in one call, for senders that do not use a publisher.
func (b *Broker) Take(name string) {
	b.wait()
	b.take(name)
}

func (b *Broker) take(name string) {
	if b.OnMessage != nil {
		b.OnMessage(name)
	}
	b.See(name)
}

func (b *Broker) wait() {
	b.calls.Add(1)
	if b.RoundTrip > 0 {
		time.Sleep(b.RoundTrip)
	}
}
