package event

import (
	"context"
	"errors"
	"time"
)

// Errors to compare with errors.Is.
var (
	// ErrUnknownType means that the topic does not list the event's type.
	ErrUnknownType = errors.New("unknown event type")
	// ErrInvalid means that an event's ID, key, type, header or other attribute is too long or
	// contains characters that cannot be sent.
	ErrInvalid = errors.New("invalid event")
	// ErrPermanent means that retrying cannot help.
	ErrPermanent = errors.New("permanent failure")
	// ErrUnavailable means that a dependency, rather than the event, caused the failure; see
	// [Unavailable].
	ErrUnavailable = errors.New("a needed system is unavailable")
	// ErrContract means a contract break: a message that cannot be decoded, fails its validation or
	// has an unknown type. Such an error also matches [ErrPermanent].
	ErrContract = errors.New("contract break")
)

// verdictError keeps the text of err and makes errors.Is match the errors in verdict too. If
// verdict is nil, the error was made by [RetryAfter], and delay is valid.
type verdictError struct {
	err     error
	verdict []error
	delay   time.Duration
}

func (e *verdictError) Error() string { return e.err.Error() }

func (e *verdictError) Unwrap() []error { return append([]error{e.err}, e.verdict...) }

// Permanent wraps err to report that retrying cannot help. The event is dead-lettered immediately.
// Permanent(nil) returns nil.
func Permanent(err error) error {
	if err == nil {
		return nil
	}
	return &verdictError{err: err, verdict: []error{ErrPermanent}}
}

// Contract wraps err to report a contract break, which is also permanent. It returns err unchanged
// if it is nil or already a contract break.
func Contract(err error) error {
	if err == nil || errors.Is(err, ErrContract) {
		return err
	}
	return &verdictError{err: err, verdict: []error{ErrContract, ErrPermanent}}
}

// unreadable marks the error of a decoder, codec or validator as a contract break, unless the error says
// that the event is not its cause.
func unreadable(err error) error {
	if errors.Is(err, ErrUnavailable) && !errors.Is(err, ErrPermanent) {
		return err
	}
	return Contract(err)
}

// unencodable marks an error of encoding as permanent, unless it says that the event is not its cause.
func unencodable(err error) error {
	if errors.Is(err, ErrUnavailable) {
		return err
	}
	return Permanent(err)
}

// Unavailable wraps err to report that a dependency is down or throttling requests. The event is
// retried without counting toward its retry limit, by default for up to four hours (see
// bus.WithOutageWait). To choose the delay, wrap the result in [RetryAfter]. [Permanent] takes
// precedence over Unavailable. Unavailable(nil) returns nil.
func Unavailable(err error) error {
	if err == nil {
		return nil
	}
	return &verdictError{err: err, verdict: []error{ErrUnavailable}}
}

// RetryAfter wraps err to schedule the next attempt after d, overriding the retry policy's backoff.
// If d is zero or negative, the policy applies. The attempt counts toward the retry limit unless
// err is [Unavailable]. RetryAfter(nil, d) returns nil.
func RetryAfter(err error, d time.Duration) error {
	if err == nil {
		return nil
	}
	return &verdictError{err: err, delay: max(d, 0)}
}

// Delay returns the delay set by [RetryAfter] anywhere in err's chain, and whether there is one.
// For nested delays the outermost applies, and for joined errors the longest.
func Delay(err error) (delay time.Duration, asked bool) {
	switch e := any(err).(type) {
	case *verdictError:
		if e.verdict == nil {
			return e.delay, true
		}
		return Delay(e.err)
	case interface{ Unwrap() error }:
		return Delay(e.Unwrap())
	case interface{ Unwrap() []error }:
		for _, joined := range e.Unwrap() {
			if d, ok := Delay(joined); ok {
				delay, asked = max(delay, d), true
			}
		}
	}
	return delay, asked
}

// Error classes in metrics and dead letters.
const (
	ClassContract  = "contract"
	ClassPermanent = "permanent"
	ClassPanic     = "panic"
	ClassTimeout   = "timeout"
	ClassTransient = "transient"
)

// Class returns the class of a handler's error. It recognizes a panic by a Panicked() bool method
// anywhere in err's chain, such as that of middleware.PanicError.
func Class(err error) string {
	p, isPanic := errors.AsType[interface {
		error
		Panicked() bool
	}](err)
	switch {
	case errors.Is(err, ErrContract):
		return ClassContract
	case isPanic && p.Panicked():
		return ClassPanic
	case errors.Is(err, ErrPermanent):
		return ClassPermanent
	case errors.Is(err, context.DeadlineExceeded):
		return ClassTimeout
	default:
		return ClassTransient
	}
}
