package consume_test

import (
	"context"
	"errors"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/middleware"
)

var (
	fourAttempts = &consume.Policy{Backoff: consume.Backoff{MaxAttempts: 4}.Complete()}
	countedEvent = consume.Key{Group: "billing", ID: "41"}
	failedOnce   = consume.Verdict{Action: consume.Retry, Counts: true, Cause: errors.New("no stock")}
)

// begin begins an attempt. stored is what the inbox has stored with the event, or nil.
func begin(t *testing.T, c *consume.Counter, stored *consume.Waiting) *consume.Attempt {
	t.Helper()
	msg, a := message.NewMessage("41", nil), &consume.Attempt{Key: countedEvent}
	consume.Of(msg).Parked.Waiting = stored
	if err := c.Begin(msg.Context(), fourAttempts, a); err != nil {
		t.Fatal(err)
	}
	return a
}

func TestACopyDoesNotChangeTheAttemptsOfAParkedEvent(t *testing.T) {
	t.Parallel()
	c := consume.NewCounter[middleware.Key](middleware.NewMemoryAttempts())
	var stored *consume.Waiting
	for n := 1; n <= 4; n++ {
		a := begin(t, c, stored)
		if n == 3 { // the copy is a duplicate, and its end deletes the count
			begin(t, c, nil).End(t.Context(), consume.Verdict{Action: consume.Ack})
		}
		a.End(t.Context(), failedOnce)
		if stored = a.Waiting(t.Context(), failedOnce); stored.Attempts != n || len(stored.Failures) != n {
			t.Errorf("after attempt %d: %d attempts and %d failures are stored", n, stored.Attempts, len(stored.Failures))
		}
	}
}

func TestAnEventKeepsItsAttemptsWhenItIsParkedBehindAnother(t *testing.T) {
	t.Parallel()
	c := consume.NewCounter[middleware.Key](middleware.NewMemoryAttempts())
	end := func(outcome string) {
		msg := message.NewMessage("41", nil)
		consume.Of(msg).Outcome = outcome
		begin(t, c, nil).End(msg.Context(), consume.Verdict{Action: consume.Ack})
	}
	for range 2 {
		for n := 1; n <= 3; n++ {
			a := begin(t, c, nil)
			if a.End(t.Context(), failedOnce); a.Number != n {
				t.Errorf("attempt %d has the number %d", n, a.Number)
			}
			end(consume.Held)
		}
		end(consume.Handled)
	}
}

func TestACountWithoutItsFailuresDoesNotStopAnEvent(t *testing.T) {
	t.Parallel()
	c := consume.NewCounter[middleware.Key](middleware.NewMemoryAttempts())
	a := begin(t, c, &consume.Waiting{Attempts: 3})
	if a.Number != 4 {
		t.Errorf("the attempt after the third has the number %d", a.Number)
	}
	a.End(t.Context(), failedOnce)
	begin(t, c, nil) // no other attempt is open, so there is nothing to wait for
}

// sweptAttempts loses each count at once, as if a sweep or a copy of the event had deleted it.
type sweptAttempts struct{ middleware.AttemptStore }

func (sweptAttempts) Begin(context.Context, middleware.Key) (int, error) { return 1, nil }

func TestAParkedEventKeepsItsAttemptsIfTheCountIsDeletedWhileItIsRestored(t *testing.T) {
	t.Parallel()
	c := consume.NewCounter[middleware.Key](sweptAttempts{})
	if a := begin(t, c, &consume.Waiting{Attempts: 2}); a.Number != 3 {
		t.Errorf("the attempt after the second has the number %d", a.Number)
	}
}
