package readahead

import (
	"context"
	"sync"
)

// PayloadPool limits the memory of large payloads that come from a payload store or from the inbox, which
// a [Budget] does not see. It is safe for concurrent use.
type PayloadPool struct {
	mu       sync.Mutex
	free     int
	released chan struct{} // closed and replaced whenever free grows
}

// NewPayloadPool returns a pool of the given size.
func NewPayloadPool(bytes int) *PayloadPool {
	return &PayloadPool{free: bytes, released: make(chan struct{})}
}

// PayloadAccount is the use of a pool by one subscription. It may always hold one payload, so neither a payload
// that exceeds the pool nor another subscription that is stuck can stop it.
type PayloadAccount struct {
	pool  *PayloadPool
	queue chan struct{} // admits waiters in order, so that small payloads do not starve a large one
	held  int           // number of payloads; guarded by pool.mu
}

// Open returns a new account.
func (b *PayloadPool) Open() *PayloadAccount {
	return &PayloadAccount{pool: b, queue: make(chan struct{}, 1)}
}

// Acquire waits until there is room for a payload. Unless it returns an error, call Release with the same size.
func (a *PayloadAccount) Acquire(ctx context.Context, size int) error {
	select {
	case a.queue <- struct{}{}:
		defer func() { <-a.queue }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	for {
		released := a.tryAcquire(size)
		if released == nil {
			return nil
		}
		select {
		case <-released:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// tryAcquire returns nil if it succeeds, and otherwise the channel to wait for.
func (a *PayloadAccount) tryAcquire(size int) <-chan struct{} {
	b := a.pool
	b.mu.Lock()
	defer b.mu.Unlock()
	if a.held > 0 && size > b.free {
		return b.released
	}
	a.held++
	b.free -= size
	return nil
}

// Release returns the room of a payload.
func (a *PayloadAccount) Release(size int) {
	b := a.pool
	b.mu.Lock()
	defer b.mu.Unlock()
	a.held--
	b.free += size
	close(b.released)
	b.released = make(chan struct{})
}
