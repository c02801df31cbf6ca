package consume_test

import (
	"errors"
	"testing"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
)

func TestEachResultHasOneVerdict(t *testing.T) {
	t.Parallel()
	type (
		result  = consume.Result
		verdict = consume.Verdict
	)
	err := errors.New("no stock")
	policy := &consume.Policy{Backoff: consume.Backoff{MaxAttempts: 3, InitialDelay: time.Second}.Complete(), ParkAbove: time.Hour}
	for name, tc := range map[string]struct {
		attempt int
		result  result
		want    verdict
	}{
		"success":          {3, result{}, verdict{Action: consume.Ack}},
		"an error":         {2, result{Err: err, Chance: 0.5}, verdict{Action: consume.Retry, Counts: true, Delay: time.Second}},
		"the last attempt": {3, result{Err: err}, verdict{Action: consume.GiveUp, Counts: true, Last: true}},
		"permanent":        {1, result{Err: event.Permanent(err)}, verdict{Action: consume.GiveUp, Counts: true}},
		"interrupted":      {3, result{Err: event.Permanent(err), Interrupted: true}, verdict{Action: consume.Release}},
		"a long outage":    {3, result{Err: err, Uncounted: 1000}, verdict{Action: consume.Retry, Delay: 30 * time.Second}},
		"a long delay":     {1, result{Err: event.RetryAfter(err, 2*time.Hour)}, verdict{Action: consume.Park, Counts: true, Delay: 2 * time.Hour}},
	} {
		tc.want.Cause = tc.result.Err
		if got := consume.Decide(policy, tc.attempt, tc.result); got != tc.want {
			t.Errorf("%s: %+v, want %+v", name, got, tc.want)
		}
	}
}
