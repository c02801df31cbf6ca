// Package stopping has what the bus, the inbox and the transports share about a stop: its one
// deadline, and the signal with which a transport asks for a message back.
package stopping

import (
	"context"
	"sync"
	"time"
)

// Grace is how long a stop may continue after its deadline. In this time cancelled handlers return,
// and the broker learns which events are finished. All steps share it, so their timeouts do not add up.
const Grace = 5 * time.Second

// Deadline remembers the deadline of a drain for the steps that follow it. The zero value has no
// deadline. It is safe for concurrent use.
type Deadline struct {
	mu sync.Mutex
	at time.Time
}

// Watch takes the deadline from the context of a drain. If ctx ends earlier, that time is the
// deadline. Call unwatch after the drain, because its caller may then cancel ctx only to release it.
func (d *Deadline) Watch(ctx context.Context) (unwatch func()) {
	if at, ok := ctx.Deadline(); ok {
		d.lower(time.Until(at))
	}
	stop := context.AfterFunc(ctx, func() { d.lower(0) })
	return func() {
		if !stop() { // the function may not have run yet
			d.lower(0)
		}
	}
}

func (d *Deadline) lower(left time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if at := time.Now().Add(max(left, 0)); d.at.IsZero() || at.Before(d.at) {
		d.at = at
	}
}

// Context returns a context that ends [Grace] after the deadline.
func (d *Deadline) Context() (context.Context, context.CancelFunc) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.at.IsZero() {
		return context.WithCancel(context.Background())
	}
	return context.WithDeadline(context.Background(), d.at.Add(Grace))
}
