// Package recent remembers values by key, and forgets the oldest.
package recent

import (
	"container/list"
	"time"
)

// Map has a limited number of entries, each for a limited time. It is not safe for concurrent use.
type Map[K comparable, V any] struct {
	ttl     time.Duration
	most    int
	entries map[K]*list.Element
	order   list.List // of *entry, oldest first
}

type entry[K comparable, V any] struct {
	key   K
	value V
	at    time.Time
}

// New returns a Map that keeps up to most entries, each for ttl. Zero means no limit.
func New[K comparable, V any](ttl time.Duration, most int) *Map[K, V] {
	return &Map[K, V]{ttl: ttl, most: most, entries: make(map[K]*list.Element)}
}

// Get returns the value of k, or nil if the map does not have k or its time is over.
func (m *Map[K, V]) Get(k K) *V {
	if e := m.at(m.entries[k]); e != nil && !m.expired(e) {
		return &e.value
	}
	return nil
}

// Put makes k the newest entry and returns its value. It removes the oldest entries if there are too
// many or their time is over.
func (m *Map[K, V]) Put(k K, v V) *V {
	m.Delete(k)
	for e := m.at(m.order.Front()); e != nil && (len(m.entries) == m.most || m.expired(e)); e = m.at(m.order.Front()) {
		m.Delete(e.key)
	}
	e := &entry[K, V]{key: k, value: v}
	if m.ttl > 0 {
		e.at = time.Now()
	}
	m.entries[k] = m.order.PushBack(e)
	return &e.value
}

// Delete removes k.
func (m *Map[K, V]) Delete(k K) {
	if element := m.entries[k]; element != nil {
		m.order.Remove(element)
		delete(m.entries, k)
	}
}

func (m *Map[K, V]) at(element *list.Element) (e *entry[K, V]) {
	if element != nil {
		e, _ = element.Value.(*entry[K, V])
	}
	return e
}

func (m *Map[K, V]) expired(e *entry[K, V]) bool { return m.ttl > 0 && time.Since(e.at) >= m.ttl }
