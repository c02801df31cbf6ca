package bustest_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

// labels registers a handler with two steps, and returns the idempotency keys of its calls.
func labels(t *testing.T, k *bustest.Kit) (keys *[]string) {
	t.Helper()
	insert, _ := effects(t, k)
	keys = new([]string)
	bus.Subscribe(k.Bus(), orders, "labels", bus.Ignore[shipped](), bus.Call(
		func(ctx context.Context, _ placed) (int, error) {
			*keys = append(*keys, bus.IdempotencyKey(ctx))
			return 0, nil
		},
		func(ctx context.Context, e placed, _ int) error { return insert(ctx, e) },
	))
	k.Start()
	return keys
}

func TestEveryCrashAlsoCrashesBetweenTheSteps(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	var repeated []string
	bustest.EveryCrash(t, func(t *testing.T, k *bustest.Kit) {
		keys := labels(t, k)
		// Relay and handler are one process. Without the delay the call could begin before the relay crashes at
		// "sent", and would rightly be repeated there too.
		k.DelayDelivery(time.Second)
		k.Record(orders, placed{OrderID: 1, N: 1, ID: "a"})
		k.Settle()
		if len(*keys) == 2 && (*keys)[0] == (*keys)[1] {
			repeated = append(repeated, t.Name())
		}
		if got := query(t, k.DB(), `SELECT count(*) FROM effects`); got != "1" {
			t.Errorf("%s effects, want 1", got)
		}
	})
	if want := []string{t.Name() + "/handled", t.Name() + "/called"}; !slices.Equal(repeated, want) {
		t.Errorf("the call was repeated in %q, want %q", repeated, want)
	}
}

func TestFailAttemptFailsTheSecondStep(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		k := bustest.New(t)
		keys := labels(t, k)
		k.FailAttempt(1, errors.New("refused"))
		k.Record(orders, placed{OrderID: 1, N: 1, ID: "a"})
		k.Settle()
		k.Retried().Want(1)
		k.Handled().Want(1)
		if got := query(t, k.DB(), `SELECT count(*) FROM effects`); got != "1" || len(*keys) != 2 {
			t.Errorf("%s effects and %d calls, want 1 and 2", got, len(*keys))
		}
	})
}
