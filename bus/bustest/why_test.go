package bustest_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/event"
)

// If a test misses a handled event, the failure says what happened to the event.
func TestFailureSaysWhyAnEventWasNotHandled(t *testing.T) {
	t.Parallel()
	fails := func(context.Context, placed) error { return errors.New("no stock") }
	other := event.NewTopic("elsewhere", placed{})
	for name, c := range map[string]struct {
		test func(tb testing.TB)
		says string
	}{
		"dead letter": {func(tb testing.TB) {
			k := fulfilling(tb, fails, twice)
			k.Record(orders, placed{OrderID: 7, ID: "a"})
			k.Settle()
			k.Handled().Type("order.placed").Key("7").Want(1)
		}, "not handled:\n    orders order.placed key=7 group=fulfillment id=a: became a dead letter after 2 attempts: no stock"},
		"dead letter on a topic": {func(tb testing.TB) {
			k := fulfilling(tb, fails, twice, bustest.WithoutInbox())
			k.Publish(orders, placed{OrderID: 7, ID: "a"})
			k.Settle()
			k.Handled().WantIDs("a")
		}, "id=a: became a dead letter after 2 attempts: no stock"},
		"failed attempt": {func(tb testing.TB) {
			k := fulfilling(tb, func(context.Context, placed) error { return bus.RetryAfter(errors.New("closed"), time.Hour) })
			k.Record(orders, placed{OrderID: 7, ID: "a"})
			synctest.Wait()
			k.Handled().Group("fulfillment").Want(1)
		}, "id=a: attempt 1 failed: closed"},
		"duplicate": {func(tb testing.TB) {
			k := fulfilling(tb, done)
			k.Duplicate(1)
			k.Record(orders, placed{OrderID: 7, ID: "a"})
			k.Settle()
			k.Handled().Want(2)
		}, "id=a: skipped as a duplicate: the group has already handled its ID"},
		"stale": {func(tb testing.TB) {
			k := fulfilling(tb, done)
			k.Record(orders, placed{OrderID: 7, N: 2, ID: "new"})
			k.Record(orders, placed{OrderID: 7, N: 1, ID: "old"})
			k.Settle()
			k.Handled().WantIDs("new", "old")
		}, "id=old: skipped as stale: the group has handled a later version of its key"},
		"ignored": {func(tb testing.TB) {
			k := fulfilling(tb, done)
			k.Publish(orders, shipped{OrderID: 7})
			k.Settle()
			k.Handled().Type("order.shipped").Want(1)
		}, "acknowledged without an attempt: the subscription ignores its type"},
		"in its handler": {func(tb testing.TB) {
			k := fulfilling(tb, func(ctx context.Context, _ placed) error { <-ctx.Done(); return nil })
			k.Publish(orders, placed{OrderID: 7, ID: "a"})
			synctest.Wait()
			k.Handled().Want(1)
		}, "id=a: its handler has not returned"},
		"topic without a handler": {func(tb testing.TB) {
			k := fulfilling(tb, done)
			k.Publish(other, placed{OrderID: 7, ID: "a"})
			synctest.Wait()
			k.Handled().Want(1)
		}, "elsewhere order.placed key=7 id=a: published, but no handler is registered for its topic"},
		"not published": {func(tb testing.TB) {
			k := bustest.New(tb)
			k.Record(orders, placed{OrderID: 7, ID: "a"})
			k.Handled().Group("fulfillment").Want(1)
		}, "id=a: recorded, but not yet published by a relay"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				tb := new(fakeTB)
				wantSaid(t, tb.run(func() { c.test(tb) }), c.says)
			})
		})
	}
}
