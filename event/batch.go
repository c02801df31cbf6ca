package event

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// BatchError maps the zero-based index of each failed event in a batch to its error. Return it from
// a batch handler that knows which events failed, and the bus handles the remaining events without
// them.
//
// A BatchError that is empty or contains only nil errors means that no event failed, as does an
// errors.Join of such BatchErrors. However, any other error that wraps an empty BatchError fails
// the whole batch. If a non-empty BatchError is wrapped in [RetryAfter] or [Permanent], the wrapper
// applies to the listed events.
type BatchError map[int]error

func (e BatchError) Error() string {
	failed := slices.DeleteFunc(slices.Sorted(maps.Keys(e)), func(i int) bool { return e[i] == nil })
	var b strings.Builder
	fmt.Fprintf(&b, "%d events of the batch failed", len(failed))
	for n, i := range failed {
		if n == 3 {
			b.WriteString("; …")
			break
		}
		fmt.Fprintf(&b, "; %d: %v", i, e[i])
	}
	return b.String()
}
