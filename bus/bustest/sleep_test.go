package bustest_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/internal/testkit/await"
)

// A handler that ignores its context continues to sleep after its process has crashed. Meanwhile
// virtual time passes, and the next process handles the event.
func TestVirtualTimePassesWhileAHandlerOfACrashedProcessSleeps(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		calls := 0
		k := fulfilling(t, func(context.Context, placed) error {
			if calls++; calls == 1 {
				await.Work(time.Hour)
			}
			return nil
		})
		k.Record(orders, placed{OrderID: 1})
		synctest.Wait()
		k.Crash()
		k.Settle()
		k.Handled().Want(1)
	})
}

func TestTestMayEndWhileAHandlerSleeps(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		k := fulfilling(t, func(context.Context, placed) error {
			await.Work(time.Hour)
			return nil
		})
		k.Record(orders, placed{OrderID: 1})
		synctest.Wait()
	})
}
