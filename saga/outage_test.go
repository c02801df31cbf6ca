package saga_test

import (
	"context"
	"database/sql"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
)

// path is one service's way to the broker.
type path struct {
	*memory.Transport

	down       atomic.Bool
	stillPings bool
}

func (p *path) Capabilities() transport.Capabilities {
	caps := p.Transport.Capabilities()
	caps.Durable = true
	return caps
}

func (p *path) Ping(context.Context) error {
	if p.down.Load() && !p.stillPings {
		return transport.ErrUnavailable
	}
	return nil
}

func (p *path) Publisher() message.Publisher { return pathPublisher{p.Transport.Publisher(), p} }

type pathPublisher struct {
	message.Publisher

	path *path
}

func (p pathPublisher) Publish(topic string, msgs ...*message.Message) error {
	if p.path.down.Load() {
		return transport.ErrUnavailable
	}
	return p.Publisher.Publish(topic, msgs...)
}

// newService returns a service with its own database, and a function that starts it.
func newService(t *testing.T, p transport.Transport) (_ *bus.Bus, _ *outbox.Outbox, start func()) {
	db := dialecttest.SQLite(t).Migrated(t, dialect.SetOutbox, dialect.SetInbox)
	box, err := outbox.New(db, p)
	must(t, err)
	in, err := inbox.New(db)
	must(t, err)
	b, err := bus.New(p, bus.WithOutbox(box), bus.WithInbox(in))
	must(t, err)
	return b, box, func() {
		ended := make(chan error, 1)
		go func() { ended <- b.Run(await.RarePolls(t.Context())) }()
		t.Cleanup(func() { must(t, <-ended) })
		<-b.Ready()
	}
}

// The deadline is after one minute. The shop records its answers in time, and they wait in its outbox.
func TestAfterAnOutageDeadlinesWaitForTheRelaysOfOtherServices(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	for name, c := range map[string]struct {
		outage     time.Duration
		stillPings bool
	}{
		"outage ends before the deadline": {outage: 58 * time.Second},
		"outage ends after the deadline":  {outage: 90 * time.Second},
		"only publishing fails":           {outage: 90 * time.Second, stillPings: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				broker := memory.New()
				t.Cleanup(func() { _ = broker.Close() })
				shopPath, sagaPath := &path{Transport: broker}, &path{Transport: broker, stillPings: c.stillPings}
				b, box, startSaga := newService(t, sagaPath)
				must(t, newSaga().Register(b, box))
				startSaga()
				_, shop, startShop := newService(t, shopPath)
				startShop()
				record := func(topic *event.Topic, c command) {
					must(t, shop.InTx(t.Context(), func(tx *sql.Tx) error { return shop.Record(t.Context(), tx, topic, c) }))
				}
				record(starts, do("after x 1m"))
				await.Virtual(time.Second)
				shopPath.down.Store(true)
				sagaPath.down.Store(true)
				record(answers, do("paid"))
				await.Virtual(c.outage - time.Second)
				sagaPath.down.Store(false)
				await.Virtual(9 * time.Second)
				shopPath.down.Store(false)
				await.Virtual(40 * time.Second)
				must(t, hasLog(box.DB(), "after x 1m, paid, due x"))
			})
		})
	}
}

func TestDeadlineThatOnlyWaitsLogsNoWarning(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		log := new(await.Buffer)
		k := kit{bustest.New(t, bustest.WithBus(bus.WithLogger(slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelDebug})))))}
		must(t, newSaga().Register(k.Bus(), k.Outbox()))
		k.Start()
		k.send(starts, do("after x 1m"))
		resume := k.pause(t, answers)
		k.Publish(answers, do("early"))
		await.Virtual(2 * time.Minute)
		resume()
		k.wait(time.Minute)
		must(t, hasLog(k.DB(), "after x 1m, early, due x"))
		if text := log.String(); strings.Contains(text, "level=WARN") || !strings.Contains(text, "event postponed") {
			t.Errorf("want only a line for debugging about the wait, got\n%s", text)
		}
	})
}
