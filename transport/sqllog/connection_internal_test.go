package sqllog

import (
	"context"
	"database/sql"
	"testing"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// A stop may interrupt a COMMIT whose answer has just arrived.
func TestConnectionIsReplacedIfItsContextEndsDuringACallThatSucceeds(t *testing.T) {
	t.Parallel()
	breaks := 0
	kept := keepConnection(dialecttest.SQLite(t).Open(t), func() { breaks++ })
	defer kept.end()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	first := kept.use(ctx, func(_ context.Context, c *sql.Conn) error {
		stop()
		dbpool.Discard(c)
		return nil
	})
	second := kept.use(t.Context(), func(ctx context.Context, c *sql.Conn) error { return c.PingContext(ctx) })
	if first != nil || second != nil || breaks != 1 {
		t.Errorf("the calls returned %v and %v, and %d breaks were reported", first, second, breaks)
	}
}
