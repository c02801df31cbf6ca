package consume_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
)

// hidden wraps an error, but does not show its text.
type hidden struct{ error }

func (hidden) Error() string   { return "bulk failed" }
func (h hidden) Unwrap() error { return h.error }

// The error of event 1 keeps what stands around the BatchError: a text, a delay, a class.
func TestSplitKeepsWhatStandsAroundABatchError(t *testing.T) {
	t.Parallel()
	full, down := errors.New("disk full"), errors.New("index is down")
	named := event.BatchError{1: full}
	for name, tc := range map[string]struct {
		err   error
		text  string
		class string
		delay time.Duration
	}{
		"bare":                   {named, "disk full", event.ClassTransient, 0},
		"wrapped":                {fmt.Errorf("bulk: %w", named), "bulk: disk full", event.ClassTransient, 0},
		"without its text":       {hidden{named}, "bulk failed: disk full", event.ClassTransient, 0},
		"permanent":              {event.Permanent(named), "disk full", event.ClassPermanent, 0},
		"contract break":         {event.Contract(named), "disk full", event.ClassContract, 0},
		"permanent itself":       {event.BatchError{0: full, 1: event.Permanent(full)}, "disk full", event.ClassPermanent, 0},
		"another one permanent":  {fmt.Errorf("bulk: %w", event.BatchError{0: event.Permanent(down), 1: full}), "bulk: disk full", event.ClassTransient, 0},
		"delayed":                {event.RetryAfter(named, time.Hour), "disk full", event.ClassTransient, time.Hour},
		"delayed itself":         {event.BatchError{1: event.RetryAfter(full, time.Hour)}, "disk full", event.ClassTransient, time.Hour},
		"both delayed":           {event.RetryAfter(event.BatchError{1: event.RetryAfter(full, time.Hour)}, time.Minute), "disk full", event.ClassTransient, time.Hour},
		"beside a delay":         {errors.Join(event.RetryAfter(down, time.Hour), named), "index is down\ndisk full", event.ClassTransient, time.Hour},
		"beside a timeout":       {errors.Join(context.DeadlineExceeded, named), "context deadline exceeded\ndisk full", event.ClassTimeout, 0},
		"in the second of two":   {errors.Join(event.BatchError{0: down}, event.BatchError{1: event.RetryAfter(full, time.Hour)}), "disk full", event.ClassTransient, time.Hour},
		"in both":                {errors.Join(named, event.BatchError{1: event.Permanent(down)}), "disk full\nindex is down", event.ClassPermanent, 0},
		"of a batch in an event": {event.BatchError{1: event.BatchError{0: event.Permanent(full)}}, "disk full", event.ClassPermanent, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			// The bus and the inbox call Split, one after the other.
			failed, ok := consume.Split(consume.Split(tc.err, 2), 2).(event.BatchError)
			if !ok || failed[1] == nil {
				t.Fatalf("Split = %v, want an error of event 1", consume.Split(tc.err, 2))
			}
			delay, _ := event.Delay(failed[1])
			if got := failed[1].Error(); got != tc.text || event.Class(failed[1]) != tc.class || delay != tc.delay {
				t.Errorf("%q, %s, %v; want %q, %s, %v", got, event.Class(failed[1]), delay, tc.text, tc.class, tc.delay)
			}
			if !errors.Is(failed[1], full) {
				t.Error("the event's own error is lost")
			}
		})
	}
}

func TestSplitReturnsAnErrorThatNamesNoEvent(t *testing.T) {
	t.Parallel()
	down := errors.New("index is down")
	for _, err := range []error{down, errors.Join(down, event.BatchError{}), fmt.Errorf("bulk: %w: %w", down, event.BatchError{2: down})} {
		if got := consume.Split(err, 2); got != err {
			t.Errorf("Split = %v, want %v itself", got, err)
		}
	}
	for _, err := range []event.BatchError{nil, {0: nil}, {-1: down}, {2: down}} {
		got := consume.Split(err, 2)
		if _, named := got.(event.BatchError); got == nil || named {
			t.Errorf("Split(%v) = %v, want an error of the whole batch", err, got)
		}
	}
	if err := consume.Split(nil, 2); err != nil {
		t.Errorf("Split(nil) = %v", err)
	}
}
