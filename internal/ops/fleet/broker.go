package fleet

import (
	"context"
	"maps"
	"sync"
	"sync/atomic"

	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/transport"
)

// Broker is the connection to the broker of a [Service]. After an error it connects again, because a
// password may have changed. It is safe for concurrent use.
type Broker struct {
	// Name tells the broker from those of other services, as in package verify. It may be empty.
	Name string
	// Open connects, and List checks the connection and returns the groups that the broker can list. Both
	// are nil for a transport that a program owns.
	Open func(context.Context) (_ transport.Transport, closeIt func() error, _ error)
	List func(context.Context, broker.Transport) ([]transport.Subscription, error)

	failed  atomic.Bool
	mu      sync.Mutex
	opened  broker.Transport
	closeIt func() error // nil unless Open has succeeded
}

// WithBroker returns s with a broker that a program owns, and with its routes.
func (s Service) WithBroker(t broker.Transport) Service {
	s.Broker = &Broker{opened: t}
	if r := t.Routes(); r != nil {
		s.Routes = map[string]broker.Route{"": r.Route("")}
		maps.Copy(s.Routes, r.Listed())
	}
	return s
}

// Connect connects if that is needed, and returns the transport.
func (b *Broker) Connect(ctx context.Context) (broker.Transport, error) {
	if b.failed.Swap(false) {
		_ = b.Close() // the connection has already failed
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.Open != nil && b.closeIt == nil {
		t, closeIt, err := b.Open(ctx)
		if err != nil {
			return broker.Transport{}, err
		}
		b.opened, b.closeIt = broker.Of(t), closeIt
	}
	return b.opened, nil
}

// Groups connects, and calls List.
func (b *Broker) Groups(ctx context.Context) (subs []transport.Subscription, _ error) {
	t, err := b.Connect(ctx)
	if err == nil && b.List != nil {
		subs, err = b.List(ctx, t)
	}
	b.failed.Store(err != nil)
	return subs, err
}

// Transport returns the latest connection. b may be nil.
func (b *Broker) Transport() broker.Transport {
	if b == nil {
		return broker.Transport{}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.opened
}

// InspectEach calls [broker.Transport.InspectEach], and notes an error for the next Connect.
func (b *Broker) InspectEach(ctx context.Context, sub transport.Subscription) ([]transport.GroupState, error) {
	each, err := b.Transport().InspectEach(ctx, sub.Topic, sub.Group)
	b.failed.CompareAndSwap(false, err != nil)
	return each, err
}

// Close closes what Open has opened. The next Connect opens it again.
func (b *Broker) Close() (err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.closeIt != nil {
		err, b.closeIt = b.closeIt(), nil
	}
	return err
}
