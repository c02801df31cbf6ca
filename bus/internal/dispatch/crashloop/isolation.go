package crashloop

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/seambus/seambus/internal/flow/clock"
)

// Isolation keeps suspects apart within one process, so that the next crash implicates as few events
// as possible. It consists of two locks: a turn, which only suspects with at least two crashes take,
// and a barrier, which every call passes and which an event's last call closes. Both locks expire, so
// that a hanging handler cannot stop the process.
type Isolation struct {
	turn turn

	maxWait   time.Duration
	active    atomic.Int64                  // calls that have entered in shared mode
	exclusive atomic.Pointer[chan struct{}] // closed when the exclusive call ends; nil if there is none
	leave     func()                        // ends a shared call; a method value would allocate each time
}

// NewIsolation returns the locks for one process. maxWait limits how long an event's last call waits
// for other calls, and how long those wait for it.
func NewIsolation(maxWait time.Duration) *Isolation {
	i := &Isolation{turn: newTurn(), maxWait: maxWait}
	i.leave = func() { i.active.Add(-1) }
	return i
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
