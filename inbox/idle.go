package inbox

import (
	"time"

	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/dialect"
)

// limitIdle makes the server end the transaction if this process freezes. Otherwise its events
// would stay locked, and the rest of the group would wait for them. For a single new event the
// claim sets the limit, which saves a round trip.
func (b *batch) limitIdle() error {
	s, first := b.in.store, b.events[0]
	first.idle = 0
	timeout := b.timeout()
	if !s.Shared() || timeout <= 0 { // a handler without a timeout cannot be told from a frozen one
		return nil
	}
	limit := timeout + s.Pool.Idle()
	claimIsFirst := len(b.events) == 1 && first.plain() && (b.waits || s.Name() != dialect.MySQL) // see refuseLocked
	if !claimIsFirst || !s.ClaimLimitsIdle() {
		return b.open.LimitIdle(limit)
	}
	b.open.ExpectIdle(limit)
	first.idle = dialect.IdleSeconds(limit)
	return nil
}

// timeout returns how long the handler may run, or zero if that is not known.
func (b *batch) timeout() time.Duration {
	if s := consume.From(b.events[0].ctx); s != nil && s.Timeout > 0 {
		return s.Timeout
	}
	if deadline, ok := b.ctx.Deadline(); ok {
		return time.Until(deadline)
	}
	return 0
}
