package consume

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/safetext/errtext"
)

var joined = reflect.TypeOf(errors.Join(errors.ErrUnsupported))

// NoneFailed reports whether err says that no event failed: it is an [event.BatchError] without an error,
// or errors.Join has made it of such errors only. Any other error means a failure, also if it wraps
// an empty BatchError, because it has a text, a delay or a class of its own.
func NoneFailed(err error) bool {
	if named, ok := err.(event.BatchError); ok { //nolint:errorlint // a wrapped BatchError is a failure
		for _, cause := range named {
			if cause != nil {
				return false
			}
		}
		return true
	}
	if reflect.TypeOf(err) != joined {
		return false
	}
	parts := err.(interface{ Unwrap() []error }).Unwrap()
	return !slices.ContainsFunc(parts, func(part error) bool { return !NoneFailed(part) })
}

// Split returns an [event.BatchError] with the error of each event that err names. The batch had n
// events. If err names none of them, the result is not a BatchError, and is about the whole batch.
//
// A handler may wrap a BatchError, or join it with other errors. Then the error of each event also
// wraps err, so a delay or [event.Permanent] around the BatchError applies to the events in it.
func Split(err error, n int) error {
	if err == nil {
		return nil
	}
	err = errtext.Bounded(err)
	failed := make(event.BatchError)
	for _, named := range find(err) {
		for i, cause := range named {
			if cause != nil && i >= 0 && i < n {
				failed[i] = join(failed[i], Single(cause))
			}
		}
	}
	_, bare := err.(event.BatchError) //nolint:errorlint // find looks at wrapped errors
	switch {
	case len(failed) == 0 && bare:
		return fmt.Errorf("the BatchError names no event of the batch: %w", err)
	case len(failed) == 0:
		return err
	case !bare:
		for i, cause := range failed {
			failed[i] = &eventError{i, cause, err}
		}
	}
	return failed
}

// join joins two errors, of which the first may be nil.
func join(a, b error) error {
	if a == nil {
		return b
	}
	return errors.Join(a, b)
}

// Single returns the error of the only event of a batch.
func Single(err error) error {
	err = Split(err, 1)
	if failed, ok := err.(event.BatchError); ok { //nolint:errorlint // Split does not wrap it
		return failed[0]
	}
	return err
}

// find returns all BatchErrors that err wraps, except those that an earlier Split has read.
func find(err error) (all []event.BatchError) {
	switch e := err.(type) { //nolint:errorlint // it looks at each wrapped error
	case event.BatchError:
		return []event.BatchError{e}
	case *eventError:
		return nil
	case interface{ Unwrap() error }:
		return find(e.Unwrap())
	case interface{ Unwrap() []error }:
		for _, wrapped := range e.Unwrap() {
			all = append(all, find(wrapped)...)
		}
	}
	return all
}

// eventError is the error of one event in a BatchError that the handler has wrapped.
type eventError struct {
	place int
	cause error
	batch error // wraps the BatchError
}

// Error returns the text of the batch's error, with the event's own error in place of each BatchError.
// So the text does not depend on the other events of the batch.
func (e *eventError) Error() string {
	text := e.batch.Error()
	for _, named := range find(e.batch) {
		own := ""
		if cause := named[e.place]; cause != nil {
			own = fmt.Sprint(cause)
		}
		if before, after, found := strings.Cut(text, named.Error()); found {
			text = before + own + after
		} else if own != "" {
			text += ": " + own
		}
	}
	return strings.TrimSpace(text)
}

func (e *eventError) Unwrap() []error { return []error{e.cause, e.batch} }
