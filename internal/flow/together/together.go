// Package together asks a broker about several topics at the same time. With one request after the
// other, a command for twenty topics would wait for hundreds of round trips.
package together

import (
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"
)

// maxCalls limits the connections and the memory that the calls use.
const maxCalls = 8

// Each calls ask for each item, and returns the results in the order of the items.
func Each[T, R any](items []T, ask func(T) R) []R {
	results := make([]R, len(items))
	var calls errgroup.Group
	calls.SetLimit(maxCalls)
	for i, item := range items {
		calls.Go(func() error {
			results[i] = ask(item)
			return nil
		})
	}
	_ = calls.Wait() // no call returns an error
	return results
}

// Texts collects what the calls of [Each] report, so that the output does not depend on which call was
// first. The zero value is empty.
type Texts struct {
	mu  sync.Mutex
	all []string
}

// Add is safe for concurrent use.
func (t *Texts) Add(text string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.all = append(t.all, text)
}

// Report calls to with the texts, sorted and each once. to may be nil.
func (t *Texts) Report(to func(string)) {
	t.mu.Lock()
	sorted := slices.Compact(slices.Sorted(slices.Values(t.all)))
	t.mu.Unlock()
	for _, text := range sorted {
		if to != nil {
			to(text)
		}
	}
}
