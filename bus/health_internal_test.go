package bus

import (
	"context"
	"errors"
	"fmt"
	"os"
	"testing"
)

// The checks of one database share what they have seen. An outbox without a relay does not block after a
// timeout, and the inbox beside it must still know that the database has failed.
func TestCheckThatTimesOutDoesNotSayThatTheDatabaseHasAnswered(t *testing.T) {
	t.Parallel()
	for err, want := range map[error]bool{
		nil:                              true,
		errors.New("a schedule is late"): true,
		fmt.Errorf("ping: %w", context.DeadlineExceeded): false,
	} {
		answered := false
		q := question{explain: func(err error, _ bool) error { answered = err == nil; return err }}
		if p := q.explained(Problem{Err: err}); answered != want || p.Blocks {
			t.Errorf("%v: the database has answered: %t, and the problem blocks: %t", err, answered, p.Blocks)
		}
	}
}

// The deadline of a socket can pass before its context is canceled.
func TestEachKindOfTimeoutIsLeftToThePing(t *testing.T) {
	t.Parallel()
	for err, want := range map[error]bool{
		errNoAnswer: true,
		fmt.Errorf("ping: %w", context.DeadlineExceeded): true,
		fmt.Errorf("dial: %w", os.ErrDeadlineExceeded):   true,
		errors.New("dial: connection refused"):           false,
	} {
		var got bool
		q := question{explain: func(err error, timedOut bool) error { got = timedOut; return err }}
		if q.explained(Problem{Err: err, Blocks: true}); got != want {
			t.Errorf("%v: counts as a timeout: %t", err, got)
		}
	}
}
