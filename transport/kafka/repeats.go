package kafka

import (
	"sync"
	"time"
)

// repeatAfter is the time in which a warning is logged only once.
const repeatAfter = 30 * time.Second

// repeats limits warnings that would come with each retry. The zero value is ready.
type repeats struct {
	mu    sync.Mutex
	since time.Time
	seen  map[string]bool
}

// first reports whether text is new in the current period.
func (r *repeats) first(text string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.since) >= repeatAfter {
		r.since, r.seen = time.Now(), make(map[string]bool)
	}
	seen := r.seen[text]
	r.seen[text] = true
	return !seen
}
