package consume

import "errors"

// ErrPostponed ends a delivery whose event only has to wait. It is not logged or reported as a failure.
var ErrPostponed = errors.New("bus: the event must wait")

// ErrGoexit is the result of a handler that has called runtime.Goexit, for example through t.FailNow.
var ErrGoexit = errors.New("bus: the handler ended its goroutine")

// ErrLocked ends a delivery that does not wait for the transaction which has its event.
var ErrLocked = errors.New("another transaction is handling the event")

// Uncounted marks the error of a delivery that uses up no attempt: a database failed before the
// handler was called, or the handler's changes were rolled back with it. The event is delivered again,
// and does not become a dead letter because of err.
func Uncounted(err error) error { return &uncounted{err} }

// IsUncounted reports whether [Uncounted] has marked err, or an error that err wraps.
func IsUncounted(err error) bool {
	_, marked := errors.AsType[*uncounted](err)
	return marked
}

type uncounted struct{ error }

func (e *uncounted) Unwrap() error { return e.error }
