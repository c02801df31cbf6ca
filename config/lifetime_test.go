package config_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/config/pgxdb"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/configtest"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/outbox/pgxoutbox"
)

func TestKeptConnectionsAreReplacedWhileAHandlerRuns(t *testing.T) {
	t.Parallel()
	testlevel.Central(t)
	for name, pools := range map[string]config.Option{"database/sql": nil, "pgxpool": pgxdb.WithPools()} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d, application := dialecttest.Postgres(t), rand.Text()
			s := configtest.Open(t, fmt.Sprintf(`version: 1
service: shop
transport: {sql: {migrate: true, lease: 1h}}
databases: {main: {url: %q, max_lifetime: 1s}}
outboxes: {default: {migrate: true, poll: 1h, lease: 1h}}
defaults: {timeout: 1h}
inbox: none
`, d.DSN+"&application_name="+application), pools, config.WithListener(pgxoutbox.Listen))
			topic, running, goOn := configtest.Orders(), make(chan context.Context, 10), make(chan struct{})
			bus.Handle(s.Bus(), topic, "billing", func(ctx context.Context, _ configtest.Placed) error {
				running <- ctx
				select {
				case <-goOn:
				case <-ctx.Done():
				}
				return ctx.Err()
			})
			runUntilCleanup(t, s)
			recordPlaced(t, s, topic, 1)
			handler := await.Receive(t, "the handler runs", running)

			other := d.Open(t)
			count := func(where string, args ...any) (n int) {
				noError(t, other.QueryRow(`SELECT count(*) FROM pg_stat_activity WHERE application_name = $1 AND `+where, append([]any{application}, args...)...).Scan(&n))
				return n
			}
			for range 2 {
				await.That(t, "relay and transport listen", func() bool { return count(`query LIKE 'LISTEN%log%outbox%'`) == 1 })
				var now time.Time
				noError(t, other.QueryRow(`SELECT now()`).Scan(&now))
				await.That(t, "all connections are replaced", func() bool { return count(`backend_start < $2`, now) == 0 })
			}
			noError(t, handler.Err())
			close(goOn)
			recordPlaced(t, s, topic, 1)
			await.Receive(t, "the next event is handled", running)
		})
	}
}
