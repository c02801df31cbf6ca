package relay

import (
	"cmp"
	"context"
	"log/slog"
	"time"
)

// session is the state that all components share during one call of [Relay.Run]: the logger, and the
// background tasks whose results the loop applies.
type session struct {
	*Relay // shared with other goroutines

	log      *slog.Logger
	stopping context.Context    // is canceled when the loop ends
	kill     context.CancelFunc // ends the loop
	killed   error              // a test killed the relay: nothing more is written

	results    chan func() // from goroutines in the background
	background int         // number of these goroutines
}

// inBackground runs work on a new goroutine. The loop then calls the function that work returns,
// which may use the fields of the components.
func (c *session) inBackground(work func() (result func())) {
	c.background++
	go func() { c.results <- work() }()
}

// apply calls result, and the other results that have arrived. Many calls may have ended during one
// statement of the database.
func (c *session) apply(result func()) {
	for {
		c.background--
		result()
		select {
		case result = <-c.results:
		default:
			return
		}
	}
}

// untilStop returns a context that is canceled as soon as the loop ends, without a grace period.
func (c *session) untilStop(ctx context.Context) (_ context.Context, done func()) {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(c.stopping, cancel)
	return ctx, func() { stop(); cancel() }
}

// die stops the relay as a killed process would stop.
func (c *session) die(err error) {
	c.killed = cmp.Or(c.killed, err)
	c.kill()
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
