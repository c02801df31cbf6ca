package relay

import (
	"cmp"
	"context"
	"time"
)

// tasks runs slow work in the background, and returns the results to the main loop. Only the loop
// calls its methods.
type tasks struct {
	results chan func()
	running int // goroutines whose results are not applied yet

	stopping context.Context    // is canceled when the loop ends
	kill     context.CancelFunc // ends the loop
	killed   error              // a test killed the relay: nothing more is written
}

// start runs work on a new goroutine. The loop then calls the function that work returns,
// which may use the fields of the components.
func (t *tasks) start(work func() (result func())) {
	t.running++
	go func() { t.results <- work() }()
}

// apply calls result, and the other results that have arrived. Many calls may have ended during one
// statement of the database.
func (t *tasks) apply(result func()) {
	for {
		t.running--
		result()
		select {
		case result = <-t.results:
		default:
			return
		}
	}
}

// untilStop returns a context that is canceled as soon as the loop ends, without a grace period.
func (t *tasks) untilStop(ctx context.Context) (_ context.Context, done func()) {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(t.stopping, cancel)
	return ctx, func() { stop(); cancel() }
}

// die stops the relay as a killed process would stop.
func (t *tasks) die(err error) {
	t.killed = cmp.Or(t.killed, err)
	t.kill()
}

// sleep waits for d. It returns an error if ctx is canceled.
func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err()
}

// earliest returns the earlier time. It ignores a if a is zero.
func earliest(a, b time.Time) time.Time {
	if a.IsZero() || b.Before(a) {
		return b
	}
	return a
}

// earliestOf returns the earliest time that is not zero, or zero.
func earliestOf(times ...time.Time) (first time.Time) {
	for _, at := range times {
		if !at.IsZero() {
			first = earliest(first, at)
		}
	}
	return first
}
