package partition

import (
	"cmp"
	"slices"
	"sync"
)

// Watermark tracks the offset below which all work is finished, even if work finishes out of order.
// This is the offset that a log consumer can safely commit.
//
// Call Begin with ascending offsets; gaps between them count as finished. Memory use grows with the
// number of offsets begun since the oldest unfinished one. The zero value is ready to use, and
// Watermark is safe for concurrent use.
type Watermark struct {
	mu      sync.Mutex
	entries []mark // ascending; the first one is unfinished
	low     int64
	begun   bool
}

type mark struct {
	offset int64
	done   bool
}

// Begin registers the work at offset as started. It returns false and changes nothing unless offset
// is higher than all earlier ones.
func (w *Watermark) Begin(offset int64) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if n := len(w.entries); n > 0 && w.entries[n-1].offset >= offset || n == 0 && w.begun && offset < w.low {
		return false
	}
	if len(w.entries) == 0 {
		w.low = offset
	}
	w.begun = true
	w.entries = append(w.entries, mark{offset: offset})
	return true
}

// Done registers the work at offset as finished. It returns true if the low watermark moved. It
// ignores an offset that was not begun or is already finished.
func (w *Watermark) Done(offset int64) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	i, ok := slices.BinarySearchFunc(w.entries, offset, func(m mark, offset int64) int { return cmp.Compare(m.offset, offset) })
	if !ok {
		return false
	}
	w.entries[i].done = true
	if i > 0 {
		return false
	}
	n := 0
	for n < len(w.entries) && w.entries[n].done {
		n++
	}
	if n == len(w.entries) {
		w.low = w.entries[n-1].offset + 1
		w.entries = w.entries[:0]
		return true
	}
	w.entries = w.entries[n:]
	w.low = w.entries[0].offset
	return true
}

// Low returns the position to commit: the lowest unfinished offset, or if all are finished, the
// highest begun offset plus one. It returns false before the first Begin.
func (w *Watermark) Low() (offset int64, ok bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.low, w.begun
}

// Gap returns the number of offsets that were begun from the low watermark on, including finished
// ones.
func (w *Watermark) Gap() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.entries)
}
