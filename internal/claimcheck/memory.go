package claimcheck

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/seambus/seambus/payload"
)

// Memory is a [payload.Bucket] in memory, for the test kit. The zero value is an empty bucket.
type Memory struct {
	mu      sync.Mutex
	objects map[string][]byte
}

// Put implements [payload.Bucket].
func (m *Memory) Put(_ context.Context, name string, data []byte) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.objects == nil {
		m.objects = make(map[string][]byte)
	}
	m.objects[name] = slices.Clone(data)
	return nil
}

// Get implements [payload.Bucket].
func (m *Memory) Get(_ context.Context, name string, limit int) ([]byte, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	data, ok := m.objects[name]
	if !ok {
		return nil, payload.ErrNotFound
	}
	return slices.Clone(data[:min(limit, len(data))]), nil
}

// Names returns the names of all objects, sorted.
func (m *Memory) Names() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Sorted(maps.Keys(m.objects))
}

// List implements [payload.Bucket].
func (m *Memory) List(_ context.Context, prefix string, fn func(name string) error) error {
	for _, name := range m.Names() {
		if !strings.HasPrefix(name, prefix) {
			continue
		}
		if err := fn(name); err != nil {
			return err
		}
	}
	return nil
}

// Delete implements [payload.Bucket].
func (m *Memory) Delete(_ context.Context, name string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.objects, name)
	return nil
}

// Close does nothing.
func (m *Memory) Close() error { return nil }
