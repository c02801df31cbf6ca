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
	begin            func(context.Context, Key) (int, error)
	giveBack, forget func(context.Context, Key) error

	first       func(context.Context, Key) (time.Time, error)
	failed      func(context.Context, Key, event.Failure) error
	failures    func(context.Context, Key) ([]event.Failure, error)
	interrupted func(context.Context, Key) (past []event.Failure, crashes int, err error)

	// inMemory is true if the store ends with the process. An attempt without a result then still
	// runs.
	inMemory bool
}

// NewCounter returns a counter on store. It checks the store's optional interfaces.
func NewCounter[K ~struct{ Group, Source, ID, Topic string }](store Store[K]) *Counter {
	can := abilities{
		begin:    func(ctx context.Context, k Key) (int, error) { return store.Begin(ctx, K(k)) },
		giveBack: func(ctx context.Context, k Key) error { return store.GiveBack(ctx, K(k)) },
		forget:   func(ctx context.Context, k Key) error { return store.Forget(ctx, K(k)) },
	}
	if s, ok := store.(interface {
		FirstAttempt(context.Context, K) (time.Time, error)
	}); ok {
		can.first = func(ctx context.Context, k Key) (time.Time, error) { return s.FirstAttempt(ctx, K(k)) }
	}
	if s, ok := store.(interface {
		Failed(context.Context, K, event.Failure) error
		Failures(context.Context, K) ([]event.Failure, error)
	}); ok {
		can.failed = func(ctx context.Context, k Key, f event.Failure) error { return s.Failed(ctx, K(k), f) }
		can.failures = func(ctx context.Context, k Key) ([]event.Failure, error) { return s.Failures(ctx, K(k)) }
	}
	if s, ok := store.(interface {
		Interrupted(context.Context, K) ([]event.Failure, int, error)
	}); ok {
		can.interrupted = func(ctx context.Context, k Key) ([]event.Failure, int, error) { return s.Interrupted(ctx, K(k)) }
	}
	_, can.inMemory = store.(interface{ InMemory() })
	return &Counter{
		store: can, open: openAttempts{all: make(map[Key]openAttempt)}, debts: newDebts(&can),
		revisions: recent.New[Key, int](0, MaxCounted),
	}
}
