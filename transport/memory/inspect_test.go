package memory_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport"
)

func TestInspectFollowsTheOldestMessage(t *testing.T) {
	t.Parallel()
	for name, opts := range modes() {
		synctest.Test(t, func(t *testing.T) {
			b := broker(t, opts...)
			aMinuteLater := func(want transport.GroupState) {
				t.Helper()
				await.Virtual(time.Minute)
				if got, err := b.Inspect(t.Context(), "orders", "mail"); err != nil || got != want {
					t.Errorf("%s: got %v, %v, want %v", name, got, err, want)
				}
			}
			publish(t, b, "orders", keyed("a", "a1"))
			aMinuteLater(transport.GroupState{Lag: 1, Oldest: time.Minute})
			publish(t, b, "orders", keyed("a", "a2"))
			_, msgs := join(t, b, "orders", "mail", 1)
			expect(t, msgs, "a1").Ack()
			aMinuteLater(transport.GroupState{Lag: 1, Oldest: time.Minute, Members: 1})
			b.Crash("mail")
			aMinuteLater(transport.GroupState{Lag: 1, Oldest: 2 * time.Minute})
		})
	}
}
