// Package watchers has two uses of [bus.Watch]: a cache, and a stream of server-sent events. Each
// is one file that you can copy. docs/guide/watch.md shows how to use them.
package watchers

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
)

// Cache keeps values in the memory of one process, until an event says that they have changed. It
// does not limit their number or age. It is safe for concurrent use.
type Cache[V any] struct {
	load    func(ctx context.Context, key string) (V, error)
	ready   <-chan struct{}
	entries sync.Map // an *atomic.Pointer[V] for each key; it is nil during the first load
}

// NewCache returns a cache that drops the value of keyOf(e) at each event of type E, and all values
// if the process may have missed an event. Call it before the bus runs.
//
// load must see all committed changes. So it must not read a replica, or use a transaction that
// began earlier.
func NewCache[E event.Event, V any](b *bus.Bus, topic *event.Topic, keyOf func(E) string, load func(ctx context.Context, key string) (V, error)) *Cache[V] {
	c := &Cache[V]{load: load, ready: b.Ready()}
	bus.Watch(b, topic, func(_ context.Context, e E) { c.entries.Delete(keyOf(e)) },
		bus.OnMissed(func(context.Context) { c.entries.Clear() }))
	return c
}

// Get returns the value of key, and loads it if necessary. Concurrent calls may each load it, and
// errors are not kept. Callers share the value, so they must not change it.
func (c *Cache[V]) Get(ctx context.Context, key string) (V, error) {
	select {
	case <-c.ready:
	default: // the watcher does not get all events yet, so nothing may be kept
		return c.load(ctx, key)
	}
	// Add the entry before the load. An event during the load then deletes the entry, and the old
	// value is stored where no later call finds it.
	found, _ := c.entries.LoadOrStore(key, new(atomic.Pointer[V]))
	entry := found.(*atomic.Pointer[V])
	if value := entry.Load(); value != nil {
		return *value, nil
	}
	value, err := c.load(ctx, key)
	if err != nil {
		c.entries.CompareAndDelete(key, entry) // otherwise each unknown key would use memory
		return value, err
	}
	entry.Store(&value)
	return value, nil
}
