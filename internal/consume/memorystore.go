package consume

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/recent"
)

// MemoryStore is a [Store] that counts attempts in memory. Above [MaxCounted] counts, it drops the oldest.
type MemoryStore[K comparable] struct {
	mu     sync.Mutex
	counts *recent.Map[K, memoryCount]
}

type memoryCount struct {
	n       int
	began   time.Time
	history []event.Failure
}

// NewMemoryStore returns an empty store.
func NewMemoryStore[K comparable]() *MemoryStore[K] {
	return &MemoryStore[K]{counts: recent.New[K, memoryCount](0, MaxCounted)}
}

// InMemory tells the counter that this store does not survive a crash.
func (*MemoryStore[K]) InMemory() {}

// Begin counts a handler call and returns its number.
func (s *MemoryStore[K]) Begin(_ context.Context, k K) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.counts.Get(k)
	if c == nil {
		c = s.counts.Put(k, memoryCount{began: time.Now()})
	}
	c.n++
	return c.n, nil
}

// FirstAttempt returns the start of the first counted call, for the dead letter.
func (s *MemoryStore[K]) FirstAttempt(_ context.Context, k K) (time.Time, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c := s.counts.Get(k); c != nil {
		return c.began, nil
	}
	return time.Time{}, nil
}

// Failed adds a failure to the event's history.
func (s *MemoryStore[K]) Failed(_ context.Context, k K, f event.Failure) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c := s.counts.Get(k); c != nil {
		c.history = AppendFailure(c.history, f)
	}
	return nil
}

// Failures returns the event's history, oldest first.
func (s *MemoryStore[K]) Failures(_ context.Context, k K) ([]event.Failure, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c := s.counts.Get(k); c != nil {
		return slices.Clone(c.history), nil
	}
	return nil, nil
}

// GiveBack undoes the latest Begin.
func (s *MemoryStore[K]) GiveBack(_ context.Context, k K) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c := s.counts.Get(k); c != nil {
		if c.n--; c.n == 0 {
			s.counts.Delete(k)
		}
	}
	return nil
}

// Forget deletes the event's count and history.
func (s *MemoryStore[K]) Forget(_ context.Context, k K) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.counts.Delete(k)
	return nil
}
