package sqllog_test

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/seambus/seambus/internal/await"
	"github.com/seambus/seambus/internal/dialect"
	"github.com/seambus/seambus/internal/dialect/dialecttest"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqllog"
	"github.com/seambus/seambus/transport/transporttest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestConformance(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetLog)
		pool := db
		h := transporttest.Harness{
			Unit: 100 * time.Millisecond,
			Declares: []transporttest.Feature{
				transporttest.Bytes, transporttest.Delay, transporttest.Deliveries, transporttest.Leases, transporttest.Crash,
				transporttest.Limits, transporttest.Lag,
			},
			Open: func(ctx context.Context, _ transport.Transport) (transport.Transport, error) {
				return sqllog.New(ctx, pool, sqllog.WithLease(3*time.Second), sqllog.WithRevokeGrace(2*time.Second), sqllog.WithLogger(logger()))
			},
			ExpireLease: func(t transport.Transport, topic, group, _ string) error {
				return t.(*sqllog.Transport).Expel(context.Background(), topic, group)
			},
			Crash: func(t transport.Transport, group string) error {
				t.(*sqllog.Transport).Crash(group)
				return nil
			},
		}
		if d.Name != dialect.SQLite { // which has no server
			behind, proxy := dialecttest.Behind(t, d)
			pool = behind.Open(t)
			h.Declares = append(h.Declares, transporttest.Restart)
			h.Restart = func(context.Context) error {
				pool.SetMaxIdleConns(0) // a publish on a broken connection returns ErrUnavailable, and the case does not repeat it
				pool = db               // this case runs first, and the others need no proxy
				proxy.Cut()
				defer proxy.Restore()
				if !await.Until(func() bool { return proxy.Refused() > 0 }) {
					return errors.New("the transport does not connect again")
				}
				return nil
			}
		}
		transporttest.Run(t, h)
	})
}

// logger shows what the transports log if SEAMBUS_TEST_LOG is set.
func logger() *slog.Logger {
	if os.Getenv("SEAMBUS_TEST_LOG") == "" {
		return nil
	}
	return slog.New(slog.NewTextHandler(os.Stderr, nil))
}
