package consume

import (
	"context"
	"sync"
	"time"
)

// After a lost lease the broker may deliver an event again before its interrupted attempt is given
// back. The new attempt would get too high a number, and could be taken for the last one. So it waits
// for the old one, but not longer than this: the old handler may ignore its context.
const interruptedPatience = time.Second

// openAttempts has the attempts of this process that have begun and not ended.
type openAttempts struct {
	mu  sync.Mutex
	all map[countKey]openAttempt
}

type openAttempt struct {
	ctx   context.Context
	ended chan struct{} // nil until another attempt waits
}

// enter notes an attempt. It returns false, and notes nothing, if another one is still open.
func (o *openAttempts) enter(ctx context.Context, k countKey) bool {
	entered, ended := o.try(ctx, k)
	if ended == nil {
		return entered
	}
	select {
	case <-ended:
	case <-ctx.Done():
	case <-time.After(interruptedPatience):
	}
	entered, _ = o.try(ctx, k)
	return entered
}

// try returns a channel if the other attempt is interrupted.
func (o *openAttempts) try(ctx context.Context, k countKey) (entered bool, ended <-chan struct{}) {
	o.mu.Lock()
	defer o.mu.Unlock()
	other, open := o.all[k]
	switch {
	case !open:
		o.all[k] = openAttempt{ctx: ctx}
	case other.ended == nil && other.ctx.Err() != nil:
		other.ended = make(chan struct{})
		o.all[k] = other
	}
	return !open, other.ended
}

func (o *openAttempts) leave(k countKey) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if ended := o.all[k].ended; ended != nil {
		close(ended)
	}
	delete(o.all, k)
}
