// Package coalesce combines concurrent requests into one call, like a database's group commit.
package coalesce

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/seambus/seambus/internal/flow/clock"
)

// Result is the answer to one request.
type Result[V any] struct {
	Value V
	Err   error
}

// Group runs one call at a time, and collects the requests that arrive meanwhile for the next one.
// It starts no goroutine: the oldest waiting request makes the call. It is safe for concurrent use.
type Group[K comparable, V any] struct {
	// Call returns one result per key, in order. The keys are distinct. ctx is that of the first.
	Call func(ctx context.Context, keys []K) []Result[V]
	// MaxKeys limits the keys of one call.
	MaxKeys int
	// Linger is how long a call waits for more requests before it begins.
	Linger time.Duration

	mu      sync.Mutex
	running bool
	waiting []*request[K, V]
}

type request[K comparable, V any] struct {
	key    K
	lead   chan struct{} // closed when this request must make the next call
	result chan Result[V]
}

// Do returns the result for key. If ctx is canceled before the key is part of a call, Do returns the
// context's error, and the key is never passed to Call. Otherwise, Do waits for the result.
func (g *Group[K, V]) Do(ctx context.Context, key K) (V, error) {
	r := &request[K, V]{key: key, lead: make(chan struct{}), result: make(chan Result[V], 1)}
	g.mu.Lock()
	g.waiting = append(g.waiting, r)
	if !g.running {
		g.running = true
		close(r.lead)
	}
	g.mu.Unlock()
	for canceled := ctx.Done(); ; {
		select {
		case result := <-r.result:
			return result.Value, result.Err
		case <-r.lead:
			r.lead = nil
			g.call(ctx, r)
		case <-canceled:
			if canceled = nil; g.withdraw(r) {
				var zero V
				return zero, ctx.Err()
			}
		}
	}
}

// withdraw removes a request that is still waiting, and reports whether it did.
func (g *Group[K, V]) withdraw(r *request[K, V]) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	i := slices.Index(g.waiting, r)
	if i < 0 {
		return false
	}
	g.waiting = slices.Delete(g.waiting, i, i+1)
	select {
	case <-r.lead:
		g.passLead()
	default:
	}
	return true
}

func (g *Group[K, V]) call(ctx context.Context, leader *request[K, V]) {
	if g.Linger > 0 {
		clock.Sleep(ctx, g.Linger)
	}
	defer func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.passLead()
	}()
	if ctx.Err() != nil && g.withdraw(leader) { // its context would fail the other requests
		leader.result <- Result[V]{Err: ctx.Err()}
		return
	}
	requests, keys := g.take()
	for i, result := range g.Call(ctx, keys) {
		requests[i].result <- result
	}
}

// take removes the requests of the next call. A repeated key waits for a later one.
func (g *Group[K, V]) take() (requests []*request[K, V], keys []K) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.waiting = slices.DeleteFunc(g.waiting, func(r *request[K, V]) bool {
		if len(keys) == g.MaxKeys || slices.Contains(keys, r.key) {
			return false
		}
		requests, keys = append(requests, r), append(keys, r.key)
		return true
	})
	return requests, keys
}

// passLead requires the lock.
func (g *Group[K, V]) passLead() {
	if g.running = len(g.waiting) > 0; g.running {
		close(g.waiting[0].lead)
	}
}
