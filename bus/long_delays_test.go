package bus_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/transport/memory"
)

// After its first failure, an event waits in the inbox if the delay is three seconds or more.
func TestDelayThatWouldStopOtherKeysIsParked(t *testing.T) {
	t.Parallel()
	testlevel.Long(t)
	const most = 2 * time.Second
	late := errors.New("late")
	every := func(d time.Duration) bus.Option {
		return bus.WithRetry(middleware.RetryPolicy{InitialDelay: d, MaxDelay: d, Jitter: func() float64 { return 1 }})
	}
	for name, c := range map[string]struct {
		err    error
		opts   []bus.Option
		waits  time.Duration
		parked string
	}{
		"RetryAfter":                       {bus.RetryAfter(late, most+time.Second), nil, most + time.Second, "e-1.1:ready "},
		"a short RetryAfter":               {bus.RetryAfter(late, most), nil, most, ""},
		"a retry policy":                   {late, []bus.Option{every(time.Minute)}, time.Minute, "e-1.1:ready "},
		"a retry policy and a short delay": {bus.RetryAfter(late, time.Second), []bus.Option{every(time.Minute)}, time.Second, ""},
		"a long retry policy":              {late, []bus.Option{every(time.Hour)}, time.Hour, "e-1.1:ready "},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				db := openDB(t)
				in, err := inbox.New(db)
				if err != nil {
					t.Fatal(err)
				}
				f := &flow{db: db, in: in, tr: newMemory(t, memory.WithStrict(memory.Kafka)), topic: orders()}
				b := newBus(t, f.tr, append([]bus.Option{every(time.Millisecond), bus.WithInbox(in)}, c.opts...)...)
				var attempts []int
				var began, ended time.Time
				bus.Handle(b, f.topic, "fulfillment", func(ctx context.Context, _ placed) error {
					if attempts = append(attempts, middleware.Attempt(ctx)); len(attempts) == 1 {
						began = time.Now()
						return c.err
					}
					ended = time.Now()
					return nil
				}, bus.Ignore[delivered]())
				r := start(t, b)
				if err := b.Publish(t.Context(), f.topic, placedEvent(1, 1)); err != nil {
					t.Fatal(err)
				}
				await.Virtual(time.Second)
				wantParked(t, f, c.parked)
				await.Virtual(2 * time.Hour)
				wantParked(t, f, "")
				if err := r.stop(); err != nil {
					t.Error(err)
				}
				if waited := ended.Sub(began); fmt.Sprint(attempts) != "[1 2]" || waited < c.waits || waited > c.waits+time.Second {
					t.Errorf("attempts %v, the second after %v, want %v", attempts, waited, c.waits)
				}
			})
		})
	}
}

// This is the diagram of docs/guide/failures.md. The jitter chooses the longest delays.
func TestTenAttemptsBeginAtTheTimesOfTheGuide(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFlow(t)
		b := newBus(t, f.tr, bus.WithInbox(f.in), bus.WithRetry(middleware.RetryPolicy{Jitter: func() float64 { return 1 }}))
		var seconds []float64
		began := time.Now()
		bus.Handle(b, f.topic, "fulfillment", func(context.Context, placed) error {
			seconds = append(seconds, time.Since(began).Seconds())
			return errNoStock
		}, bus.Ignore[delivered]())
		r := start(t, b)
		r.send(t, f, placedEvent(1, 1))
		await.Virtual(time.Second)
		wantParked(t, f, "")
		await.Virtual(time.Second)
		wantParked(t, f, "e-1.1:ready ")
		await.Virtual(10 * time.Minute)
		wantParked(t, f, "e-1.1:dead ")
		r.mustStop(t)
		if got := fmt.Sprintf("%.1f", seconds); got != "[0.0 0.5 1.5 3.5 7.5 15.5 31.5 63.5 127.5 255.5]" {
			t.Errorf("the attempts began after %s seconds", got)
		}
	})
}
