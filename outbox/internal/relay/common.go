package relay

import (
	"cmp"
	"context"
	"log/slog"
	"time"
)

// common is what all parts of a run use: the relay, the log, and goroutines for single tasks.
type common struct {
	*Relay // shared with other goroutines

	log    *slog.Logger
	kill   context.CancelFunc // ends the loop
	killed error              // a test killed the relay: nothing more is written

	results    chan func() // from goroutines in the background
	background int         // number of these goroutines
}

// inBackground runs work on a new goroutine. The loop then calls the function that work returns,
// which may use the fields of the parts.
func (c *common) inBackground(work func() (result func())) {
	c.background++
	go func() { c.results <- work() }()
}

// apply calls result, and the other results that have arrived. Many calls may have ended during one
// statement of the database.
func (c *common) apply(result func()) {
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

// die stops the relay as a killed process would stop.
func (c *common) die(err error) {
	c.killed = cmp.Or(c.killed, err)
	c.kill()
}

// sleep waits for d. It returns an error if ctx has ended.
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
