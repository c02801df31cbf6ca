package inbox_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/google/go-cmp/cmp"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/private"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
)

// observed is a driver inside another, as tracing libraries make it.
type observed struct{ driver.Driver }

func TestDriverInsideAnotherIsRecognised(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		plain := d.Migrated(t, dialect.SetInbox)
		name := "observed-" + d.Driver
		sql.Register(name, observed{plain.Driver()})
		db, err := sql.Open(name, d.DSN)
		if err != nil {
			t.Fatal(err)
		}
		defer db.Close()
		in, err := inbox.New(db)
		if err != nil {
			t.Fatal(err)
		}
		handleOne(t, in, func(context.Context) {})
	})
}

// switchable is a wrapped driver that counts new connections, and refuses them while it is down.
type switchable struct {
	inner    driver.Driver
	dsn      string
	down     atomic.Bool
	connects atomic.Int64
}

func (s *switchable) Driver() driver.Driver { return observed{s.inner} }

func (s *switchable) Connect(context.Context) (driver.Conn, error) {
	s.connects.Add(1)
	if s.down.Load() {
		return nil, errors.New("connection refused")
	}
	return s.inner.Open(s.dsn)
}

// Only a request can tell the dialect of a wrapped driver. New has sent it, and no description may
// send it again.
func TestDescriptionsSendNoRequest(t *testing.T) {
	t.Parallel()
	d := dialecttest.SQLite(t)
	server := &switchable{inner: d.Open(t).Driver(), dsn: d.DSN}
	db := sql.OpenDB(server)
	defer db.Close()
	broker := memory.New()
	defer broker.Close()
	in, err := inbox.New(db)
	must(t, err)
	box, err := outbox.New(db, broker)
	must(t, err)
	b, err := bus.New(broker, bus.WithInbox(in), bus.WithOutbox(box))
	must(t, err)
	want := b.Describe()

	db.SetMaxIdleConns(0) // now each request needs a new connection
	server.down.Store(true)
	server.connects.Store(0)
	if diff := cmp.Diff(want, b.Describe()); diff != "" {
		t.Errorf("description (-before +while the database is down):\n%s", diff)
	}
	if !slices.Contains(in.Tables(), "seambus_inbox") || !slices.Contains(box.Tables(), "seambus_outbox") {
		t.Errorf("the tables are %q and %q", in.Tables(), box.Tables())
	}
	if in.Dialect() != "sqlite" || box.Dialect() != "sqlite" {
		t.Errorf("the dialects are %q and %q, want sqlite", in.Dialect(), box.Dialect())
	}
	if n := server.connects.Load(); n != 0 {
		t.Errorf("%d attempts to connect, want none", n)
	}
}

func TestPlannedInboxHasNoDialectAndNoTables(t *testing.T) {
	t.Parallel()
	in, err := private.Of((*inbox.Inbox)(nil)).Plan(inbox.WithRetention(time.Hour))
	must(t, err)
	if in.Dialect() != "" || in.Tables() != nil || in.Retention() != time.Hour {
		t.Errorf("dialect %q, tables %q, retention %v", in.Dialect(), in.Tables(), in.Retention())
	}
}

// A pooler such as PgBouncer may not support prepared statements. Then the data source name says
// so, and the inbox must not prepare any.
func TestNothingIsPreparedIfTheDataSourceNameForbidsIt(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"exec", "simple_protocol"} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			d := dialecttest.Postgres(t)
			d.Migrated(t, dialect.SetInbox)
			d.DSN += "&default_query_exec_mode=" + mode
			in, err := inbox.New(d.Open(t))
			if err != nil {
				t.Fatal(err)
			}
			handleOne(t, in, func(ctx context.Context) {
				var n int
				if err := inbox.Tx(ctx).QueryRowContext(ctx, `SELECT count(*) FROM pg_prepared_statements`).Scan(&n); err != nil || n > 0 {
					t.Errorf("%d prepared statements, %v", n, err)
				}
			})
		})
	}
}

func handleOne(t *testing.T, in *inbox.Inbox, handle func(context.Context)) {
	t.Helper()
	msg := (&event.Envelope{ID: "e1", Source: "shop", Type: "order.placed", PartitionKey: "41", Version: 1, HasVersion: true}).Message()
	msg.SetContext(transport.WithDelivery(t.Context(), &transport.Delivery{Topic: "orders", Group: "billing", Key: "41"}))
	_, err := in.Middleware("billing")(func(msg *message.Message) ([]*message.Message, error) {
		handle(msg.Context())
		return nil, nil
	})(msg)
	if err != nil || in.Stats().Handled != 1 {
		t.Errorf("%v, %+v", err, in.Stats())
	}
}

// Without interpolateParams, which is the driver's default, each statement with arguments is prepared.
func TestEventIsDelayedWithPreparedStatementsOnMySQL(t *testing.T) {
	t.Parallel()
	d := dialecttest.MySQL(t)
	d.DSN = strings.Replace(d.DSN, "interpolateParams=true", "interpolateParams=false", 1)
	in, err := inbox.New(d.Migrated(t, dialect.SetInbox))
	noError(t, err)
	_, err = in.Delay(deliver(keyed("e1", "41")), time.Hour)
	noError(t, err)
}
