package sqllog

import (
	"context"
	"database/sql"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// runKeeper returns a keeper that has its connection.
func runKeeper(t *testing.T, lease time.Duration) *keeper {
	t.Helper()
	tr, err := New(t.Context(), dialecttest.SQLite(t).Open(t), WithLease(lease))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = tr.Close() })
	k := newKeeper(tr)
	tr.running.Go(func() { k.run(tr.ctx) })
	if err := k.use(t.Context(), 0, false, ping); err != nil {
		t.Fatal(err)
	}
	return k
}

// One member's stop or error must not make all members read again.
func TestOnlyTheLossOfTheKeptConnectionEndsTheEpoch(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		k := runKeeper(t, time.Hour)
		// stoppedFor is a statement that still runs for d after its member has stopped.
		stoppedFor := func(d time.Duration, result error) error {
			ctx, stop := context.WithCancel(t.Context())
			defer stop()
			k.turn <- struct{}{}
			defer k.endTurn()
			return k.useKept(ctx, 0, func(context.Context, *sql.Conn) error {
				stop()
				await.Work(d)
				return result
			})
		}
		if err := stoppedFor(999*time.Millisecond, sql.ErrNoRows); !errors.Is(err, sql.ErrNoRows) || k.now() != 0 {
			t.Fatalf("a statement that ends in time returned %v, and the epoch is %d", err, k.now())
		}
		first := stoppedFor(1001*time.Millisecond, nil) // a COMMIT whose answer has just arrived
		late, next := k.use(t.Context(), 0, false, ping), k.use(t.Context(), 1, false, ping)
		if first != nil || !errors.Is(late, errEpoch) || next != nil {
			t.Errorf("the calls returned %v, %v in the same epoch, and %v in the next", first, late, next)
		}
	})
}

// Proxies close connections that are idle for a minute, and all members would then read again.
func TestKeptConnectionIsUsedAlthoughNoMemberNeedsIt(t *testing.T) {
	t.Parallel()
	for lease, limit := range map[time.Duration]time.Duration{9 * time.Second: 3 * time.Second, time.Hour: 30 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			k := runKeeper(t, lease)
			dbpool.Discard(k.conn)
			await.Work(limit - time.Millisecond)
			before := k.now()
			await.Work(2 * time.Millisecond)
			if before != 0 || k.now() != 1 {
				t.Errorf("with a lease of %v the epoch is %d just before %v, and %d just after", lease, before, limit, k.now())
			}
		})
	}
}
