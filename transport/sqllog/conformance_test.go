package sqllog_test

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqllog"
	"github.com/seambus/seambus/transport/transporttest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// longLease does not end during a test, even on a machine that stalls.
const longLease = time.Minute

// takeover_test.go has the tests in which a lease ends by itself.
func TestConformance(t *testing.T) {
	testlevel.Central(t)
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetLog)
		pool := db
		h := transporttest.Harness{
			Unit: 30 * time.Millisecond,
			Declares: []transporttest.Feature{
				transporttest.Bytes, transporttest.Delay, transporttest.Deliveries, transporttest.Leases, transporttest.Crash,
				transporttest.Limits, transporttest.Lag, transporttest.Beginning,
			},
			Open: func(ctx context.Context, _ transport.Transport) (transport.Transport, error) {
				return sqllog.New(ctx, pool, sqllog.WithLease(longLease), sqllog.WithRevokeGrace(longLease),
					sqllog.WithCommitInterval(200*time.Millisecond), sqllog.WithLogger(logger()))
			},
			ExpireLease: func(t transport.Transport, topic, group, _ string) error {
				return t.(*sqllog.Transport).Expel(context.Background(), topic, group)
			},
			Crash: func(t transport.Transport, group string) error {
				endLeases := t.(*sqllog.Transport).Kill(group)
				return endLeases(context.Background())
			},
		}
		if d.Name != dialect.SQLite { // which has no server
			behind, proxy := dialecttest.Behind(t, d)
			pool = behind.Open(t)
			h.Declares = append(h.Declares, transporttest.Restart, transporttest.Outage)
			h.Disconnect = func(transport.Transport) func() {
				pool.SetMaxIdleConns(0) // the next case must not get a broken connection
				proxy.Cut()
				return proxy.Restore
			}
			h.Restart = func(context.Context) error {
				pool.SetMaxIdleConns(0) // a publish on a broken connection returns ErrUnavailable, and the case does not repeat it
				pool = db               // the cases that run later need no proxy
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
