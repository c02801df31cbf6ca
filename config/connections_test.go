package config_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/configtest"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox/pgxoutbox"
	"github.com/seambus/seambus/transport/sqllog"
)

// Everything shares one pool, in which the transport keeps a connection. Handlers that take long
// must not stop publishers and the relay, neither with the default size of the pool nor with the
// smallest one that the documentation allows.
func TestSlowHandlersStopNeitherRelayNorPublishers(t *testing.T) {
	t.Parallel()
	t.Run("default", func(t *testing.T) { slowHandlersStopNothing(t, 20, 5, 1, 8) })
	t.Run("smallest", func(t *testing.T) { slowHandlersStopNothing(t, 6, 1, 0, 1) })
}

// Of the free connections, so many may be lent to subscriptions that start late.
func slowHandlersStopNothing(t *testing.T, connections, free, lent, subscriptions int) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		const events = 30
		other := d.Migrated(t, dialect.SetOutbox, dialect.SetInbox, dialect.SetLog)
		db := d.Open(t)
		db.SetMaxOpenConns(connections)
		s := configtest.Open(t, "version: 1\nservice: shop\ntransport: sql://main\noutboxes: {default: {}}\ninbox: {}\ndefaults: {timeout: 1h}\n",
			config.WithDatabase("main", db), config.WithDrivers(sqllog.Driver), config.WithListener(pgxoutbox.Listen))
		topic, probe := configtest.Orders(), event.NewTopic("probe", configtest.Placed{})
		called, end := make(chan struct{}, subscriptions*events), make(chan struct{})
		for n := range subscriptions {
			bus.Handle(s.Bus(), topic, fmt.Sprint("group", n), func(context.Context, configtest.Placed) error {
				called <- struct{}{}
				<-end
				return nil
			})
		}
		ctx, stop := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- s.Run(ctx) }()
		<-s.Bus().Ready()
		kept := 1
		if d.Name == dialect.Postgres {
			kept++ // the relay and the transport listen on one connection
		}
		await.That(t, "the transport and the listener keep their connections", func() bool { return dbpool.Of(db).Connections().Kept() == kept })
		for n := range events {
			if err := s.Bus().Publish(t.Context(), topic, configtest.Placed{OrderID: int64(n)}); err != nil {
				t.Fatal(err)
			}
		}
		for range connections - free - kept {
			await.Receive(t, "a handler runs on each free connection", called)
		}
		published := make(chan error, 1)
		go func() {
			var err error
			for n := 0; n < 20 && err == nil; n++ {
				err = s.Bus().Publish(t.Context(), probe, configtest.Placed{OrderID: int64(n)})
			}
			published <- err
		}()
		if err := await.Receive(t, "events are published while handlers run", published); err != nil {
			t.Error(err)
		}
		tx, err := other.BeginTx(t.Context(), nil)
		if err == nil {
			err = s.Outbox("default").Record(t.Context(), tx, probe, configtest.Placed{OrderID: 1})
		}
		if err == nil {
			err = tx.Commit()
		}
		if err != nil {
			t.Fatal(err)
		}
		await.Success(t, "the relay publishes", func() error {
			var left int
			err := other.QueryRowContext(t.Context(), `SELECT count(*) FROM seambus_outbox WHERE published_at IS NULL`).Scan(&left)
			if err == nil && left > 0 {
				err = fmt.Errorf("%d events are not published", left)
			}
			return err
		})
		if n := len(called) - lent; n > 0 {
			t.Errorf("%d more handlers run than connections allow", n)
		}
		close(end)
		stop()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
}
