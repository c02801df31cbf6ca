package middleware

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/recent"
)

// DedupStore remembers handled events. It must be safe for concurrent use.
type DedupStore interface {
	// Claim reports whether k has already been handled. If not, the caller owns k until it calls
	// Commit or Release. A concurrent Claim for k blocks until then, or until ctx is canceled.
	Claim(ctx context.Context, k Key) (handled bool, err error)
	// Commit remembers k as handled.
	Commit(k Key)
	// Release releases the claim on k without marking it as handled.
	Release(k Key)
}

// Dedup acknowledges duplicate events without calling the handler. An event is marked as handled
// only after the handler has succeeded and the router has published any messages that it returned.
// If two copies arrive concurrently, the second waits for the result of the first. Messages with
// neither an ID nor a UUID are always handled.
//
// With [NewMemoryDedup], handled IDs are lost on restart. Package inbox stores them in the
// handler's transaction instead.
func Dedup(store DedupStore) message.HandlerMiddleware {
	return func(next message.HandlerFunc) message.HandlerFunc {
		return func(msg *message.Message) ([]*message.Message, error) {
			k := Key(consume.KeyOf(msg))
			if k.ID == "" {
				return next(msg)
			}
			handled, err := store.Claim(msg.Context(), k)
			if err != nil {
				return nil, fmt.Errorf("middleware: dedup: %w", err)
			}
			if handled {
				consume.Note(msg, consume.Duplicate)
				return nil, nil
			}
			done := false
			defer func() { // release the claim after a panic too
				if !done {
					store.Release(k)
				}
			}()
			out, err := next(msg)
			if err != nil {
				return out, err
			}
			if len(out) > 0 && consume.InPlainRouter(msg.Context()) {
				go commitIfPublished(store, k, msg)
			} else {
				store.Commit(k)
			}
			done = true
			return out, nil
		}
	}
}

// commitIfPublished ends the claim of an event whose handler has returned messages. If the router fails
// to publish them, the next delivery must call the handler again.
func commitIfPublished(store DedupStore, k Key, msg *message.Message) {
	if consume.AwaitPublished(msg) {
		store.Commit(k)
	} else {
		store.Release(k)
	}
}

// NewMemoryDedup returns an in-memory [DedupStore] that retains each ID for ttl. Once it contains
// most IDs, it evicts the oldest first. If ttl or most is zero or negative, it defaults to one hour
// or 100,000 IDs, respectively.
func NewMemoryDedup(ttl time.Duration, most int) DedupStore {
	if ttl <= 0 {
		ttl = time.Hour
	}
	if most <= 0 {
		most = 100_000
	}
	return &memoryDedup{handled: recent.New[Key, struct{}](ttl, most), claims: make(map[Key]chan struct{})}
}

type memoryDedup struct {
	mu      sync.Mutex
	handled *recent.Map[Key, struct{}]
	claims  map[Key]chan struct{} // closed when the claim ends; nil until another Claim waits for it
}

func (s *memoryDedup) Claim(ctx context.Context, k Key) (bool, error) {
	for {
		s.mu.Lock()
		handled := s.handled.Get(k) != nil
		over, claimed := s.claims[k]
		if claimed && over == nil {
			over = make(chan struct{})
		}
		if !handled {
			s.claims[k] = over
		}
		s.mu.Unlock()
		if handled || !claimed {
			return handled, nil
		}
		select {
		case <-over:
		case <-ctx.Done():
			return false, ctx.Err()
		}
	}
}

func (s *memoryDedup) Commit(k Key) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.end(k) {
		s.handled.Put(k, struct{}{})
	}
}

func (s *memoryDedup) Release(k Key) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.end(k)
}

// end ends the claim of k. It returns false if k is not claimed. The caller holds the lock.
func (s *memoryDedup) end(k Key) bool {
	over, claimed := s.claims[k]
	delete(s.claims, k)
	if over != nil {
		close(over)
	}
	return claimed
}
