package bustest_test

import (
	"context"
	"database/sql"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/internal/testkit/await"
)

// Virtual time passes until a scheduled event is due.
func TestScheduledEventIsHandledWhenItIsDue(t *testing.T) {
	t.Parallel()
	for name, pass := range map[string]func(*bustest.Kit, time.Duration){
		"a sleep": func(k *bustest.Kit, d time.Duration) { await.Virtual(d); k.Settle() },
		"Advance": (*bustest.Kit).Advance,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				k := fulfilling(t, done)
				k.Do(func(ctx context.Context) error {
					return k.Outbox().InTx(ctx, func(tx *sql.Tx) error {
						return k.Outbox().RecordAt(ctx, tx, orders, time.Now().Add(3*time.Hour), placed{OrderID: 7})
					})
				})
				k.Settle()
				pass(k, 3*time.Hour-time.Second)
				k.Handled().Want(0)
				pass(k, time.Second)
				k.Handled().Want(1)
			})
		})
	}
}
