package watermillsql_test

import (
	"context"
	"database/sql"
	"sync"
	"testing"
	"time"

	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/wmtest"
	"github.com/seambus/seambus/transport/transporttest"
	"github.com/seambus/seambus/transport/watermillsql"
)

func settings() *watermillsql.Settings {
	s := watermillsql.Driver().(*watermillsql.Settings)
	s.Create, s.Poll, s.AckDeadline = true, 50*time.Millisecond, time.Hour
	return s
}

func on(db *sql.DB) transport.Needs {
	return transport.Needs{Database: func(string) (*sql.DB, error) { return db, nil }}
}

func TestConformance(t *testing.T) {
	t.Parallel()
	const serial = "one message of a topic at a time"
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		var proxies sync.Map // by transport
		transporttest.Run(t, transporttest.Harness{
			Unit: 30 * time.Millisecond, Patience: wmtest.Patience,
			Declares: []transporttest.Feature{
				transporttest.Bytes, transporttest.Delay, transporttest.Deliveries, transporttest.Crash, transporttest.Limits, transporttest.Lag,
			},
			Exceptions: map[string]string{
				"messages of different keys are delivered at the same time":       serial,
				"concurrency is bounded":                                          serial,
				"members of a group share the messages":                           "one member works at a time",
				"a nacked message is delivered again after its delay":             "other keys wait too",
				"the lag is the number of messages that a group has not finished": "it changes after each batch",
			},
			Open: func(ctx context.Context, _ transport.Transport) (transport.Transport, error) {
				behind, proxy := dialecttest.Behind(t, d)
				db := behind.Open(t)
				db.SetConnMaxIdleTime(time.Second) // the pools of all cases stay open until the end
				tr, err := settings().Open(ctx, on(db))
				proxies.Store(tr, proxy)
				return tr, err
			},
			Crash: func(tr transport.Transport, _ string) error {
				proxy, _ := proxies.Load(tr)
				proxy.(*dialecttest.Proxy).Cut()
				return nil
			},
		})
	})
}
