package claimcheck

import (
	"context"
	"sync"
)

// Budget limits the bytes of the downloaded payloads whose deliveries have not ended. It is safe for
// concurrent use.
type Budget struct {
	mu       sync.Mutex
	free     int
	released chan struct{} // closed and replaced whenever free grows
}

// NewBudget returns a budget of the given size.
func NewBudget(bytes int) *Budget { return &Budget{free: bytes, released: make(chan struct{})} }

// Account is the use of a budget by one subscription. It may always hold one payload, so neither a payload
// that exceeds the budget nor another subscription that is stuck can stop it.
type Account struct {
	budget *Budget
	queue  chan struct{} // admits waiters in order, so that small payloads do not starve a large one
	held   int           // number of payloads; guarded by budget.mu
}

// Open returns a new account.
func (b *Budget) Open() *Account { return &Account{budget: b, queue: make(chan struct{}, 1)} }

// Acquire waits until there is room for a payload. Unless it returns an error, call Release with the same size.
func (a *Account) Acquire(ctx context.Context, size int) error {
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
func (a *Account) tryAcquire(size int) <-chan struct{} {
	b := a.budget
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
func (a *Account) Release(size int) {
	b := a.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	a.held--
	b.free += size
	close(b.released)
	b.released = make(chan struct{})
}
