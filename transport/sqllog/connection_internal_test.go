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
	if err := k.use(t.Context(), 0, ping); err != nil {
		t.Fatal(err)
	}
	return k
}

// A stop may interrupt a COMMIT whose answer has just arrived.
func TestConnectionIsReplacedIfItsContextEndsDuringACallThatSucceeds(t *testing.T) {
	t.Parallel()
	k := runKeeper(t, time.Hour)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	k.turn <- struct{}{}
	first := k.useKept(ctx, 0, func(_ context.Context, c *sql.Conn) error {
		stop()
		dbpool.Discard(c)
		return nil
	})
	k.endTurn()
	late, next := k.use(t.Context(), 0, ping), k.use(t.Context(), 1, ping)
	if first != nil || !errors.Is(late, errEpoch) || next != nil {
		t.Errorf("the calls returned %v, %v in the same epoch, and %v in the next", first, late, next)
	}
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
