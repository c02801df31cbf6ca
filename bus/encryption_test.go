package bus_test

import (
	"context"
	"errors"
	"io/fs"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/middleware"
)

type oneKey struct{}

func (oneKey) Current(context.Context) (string, error) { return "k", nil }
func (oneKey) Key(context.Context, string) ([]byte, error) {
	return []byte("0123456789abcdef0123456789abcdef"), nil
}

// The reason of an encrypted event has the Go types of its error, but not the types with which the
// bus wraps errors. Stored dead letters have these texts, so they must not change when code moves to
// another package.
func TestStoredReasonsOfEncryptedEventsStayTheSame(t *testing.T) {
	t.Parallel()
	const hidden = " (text hidden, the event is encrypted)"
	failure := &fs.PathError{Op: "open", Path: "secret", Err: errors.New("secret")}
	fails := func(_ context.Context, e fragile) error {
		if isBad(e) {
			return failure
		}
		return nil
	}
	hangs := func(ctx context.Context, e fragile) error {
		if isBad(e) {
			<-ctx.Done()
		}
		return ctx.Err()
	}
	byIndex := func(ctx context.Context, all []fragile) error {
		failed := make(bus.BatchError)
		for i, e := range all {
			failed[i] = fails(ctx, e)
		}
		return failed
	}
	for name, c := range map[string]struct {
		handler bus.SubscribeOption
		want    string
	}{
		"an error":             {bus.On(fails), "*fs.PathError" + hidden},
		"an error in Each":     {bus.OnBatch(bus.Each(fails)), "*fs.PathError" + hidden},
		"an error at an index": {bus.OnBatch(byIndex), "*fs.PathError" + hidden},
		"a timeout":            {bus.On(hangs), "context deadline exceeded" + hidden},
		"a timeout of a batch": {bus.OnBatch(bus.Each(hangs)), "context deadline exceeded" + hidden},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				f := newFlow(t)
				topic := event.NewTopic("orders", fragile{}).WithEncryption(oneKey{})
				b := newBus(t, f.tr, bus.WithInbox(f.in), bus.WithRetry(middleware.RetryPolicy{MaxAttempts: 2}))
				bus.Subscribe(b, topic, "g", c.handler)
				r := start(t, b)
				must(t, b.Publish(t.Context(), topic, fragile{Key: "6"}, fragile{Key: "7"}))
				await.Virtual(5 * time.Minute)
				must(t, r.stop())

				dead, err := f.in.Parked(t.Context(), inbox.Filter{ID: "7"})
				if err != nil || len(dead) != 1 || len(dead[0].History) != 2 {
					t.Fatalf("dead letters %+v, %v; want one with two attempts", dead, err)
				}
				for _, got := range []string{dead[0].Reason, dead[0].History[0].Reason, dead[0].History[1].Reason} {
					if got != c.want {
						t.Errorf("stored %q, want %q", got, c.want)
					}
				}
			})
		})
	}
}
