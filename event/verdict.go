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
	// ErrInvalid means that an event's id, key, type, header or another attribute is too long or has
	// characters that cannot be sent.
	ErrInvalid = errors.New("invalid event")
	// ErrPermanent means that another attempt would fail too.
	ErrPermanent = errors.New("permanent failure")
	// ErrUnavailable means that the event is not the cause of the failure; see [Unavailable].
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

// Permanent marks err as permanent: the event becomes a dead letter at once, without another
// attempt. Permanent(nil) is nil.
func Permanent(err error) error {
	if err == nil {
		return nil
	}
	return &verdictError{err: err, verdict: []error{ErrPermanent}}
}

// Contract marks err as a contract break, which is permanent too. It returns nil and errors that
// are already contract breaks unchanged.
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

// Unavailable says that the event is not the cause of err: a system that the handler needs is down, or
// asks for fewer calls. The attempt does not count, until the event has waited for four hours (see
// bus.WithOutageWait). To give a time, put [RetryAfter] around it. [Permanent] overrides it.
// Unavailable(nil) is nil.
func Unavailable(err error) error {
	if err == nil {
		return nil
	}
	return &verdictError{err: err, verdict: []error{ErrUnavailable}}
}

// RetryAfter asks for the next attempt after d, instead of the delay in the retry schedule. If d is
// zero or less, the schedule applies. The failed attempt still counts. RetryAfter(nil, d) is nil.
func RetryAfter(err error, d time.Duration) error {
	if err == nil {
		return nil
	}
	return &verdictError{err: err, delay: max(d, 0)}
}

// Delay returns the delay that [RetryAfter] set, and whether err has one. It looks through wrapped
// errors. If a delay wraps another one, the outer delay counts. If several errors are joined, the
// longest delay counts.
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

// Class returns the class of a handler's error. It recognises a panic by a method Panicked() bool
// of err or of an error that err wraps. The error of the recover middleware has this method.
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
