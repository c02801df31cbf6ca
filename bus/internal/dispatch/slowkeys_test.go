package dispatch

import (
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/recent"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport"
)

func TestABatchMakesItsKeysSlowOnlyIfItIsSlowPerEvent(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		events int
		took   time.Duration
		slow   bool
	}{
		{1, 30 * time.Millisecond, true},
		{12, 30 * time.Millisecond, false},
		{12, 300 * time.Millisecond, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			k := &slowKeys{keys: recent.New[string, keyState](keyStateTTL, maxKeyStates)}
			batch := make([]*message.Message, c.events)
			for i := range batch {
				batch[i] = message.NewMessage("id", nil)
				batch[i].SetContext(transport.WithDelivery(t.Context(), &transport.Delivery{Key: strconv.Itoa(i)}))
			}
			for range 100 {
				began := time.Now()
				await.Virtual(c.took)
				k.recordCall(batch, began, new(error))
			}
			if slow := k.found.Load(); slow != c.slow {
				t.Errorf("batches of %d events in %v: slow is %t, want %t", c.events, c.took, slow, c.slow)
			}
		})
	}
}
