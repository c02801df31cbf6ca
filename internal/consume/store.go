package consume

import (
	"context"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/recent"
)

// Store is middleware.AttemptStore, and K is middleware.Key. That package imports this one.
type Store[K any] interface {
	Begin(ctx context.Context, k K) (int, error)
	GiveBack(ctx context.Context, k K) error
	Forget(ctx context.Context, k K) error
}

// abilities are the methods of a store. Optional ones are nil if the store lacks them.
type abilities struct {
	begin            func(context.Context, countKey) (int, error)
	giveBack, forget func(context.Context, countKey) error

	first       func(context.Context, countKey) (time.Time, error)
	failed      func(context.Context, countKey, event.Failure) error
	failures    func(context.Context, countKey) ([]event.Failure, error)
	interrupted func(context.Context, countKey) (past []event.Failure, crashes int, err error)

	// inMemory is true if the store ends with the process. An attempt without a result then still
	// runs.
	inMemory bool
}

// countKey identifies a count. partitionKey is empty if the store cannot distinguish partition keys.
type countKey struct {
	event        Key
	partitionKey string
}

// NewCounter returns a counter on store. Events with the same [Key] share a count.
func NewCounter[K ~struct{ Group, Source, ID, Topic string }](store Store[K]) *Counter {
	return newCounter(store, func(k countKey) K { return K(k.event) })
}

// NewMemoryCounter returns a counter with its own in-memory store. It counts events separately if
// their partition keys differ, because an external producer may give them the same ID.
func NewMemoryCounter() *Counter {
	c := newCounter(NewMemoryStore[countKey](), func(k countKey) countKey { return k })
	c.byPartitionKey = true
	return c
}

// newCounter checks the store's optional interfaces.
func newCounter[K any](store Store[K], storeKey func(countKey) K) *Counter {
	can := abilities{
		begin:    func(ctx context.Context, k countKey) (int, error) { return store.Begin(ctx, storeKey(k)) },
		giveBack: func(ctx context.Context, k countKey) error { return store.GiveBack(ctx, storeKey(k)) },
		forget:   func(ctx context.Context, k countKey) error { return store.Forget(ctx, storeKey(k)) },
	}
	if s, ok := store.(interface {
		FirstAttempt(context.Context, K) (time.Time, error)
	}); ok {
		can.first = func(ctx context.Context, k countKey) (time.Time, error) { return s.FirstAttempt(ctx, storeKey(k)) }
	}
	if s, ok := store.(interface {
		Failed(context.Context, K, event.Failure) error
		Failures(context.Context, K) ([]event.Failure, error)
	}); ok {
		can.failed = func(ctx context.Context, k countKey, f event.Failure) error { return s.Failed(ctx, storeKey(k), f) }
		can.failures = func(ctx context.Context, k countKey) ([]event.Failure, error) { return s.Failures(ctx, storeKey(k)) }
	}
	if s, ok := store.(interface {
		Interrupted(context.Context, K) ([]event.Failure, int, error)
	}); ok {
		can.interrupted = func(ctx context.Context, k countKey) ([]event.Failure, int, error) {
			return s.Interrupted(ctx, storeKey(k))
		}
	}
	_, can.inMemory = store.(interface{ InMemory() })
	return &Counter{
		store: can, open: openAttempts{all: make(map[countKey]openAttempt)}, debts: newDebts(&can),
		revisions: recent.New[countKey, int](0, MaxCounted),
	}
}
