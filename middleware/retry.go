package middleware

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"go.opentelemetry.io/otel/trace"

	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/flow/clock"
	"github.com/seambus/seambus/internal/observe/tracing"
	"github.com/seambus/seambus/transport"
)

// RetryPolicy configures the number of attempts and the backoff between them. Zero fields use
// defaults that suit most handlers.
//
// The policy is exponential backoff with full jitter: the delay before attempt n+1 is random
// between zero and min(MaxDelay, InitialDelay × Multiplier^(n-1)). See M. Brooker, "Exponential
// Backoff And Jitter" (AWS Architecture Blog, 2015).
type RetryPolicy struct {
	// MaxAttempts is the maximum number of handler calls. The default is 10.
	MaxAttempts int
	// InitialDelay is the upper limit of the first delay. The default is 500 milliseconds.
	InitialDelay time.Duration
	// MaxDelay caps all delays, except those requested with event.RetryAfter. The default is 5
	// minutes, although with the other defaults no delay exceeds 128 seconds.
	MaxDelay time.Duration
	// Multiplier is the factor by which the limit grows with each attempt. The default is 2, the
	// minimum 1.
	Multiplier float64
	// Jitter returns a random number in [0, 1). The default uses math/rand/v2. It is called
	// concurrently.
	Jitter func() float64
}

func (p RetryPolicy) withDefaults() consume.Backoff { return consume.Backoff(p).Complete() }

func (p RetryPolicy) validate() error {
	var errs []error
	if p.MaxAttempts < 1 {
		errs = append(errs, fmt.Errorf("max attempts is %d, want at least 1", p.MaxAttempts))
	}
	if p.InitialDelay < 0 || p.MaxDelay < p.InitialDelay {
		errs = append(errs, fmt.Errorf("delays are %v to %v, want zero or more, with the maximum at least the initial delay",
			p.InitialDelay, p.MaxDelay))
	}
	if !(p.Multiplier >= 1) || math.IsInf(p.Multiplier, 0) {
		errs = append(errs, fmt.Errorf("multiplier is %v, want at least 1", p.Multiplier))
	}
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("middleware: retry: %w", err)
	}
	return nil
}

// Attempts returns the maximum number of handler calls.
func (p RetryPolicy) Attempts() int { return p.withDefaults().MaxAttempts }

// Longest returns the longest delay of the policy, without event.RetryAfter.
func (p RetryPolicy) Longest() time.Duration { return p.withDefaults().Bound(p.Attempts() - 1) }

// ExhaustedError reports that the last allowed attempt failed. It wraps that attempt's error.
type ExhaustedError struct {
	Attempts int
	Err      error
}

func (e *ExhaustedError) Error() string { return (*consume.ExhaustedError)(e).Error() }

// As lets [DeadLetter] and the bus recognize the error.
func (e *ExhaustedError) As(target any) bool {
	same, ok := target.(**consume.ExhaustedError)
	if ok {
		*same = (*consume.ExhaustedError)(e)
	}
	return ok
}

// Unwrap returns the last attempt's error.
func (e *ExhaustedError) Unwrap() error { return e.Err }

// Retry retries failed attempts according to p. If the message has a transport.Delivery, Retry sets
// the redelivery delay and returns the error, and the transport redelivers the message. Only events
// with the same key wait in the meantime, and no lease is held. In a standalone router, Retry waits
// in-process instead.
//
// Permanent errors are not retried. After the last attempt, Retry returns an [ExhaustedError] for
// [DeadLetter] to handle. Attempts interrupted by shutdown or a lost lease do not count toward the
// limit. Neither do event.Unavailable errors, until the event has been failing with them for four
// hours.
//
// If [Attempts] is inside Retry, it counts the attempts. Otherwise, Retry uses the broker's
// delivery count or, in a standalone router, counts its own calls. The returned error lists all
// invalid fields of p.
func Retry(p RetryPolicy) (message.HandlerMiddleware, error) {
	backoff := p.withDefaults()
	if err := RetryPolicy(backoff).validate(); err != nil {
		return nil, err
	}
	retrier := consume.NewRetrier(consume.Policy{Backoff: backoff})
	waits := newUnavailable()
	return func(next message.HandlerFunc) message.HandlerFunc {
		return func(msg *message.Message) ([]*message.Message, error) { return retry(retrier, waits, next, msg) }
	}, nil
}

func retry(retrier *consume.Retrier, waits *unavailable, next message.HandlerFunc, msg *message.Message) ([]*message.Message, error) {
	s := consume.Of(msg)
	s.Policy = &retrier.Policy
	ctx, a := msg.Context(), s.Attempt()
	for a.Number = consume.Deliveries(ctx); ; {
		s.SetAttempt(a) // if Attempts is inside, it sets its own
		s.Patient = waits.allows(msg)
		out, err := next(msg)
		msg.SetContext(ctx)
		if err == nil {
			return out, nil
		}
		k := consume.KeyOf(msg)
		v := consume.Decide(&retrier.Policy, s.Number(), retrier.Complete(ctx, k, consume.ResultOf(ctx, err)))
		waits.note(k, v)
		switch {
		case v.Last:
			return nil, &ExhaustedError{Attempts: s.Number(), Err: err}
		case v.Action != consume.Retry:
			return nil, err
		case v.Counts:
			a.Number++
		}
		tracing.Retry(trace.SpanFromContext(ctx), "", s.Number(), err, v.Delay.Seconds())
		if waited := delay(ctx, v.Delay); !waited {
			return nil, err
		}
	}
}

// delay sets the delay before the next delivery. In a plain router delay itself waits, because a nacked
// message is delivered again at once. It reports whether it has waited for all of d.
func delay(ctx context.Context, d time.Duration) (waited bool) {
	if delivery, ok := transport.FromContext(ctx); ok {
		delivery.SetDelay(d)
		return false
	}
	return clock.Sleep(ctx, d)
}
