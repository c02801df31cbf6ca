package consume

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/flow/outage"
	"github.com/seambus/seambus/internal/recent"
	"github.com/seambus/seambus/internal/safetext/errtext"
	"github.com/seambus/seambus/transport"
)

// Result is how an attempt has ended.
type Result struct {
	Err error
	// Interrupted is true after a shutdown or a lost lease, but not after a timeout.
	Interrupted bool
	// Overran is true if the broker's timeout has interrupted an attempt that was too slow for it.
	Overran bool
	// Uncounted is zero if the event may have caused Err. Otherwise it says how often the event has
	// failed in this way.
	Uncounted int
	// Widespread is true if many keys fail and none succeeds.
	Widespread bool
	// Move is true if the event must wait in the inbox nevertheless.
	Move bool
	// Chance is a random number in [0, 1) for the jitter.
	Chance float64
}

// ResultOf returns the result of an attempt in the delivery with this context. It is enough to decide
// whether the attempt counts and is the last. For the delay use [Retrier.Complete].
func ResultOf(ctx context.Context, err error) Result {
	if err == nil {
		return Result{}
	}
	r := Result{Err: err, Interrupted: errors.Is(ctx.Err(), context.Canceled)}
	s := From(ctx)
	excused := s != nil && s.Patient && errors.Is(err, event.ErrUnavailable)
	if IsUncounted(err) || excused && !isFinal(err) {
		r.Uncounted = 1
	}
	return r
}

// Result is [ResultOf] for an attempt that a [Counter] has begun. It also finds out whether the attempt
// was too slow for the broker.
func (a *Attempt) Result(ctx context.Context, err error) Result {
	r := ResultOf(ctx, err)
	if !r.Interrupted || !a.begun || IsUncounted(err) {
		return r
	}
	// The broker's time includes the wait before the attempt, and it may take all messages back at once.
	// So a short attempt is not the cause.
	expired, ok := errors.AsType[*transport.AckTimeoutError](context.Cause(ctx))
	if ok && time.Since(a.began) >= expired.Timeout/2 {
		r.Err, r.Overran = event.Disclose(fmt.Errorf("%w: %w", context.DeadlineExceeded, expired)), true
	}
	return r
}

// longestSlowDown is the longest delay with which a handler may mean "slow down". With a longer one it
// waits for something that belongs to its event.
const longestSlowDown = time.Minute

// MayBeOutage reports whether a system that the handler needs may have caused the result. The inbox's
// own database is not meant: the inbox recognises its outages.
func (r Result) MayBeOutage() bool {
	if r.Err == nil || r.Interrupted || isFinal(r.Err) {
		return false
	}
	delay, asked := event.Delay(r.Err)
	return errors.Is(r.Err, event.ErrUnavailable) || delay <= longestSlowDown && (asked || r.Uncounted == 0)
}

// Failure describes the result for the subscription's gate.
func (r Result) Failure() outage.Failure {
	delay, _ := event.Delay(r.Err)
	unavailable := errors.Is(r.Err, event.ErrUnavailable)
	return outage.Failure{Reason: errtext.Clean(r.Err), Unavailable: unavailable, Polls: delay >= parkAfter && !unavailable && !IsUncounted(r.Err)}
}

// With adds what the subscription's gate makes of the result.
func (r Result) With(f outage.Finding) Result {
	if r.Widespread, r.Move = f.Widespread, f.Move; f.Excused {
		r.Uncounted = 1
	}
	return r
}

// Retrier has a policy, and adds to each result what its delay depends on. It is safe for concurrent
// use.
type Retrier struct {
	Policy Policy

	// The deliveries of a parked event are not counted, nor those in a plain router.
	uncounted *recent.Counter[Key]
}

// NewRetrier returns a Retrier for a policy whose backoff is complete.
func NewRetrier(p Policy) *Retrier {
	const events = 10_000
	return &Retrier{Policy: p, uncounted: recent.NewCounter[Key](10*uncountedMost, events)}
}

// Complete adds to r what its delay depends on. Call it once for each attempt.
func (t *Retrier) Complete(ctx context.Context, k Key, r Result) Result {
	if r.Err == nil || r.Interrupted {
		return r
	}
	r.Chance = t.Policy.Jitter()
	if r.Uncounted > 0 {
		r.Uncounted = max(Deliveries(ctx), t.uncounted.Add(k))
	}
	return r
}

// ExhaustedError says that an event has no attempts left. It converts to middleware.ExhaustedError.
type ExhaustedError struct {
	Attempts int
	Err      error
}

func (e *ExhaustedError) Error() string {
	return fmt.Sprintf("attempt %d, the last: %v", e.Attempts, e.Err)
}

func (e *ExhaustedError) Unwrap() error { return e.Err }

func exhausted(err error) *ExhaustedError {
	e, _ := errors.AsType[*ExhaustedError](err)
	return e
}

// DefaultTimeout bounds one handler call.
const DefaultTimeout = 30 * time.Second
