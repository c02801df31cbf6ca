package bustest_test

import (
	"context"
	"database/sql"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/internal/testkit/await"
)

// Virtual time passes until a scheduled event is due.
func TestScheduledEventIsHandledWhenItIsDue(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		k := fulfilling(t, done)
		k.Do(func(ctx context.Context) error {
			return k.Outbox().InTx(ctx, func(tx *sql.Tx) error {
				return k.Outbox().RecordAt(ctx, tx, orders, time.Now().Add(3*time.Hour), placed{OrderID: 7})
			})
		})
		k.Settle()
		k.Handled().Want(0)
		await.Virtual(3 * time.Hour)
		k.Settle()
		k.Handled().Want(1)
	})
}
