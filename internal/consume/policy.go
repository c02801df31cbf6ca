package consume

import (
	"cmp"
	"math"
	"math/rand/v2"
	"time"
)

// Policy has the settings that [Decide] needs. With the zero Policy every error is final.
type Policy struct {
	Backoff

	// An event waits in the inbox if its delay is longer than ParkAbove, or if its handler has asked
	// for more than ParkAskedAbove. Zero means never.
	ParkAbove, ParkAskedAbove time.Duration
	// ParkFailing also lets an event wait there if it keeps failing, unless many keys fail.
	ParkFailing bool
}

// Backoff converts to middleware.RetryPolicy, which describes the fields.
type Backoff struct {
	MaxAttempts  int
	InitialDelay time.Duration
	MaxDelay     time.Duration
	Multiplier   float64
	Jitter       func() float64
}

// Complete returns b with defaults in its zero fields.
func (b Backoff) Complete() Backoff {
	b.MaxAttempts = cmp.Or(b.MaxAttempts, 10)
	b.InitialDelay = cmp.Or(b.InitialDelay, 500*time.Millisecond)
	b.MaxDelay = cmp.Or(b.MaxDelay, max(5*time.Minute, b.InitialDelay))
	b.Multiplier = cmp.Or(b.Multiplier, 2)
	if b.Jitter == nil {
		b.Jitter = rand.Float64
	}
	return b
}

// Bound returns the longest delay after the attempt with this number.
func (b Backoff) Bound(attempt int) time.Duration {
	d := float64(b.InitialDelay) * math.Pow(b.Multiplier, float64(max(attempt, 1)-1))
	if d > float64(b.MaxDelay) {
		return b.MaxDelay
	}
	return time.Duration(d)
}
