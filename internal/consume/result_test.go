package consume_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/transport"
)

func TestBrokerTimeoutCostsOnlyASlowHandlerAnAttempt(t *testing.T) {
	t.Parallel()
	expired := &transport.AckTimeoutError{Timeout: 30 * time.Minute}
	for name, c := range map[string]struct {
		lasted     time.Duration
		cause, err error
		counts     bool
	}{
		"slow handler":            {29 * time.Minute, expired, context.Canceled, true},
		"handler that just began": {time.Minute, expired, context.Canceled, false},
		"wait for the database":   {29 * time.Minute, expired, consume.Uncounted(context.Canceled), false},
		"lost connection":         {29 * time.Minute, transport.ErrLeaseLost, context.Canceled, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			a := begin(t, consume.NewCounter[middleware.Key](middleware.NewMemoryAttempts()), nil)
			ctx, cancel := context.WithCancelCause(t.Context())
			await.Virtual(c.lasted)
			cancel(c.cause)
			if v := consume.Decide(fourAttempts, a.Number, a.Result(ctx, c.err)); v.Action != consume.Release || v.Counts != c.counts {
				t.Errorf("%s: got %+v, want a release that counts: %v", name, v, c.counts)
			}
		})
	}
}

func TestRetryAfterOfOverAMinuteIsNeverAnOutage(t *testing.T) {
	t.Parallel()
	for delay, want := range map[time.Duration]bool{time.Minute: true, time.Minute + time.Millisecond: false} {
		if got := consume.ResultOf(t.Context(), event.RetryAfter(errors.New("429"), delay)).MayBeOutage(); got != want {
			t.Errorf("a delay of %v may be an outage: %v, want %v", delay, got, want)
		}
	}
}
