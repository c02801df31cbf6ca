package middleware

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"go.opentelemetry.io/otel/trace"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/recent"
	"github.com/seambus/seambus/internal/tracing"
	"github.com/seambus/seambus/transport"
)

// RetryPolicy says how often and how fast failed attempts are repeated. Zero fields have defaults,
// which are good for most handlers.
//
// The policy is exponential backoff with full jitter: the delay before attempt n+1 is random
// between zero and min(MaxDelay, InitialDelay × Multiplier^(n-1)). See M. Brooker, "Exponential
// Backoff And Jitter" (AWS Architecture Blog, 2015).
type RetryPolicy struct {
	// MaxAttempts is the maximum number of handler calls. The default is 10.
	MaxAttempts int
	// InitialDelay is the upper limit of the first delay. The default is 500 milliseconds.
	InitialDelay time.Duration
	// MaxDelay is the upper limit of all delays. The default is 5 minutes. event.RetryAfter may ask
	// for more.
	MaxDelay time.Duration
	// Multiplier is the factor by which the limit grows with each attempt. The default is 2, the
	// minimum 1.
	Multiplier float64
	// Jitter returns a random number in [0, 1). The default uses math/rand/v2. It is called
	// concurrently.
	Jitter func() float64
}

func (p RetryPolicy) withDefaults() RetryPolicy {
	p.MaxAttempts = cmp.Or(p.MaxAttempts, 10)
	p.InitialDelay = cmp.Or(p.InitialDelay, 500*time.Millisecond)
	p.MaxDelay = cmp.Or(p.MaxDelay, max(5*time.Minute, p.InitialDelay))
	p.Multiplier = cmp.Or(p.Multiplier, 2)
	if p.Jitter == nil {
		p.Jitter = rand.Float64
	}
	return p
}

func (p RetryPolicy) validate() error {
	var errs []error
	if p.MaxAttempts < 1 {
		errs = append(errs, fmt.Errorf("max attempts is %d, want at least 1", p.MaxAttempts))
	}
	if p.InitialDelay < 0 || p.MaxDelay < p.InitialDelay {
		errs = append(errs, fmt.Errorf("delays are %v to %v, want zero or more and the longest no less than the first",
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
func (p RetryPolicy) Longest() time.Duration {
	p = p.withDefaults()
	return p.bound(p.MaxAttempts - 1)
}

func (p RetryPolicy) bound(attempt int) time.Duration {
	d := float64(p.InitialDelay) * math.Pow(p.Multiplier, float64(max(attempt, 1)-1))
	if d > float64(p.MaxDelay) {
		return p.MaxDelay
	}
	return time.Duration(d)
}

// delay returns how long to wait after the failed attempt.
func (p RetryPolicy) delay(attempt int, err error) time.Duration {
	d := time.Duration(float64(p.bound(attempt)) * p.Jitter())
	if least, ok := event.Delay(err); ok {
		d = max(d, least)
	}
	return d
}

// ExhaustedError says that the last attempt failed. It wraps this attempt's error.
type ExhaustedError struct {
	Attempts int
	Err      error
}

func (e *ExhaustedError) Error() string {
	return fmt.Sprintf("attempt %d, the last: %v", e.Attempts, e.Err)
}

// Unwrap returns the last attempt's error.
func (e *ExhaustedError) Unwrap() error { return e.Err }

// Retry repeats failed attempts. If the message has a transport.Delivery, Retry sets the delay of
// the next delivery and returns the error. The transport then delivers the message again. Meanwhile
// only its key waits, and no lease is held. In a plain router Retry waits in this process.
//
// A permanent error is not retried. After the last attempt Retry returns an [ExhaustedError], which
// [DeadLetter] handles. An attempt that a shutdown or a lost lease interrupted does not count.
//
// If [Attempts] is inside Retry, it counts the attempts. Otherwise Retry uses the broker's delivery
// count, or in a plain router counts its own calls. The error of Retry reports all invalid fields
// of p.
func Retry(p RetryPolicy) (message.HandlerMiddleware, error) {
	p = p.withDefaults()
	if err := p.validate(); err != nil {
		return nil, err
	}
	uncounted := recent.NewCounter[Key](keepUncounted, maxUncounted)
	return func(next message.HandlerFunc) message.HandlerFunc {
		return func(msg *message.Message) ([]*message.Message, error) { return p.run(next, msg, uncounted) }
	}, nil
}

func (p RetryPolicy) run(next message.HandlerFunc, msg *message.Message, uncounted *recent.Counter[Key]) ([]*message.Message, error) {
	c := callOf(msg)
	c.maxAttempts, c.retries = p.MaxAttempts, true
	outer := msg.Context()
	delivery, remote := transport.FromContext(outer)
	for calls := 1; ; calls++ {
		count := calls
		if remote {
			count = max(delivery.Deliveries, 1)
		}
		c.attempt.Store(int64(count)) // if Attempts is inside, it stores its own number
		out, err := next(msg)
		msg.SetContext(outer)
		attempt := int(c.attempt.Load())
		_, spent := errors.AsType[*ExhaustedError](err)
		switch {
		case err == nil:
			return out, nil
		case cutOff(outer):
			return nil, err
		case spent, errors.Is(err, event.ErrPermanent):
			return nil, err
		case consume.IsUncounted(err):
			calls, attempt = calls-1, 1 // the delay grows with uncounted instead
		case attempt >= p.MaxAttempts:
			return nil, &ExhaustedError{Attempts: attempt, Err: err}
		}
		wait := p.delay(attempt, err)
		if consume.IsUncounted(err) {
			n := max(count, uncounted.Add(KeyOf(msg)))
			wait = max(wait, min(time.Duration(n)*uncountedStep, uncountedMost))
		}
		tracing.Retry(trace.SpanFromContext(outer), "", attempt, err, wait.Seconds())
		if remote {
			delivery.SetDelay(wait)
			return nil, err
		}
		if ctxErr := sleep(outer, wait); ctxErr != nil {
			return nil, err
		}
	}
}

// If an attempt does not count, the delay before the next one grows by uncountedStep with each
// delivery, up to uncountedMost. A broker may have a limit of deliveries, after which it moves the
// message away. With these delays 1,000 deliveries take seven hours. Retry also counts these attempts
// itself, because the delivery count of a parked event does not grow, and a plain router has none.
const (
	uncountedStep = 100 * time.Millisecond
	uncountedMost = 30 * time.Second

	keepUncounted = 10 * uncountedMost // after the latest attempt of an event that did not count
	maxUncounted  = 10_000             // maximum number of events whose uncounted attempts are known
)

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
