package outbox_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/outbox"
)

// The relay lets its lease expire when it is idle on SQLite. It must then sleep, whatever it did
// last. In virtual time a relay that does not sleep hangs the test.
func TestRelaySleepsWhenItsLeaseExpires(t *testing.T) {
	t.Parallel()
	for seed := range testlevel.Size[uint64](20, 20, 600) {
		synctest.Test(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 1))
			some := func(most int) time.Duration { return time.Duration(random.IntN(most)) * time.Millisecond }
			f := newFake()
			f.onCall = func(_ context.Context, _ string, msgs []*message.Message) error {
				await.Work(time.Duration(len(msgs[0].UUID)+len(msgs)) * 3 * time.Millisecond)
				return nil
			}
			box := newBox(t, openDB(t), f, outbox.WithLeaseTTL(600*time.Millisecond))
			start(t, t.Context(), box)
			const events = 60
			for i := range events {
				record(t, box, keyed(fmt.Sprint(i), 1)...)
				await.Virtual(some(25))
				if i%10 == 9 {
					await.Virtual(some(1000))
				}
			}
			await.Virtual(10 * time.Second)
			if n := len(f.ids()); n != events {
				t.Errorf("%d events were sent, want %d", n, events)
			}
		})
	}
}
