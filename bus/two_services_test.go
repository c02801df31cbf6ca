package bus_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/transport/memory"
)

const eventsPerKey = 8

// twoServices runs two services of one group, and two operators, on one database. They do not know
// of each other.
type twoServices struct {
	*ordeal
	mu sync.Mutex // for discarded
}

// Two services share a group whose partitions are reassigned again and again. One of the services is
// restarted, and two operators decide about the same dead letters. Each key's events must still be
// applied once and in order.
func TestTwoServicesAndTwoOperatorsKeepTheOrder(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetInbox)
		withEffects(t, db)
		seed := rand.Uint64()
		t.Logf("seed %d", seed)
		f := &flow{db: db, tr: newMemory(t, memory.WithStrict(memory.Kafka)), topic: orders()}
		s := &twoServices{ordeal: &ordeal{flow: f, dice: newDice(seed), discarded: make(map[string]bool)}}
		f.in = s.open(t)
		for k := range int64(ordealKeys) {
			for n := range uint64(eventsPerKey) {
				s.bad.set(name(placedEvent(k, n+1)), s.chance(15))
			}
		}
		first, second := s.serve(t, f.in), s.serve(t, s.open(t))
		var others sync.WaitGroup
		over, stop := context.WithCancel(t.Context())
		others.Go(func() { s.decide(t, over, f.in) })      // in the first service's process
		others.Go(func() { s.decide(t, over, s.open(t)) }) // in another process, like the command; it does not notify the services
		others.Go(func() {
			// On a slow machine no handler finishes between two rebalances, so their number is limited.
			for n := 0; n < 15 && over.Err() == nil; n++ {
				f.tr.Rebalance("orders", "fulfillment")
				pause(over, time.Duration(s.n(600))*time.Millisecond)
			}
		})
		for n := range uint64(eventsPerKey) {
			for k := range int64(ordealKeys) {
				if err := first.Publish(t.Context(), f.topic, placedEvent(k, n+1)); err != nil {
					t.Fatal(err)
				}
				s.next[k]++
			}
			if n == eventsPerKey/2 {
				if err := second.stop(); err != nil {
					t.Error(err)
				}
				second = s.serve(t, s.open(t))
			}
			pause(over, time.Duration(s.n(20))*time.Millisecond)
		}
		s.settled(t)
		stop()
		others.Wait()
		if err := errors.Join(first.stop(), second.stop()); err != nil {
			t.Error(err)
		}
		s.check(t)
	})
}

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

// open returns a new inbox on the same database.
func (s *twoServices) open(t *testing.T) *inbox.Inbox {
	t.Helper()
	in, err := inbox.New(s.db)
	if err != nil {
		t.Fatal(err)
	}
	return in
}

func (s *twoServices) serve(t *testing.T, in *inbox.Inbox) *running {
	t.Helper()
	b := newBus(t, s.tr, bus.WithInbox(in), bus.WithOnDead(bus.HoldKey),
		bus.WithRetry(middleware.RetryPolicy{InitialDelay: time.Millisecond, MaxAttempts: 100, MaxDelay: 20 * time.Millisecond}))
	bus.Handle(b, s.topic, "fulfillment", func(ctx context.Context, e placed) error {
		if err := insertEffect(ctx, e); err != nil {
			return err
		}
		switch {
		case s.bad.is(e):
			return bus.Permanent(errNoStock)
		case s.chance(10):
			return errNoStock
		}
		return nil
	}, bus.Ignore[delivered]())
	return start(t, b)
}

// decide acts as an operator. It redrives or discards random dead letters while another operator
// does the same.
func (s *twoServices) decide(t *testing.T, over context.Context, in *inbox.Inbox) {
	for ; over.Err() == nil; pause(over, time.Duration(s.n(30))*time.Millisecond) {
		all, err := in.Parked(t.Context(), inbox.Filter{State: inbox.StateDead, Limit: 2})
		if err != nil {
			t.Error(err)
			return
		}
		if len(all) == 0 {
			continue
		}
		order, id := operator, all[s.n(len(all))].ID
		order.Filter.ID = id
		if s.chance(20) {
			out, err := in.Discard(t.Context(), order)
			if out.Done > 0 {
				s.mu.Lock()
				s.discarded[id[2:]] = true
				s.mu.Unlock()
			}
			s.expect(t, err)
			continue
		}
		if s.chance(80) {
			s.bad.set(id[2:], false)
		}
		_, err = in.Redrive(t.Context(), order)
		s.expect(t, err)
	}
}

// expect fails the test for each error except ErrNotParked. That error means that the other
// operator was faster.
func (*twoServices) expect(t *testing.T, err error) {
	if err != nil && !errors.Is(err, inbox.ErrNotParked) {
		t.Error(err)
	}
}

// settled waits until every event is applied or discarded.
func (s *twoServices) settled(t *testing.T) {
	t.Helper()
	await.That(t, "every event is applied or discarded, and no key is held", func() bool {
		s.mu.Lock()
		discarded := len(s.discarded)
		s.mu.Unlock()
		return countRows(t, s.flow, "effects")+discarded >= ordealKeys*eventsPerKey && countRows(t, s.flow, "seambus_held") == 0
	})
}
