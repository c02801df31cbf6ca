// Package clock contains helpers for waits and timeouts.
package clock

import (
	"context"
	"time"
)

// Sleep waits for d, or until ctx ends. It returns false if ctx has ended.
func Sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// slowestRate is the lowest transfer rate that timeouts allow for, in bytes per second.
const slowestRate = 512 << 10

// Transfer returns the time to add to a timeout for a payload of this size, in whole seconds.
func Transfer(bytes int) time.Duration { return time.Duration(bytes/slowestRate) * time.Second }
