package crashloop

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/flow/clock"
)

// Isolation keeps suspects apart within one process, so that the next crash implicates as few events
// as possible. It consists of two locks: a turn, which only suspects take, and a barrier, which every
// call passes and which an event's last call closes. Both locks expire, so that a hanging handler
// cannot stop the process.
type Isolation struct {
	turn chan struct{} // contains an element while a suspect is being handled

	maxWait   time.Duration
	active    atomic.Int64                  // calls that have entered in shared mode
	exclusive atomic.Pointer[chan struct{}] // closed when the exclusive call ends; nil if there is none
	leave     func()                        // ends a shared call; a method value would allocate each time
}

// NewIsolation returns the locks for one process. maxWait limits how long an event's last call waits
// for other calls, and how long those wait for it.
func NewIsolation(maxWait time.Duration) *Isolation {
	i := &Isolation{turn: make(chan struct{}, 1), maxWait: maxWait}
	i.leave = func() { i.active.Add(-1) }
	return i
}

// takeTurn waits until no other suspect is being handled. The turn lasts until end is called, but at
// most for ttl. queue is a semaphore that limits the waiting suspects; if it is full, takeTurn returns
// [consume.ErrPostponed].
func (i *Isolation) takeTurn(ctx context.Context, queue chan struct{}, ttl time.Duration) (end func(), err error) {
	if err := i.awaitTurn(ctx, queue); err != nil {
		return nil, err
	}
	release := sync.OnceFunc(func() { <-i.turn })
	timer := time.AfterFunc(ttl, release)
	return func() {
		timer.Stop()
		release()
	}, nil
}

func (i *Isolation) awaitTurn(ctx context.Context, queue chan struct{}) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	select {
	case i.turn <- struct{}{}:
		return nil
	default:
	}
	select {
	case queue <- struct{}{}:
		defer func() { <-queue }()
	default:
		return consume.ErrPostponed
	}
	select {
	case i.turn <- struct{}{}:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// enterShared waits while an exclusive call is running.
func (i *Isolation) enterShared(ctx context.Context) (leave func(), err error) {
	for {
		i.active.Add(1)
		exclusive := i.exclusive.Load()
		if exclusive == nil {
			return i.leave, nil
		}
		i.leave()
		select {
		case <-*exclusive:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// enterExclusive blocks new calls until leave is called, and waits for the running ones.
func (i *Isolation) enterExclusive(ctx context.Context) (leave func(), err error) {
	const pollInterval = 10 * time.Millisecond
	ended := make(chan struct{})
	for !i.exclusive.CompareAndSwap(nil, &ended) {
		if leave, err = i.enterShared(ctx); err != nil {
			return nil, err
		}
		leave()
	}
	open := sync.OnceFunc(func() {
		i.exclusive.Store(nil)
		close(ended)
	})
	for began := time.Now(); i.active.Load() > 0 && time.Since(began) < i.maxWait; {
		if !clock.Sleep(ctx, pollInterval) {
			open()
			return nil, context.Cause(ctx)
		}
	}
	timer := time.AfterFunc(i.maxWait, open)
	return func() {
		timer.Stop()
		open()
	}, nil
}
