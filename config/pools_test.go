package config_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5/stdlib"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/config/pgxdb"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/configtest"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/outbox/pgxoutbox"
	"github.com/seambus/seambus/transport/watermillsql"
)

const outboxAndInbox = "version: 1\nservice: shop\ntransport: memory\noutboxes: {default: {migrate: true}}\ninbox: {migrate: true}\n"

func pgxHandle(t *testing.T, d dialecttest.Database, size int32) *sql.DB {
	db := stdlib.OpenDBFromPool(d.PgxPool(t, size))
	t.Cleanup(func() { _ = db.Close() })
	return db
}

// runUntilCleanup runs the stack, and returns when it is ready.
func runUntilCleanup(t *testing.T, s *config.Stack) {
	t.Helper()
	ended := make(chan error, 1)
	go func() { ended <- s.Run(t.Context()) }()
	t.Cleanup(func() {
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	await.Receive(t, "the bus is ready", s.Bus().Ready())
}

func recordPlaced(t *testing.T, s *config.Stack, topic *event.Topic, n int) {
	t.Helper()
	var events []event.Event
	for id := range int64(n) {
		events = append(events, configtest.Placed{OrderID: id})
	}
	recorded := make(chan error, 1)
	go func() {
		box := s.Outbox("")
		recorded <- box.InTx(t.Context(), func(tx *sql.Tx) error { return box.Record(t.Context(), tx, topic, events...) })
	}()
	if err := await.Receive(t, "the events are recorded", recorded); err != nil {
		t.Fatal(err)
	}
}

func TestHangingGroupStopsNeitherTheOutboxNorAnotherGroup(t *testing.T) {
	testlevel.Central(t)
	t.Parallel()
	db := pgxHandle(t, dialecttest.Postgres(t), 8)
	s := configtest.Open(t, outboxAndInbox+"defaults: {timeout: 1h}\n", config.WithDatabase("main", db), config.WithListener(pgxoutbox.Listen))
	users, quick := event.NewTopic("users", configtest.Placed{}), configtest.Orders()
	var hanging atomic.Int32
	billed := make(chan struct{}, 1)
	bus.Handle(s.Bus(), users, "mail", func(context.Context, configtest.Placed) error {
		hanging.Add(1)
		<-t.Context().Done()
		return nil
	})
	bus.Handle(s.Bus(), quick, "billing", func(context.Context, configtest.Placed) error {
		billed <- struct{}{}
		return nil
	})
	runUntilCleanup(t, s)
	await.That(t, "the relay listens", func() bool { return dbpool.Of(db).Connections().Kept() == 1 })
	recordPlaced(t, s, users, 20)
	const want = 4 // two connections are spare, one listens, and one is for billing
	await.That(t, "the handlers of mail hang", func() bool { return hanging.Load() >= want })
	recordPlaced(t, s, quick, 1)
	await.Receive(t, "billing handles its event", billed)
	if got := hanging.Load(); got != want {
		t.Errorf("%d handlers of mail run, want %d", got, want)
	}
}

// logLines passes on each line of a log, while there is room.
type logLines chan string

func (l logLines) Write(line []byte) (int, error) {
	select {
	case l <- string(line):
	default:
	}
	return len(line), nil
}

// Earlier releases started with such a pool, so it is a warning. The listener gives way.
func TestStartWarnsOfASmallPoolOfPgx(t *testing.T) {
	testlevel.Central(t)
	t.Parallel()
	log := make(logLines, 16) // both warnings may come before the test reads one
	s := configtest.Open(t, outboxAndInbox, config.WithDatabase("main", pgxHandle(t, dialecttest.Postgres(t), 1)), config.WithListener(pgxoutbox.Listen),
		config.WithLogger(slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelWarn}))))
	topic, handled := configtest.Orders(), make(chan struct{}, 1)
	bus.Handle(s.Bus(), topic, "billing", func(context.Context, configtest.Placed) error {
		handled <- struct{}{}
		return nil
	})
	runUntilCleanup(t, s)
	configtest.WantAll(t, await.Receive(t, "a warning", log), "databases.main: the pool's size is 1", "raise MaxConns of the pgxpool to 4")
	configtest.WantAll(t, await.Receive(t, "the listener's warning", log), "listening would keep its last connection")
	recordPlaced(t, s, topic, 1)
	await.Receive(t, "the event is handled", handled)
}

func TestSmallPoolOfPgxFromTheFileIsRefused(t *testing.T) {
	testlevel.Central(t)
	t.Parallel()
	cfg, err := configtest.Parse(t, outboxAndInbox+"databases: {main: {url: \"${env:URL}\", max_open: 1}}\n",
		config.WithEnvironment([]string{"URL=" + dialecttest.Postgres(t).DSN}), pgxdb.WithPools(), config.WithListener(pgxoutbox.Listen))
	noError(t, err)
	_, err = config.Open(t.Context(), cfg)
	configtest.WantAll(t, fmt.Sprint(err), "databases.main.max_open: is 1", "set it to 2 or more")
}

func TestCheckComparesThePoolWithTheProgramAndTheServer(t *testing.T) {
	testlevel.Central(t)
	t.Parallel()
	d := dialecttest.Postgres(t)
	db := d.Migrated(t, dialect.SetOutbox, dialect.SetInbox, dialect.SetLog)
	of, _ := dialect.For(db)
	room, err := dbschema.Of(of).Room(t.Context(), db)
	if err != nil || room.ForUser <= 0 || room.ForUser >= room.Connections {
		t.Fatalf("%+v, %v", room, err)
	}
	const parts = "version: 1\noutboxes: {default: {}}\ninbox: {}\nsubscriptions: {orders/a: {}, orders/b: {}, orders/c: {}}\ntransport: "
	for _, c := range []struct {
		transport          string
		size               int
		own                *sql.DB
		seen, warns, fails string
	}{
		{transport: "memory", size: 4, seen: fmt.Sprintf("enough for %d processes", room.ForUser/4)},
		{transport: "memory", size: 3, warns: "raise max_open to 4"},
		{transport: "memory", size: 1, fails: "is 1, and that connection is permanently used to listen for new rows"},
		{transport: "sql://main", size: 5, warns: "reserve 2 connections, so slow handlers can block other work: raise max_open to 6"},
		{transport: "sql://main", size: 6},
		{transport: "watermill-sql://main?create=true", size: 6, warns: "reserve 4 connections, so slow handlers can block other work: raise max_open to 7"},
		{transport: "memory", size: room.ForUser/2 + 1, warns: fmt.Sprintf("lower max_open to %d", room.ForUser/2)},
		{transport: "memory", size: 20, own: db, warns: "the pool has no connection limit"},
		{transport: "memory", size: 20, own: pgxHandle(t, d, 100_000), warns: "lower MaxConns of the pgxpool"},
	} {
		opts := []config.Option{
			config.WithEnvironment([]string{"URL=" + d.DSN}), config.WithListener(pgxoutbox.Listen),
			config.WithDrivers(watermillsql.Driver),
		}
		if c.own != nil {
			opts = append(opts, config.WithDatabase("main", c.own))
		}
		cfg, err := configtest.Parse(t, fmt.Sprintf("%s%s\ndatabases: {main: {url: \"${env:URL}\", max_open: %d}}\n", parts, c.transport, c.size), opts...)
		if err != nil {
			t.Fatal(err)
		}
		found, err := config.Examine(t.Context(), cfg)
		if (err == nil) != (c.fails == "") || (found.Warnings == nil) != (c.warns == "") || !strings.Contains(fmt.Sprint(err), c.fails) ||
			!strings.Contains(fmt.Sprint(found.Warnings), c.warns) || !strings.Contains(fmt.Sprint(found.Seen), c.seen) {
			t.Errorf("%s with %d connections: got %v and %v, want %q", c.transport, c.size, found, err, c.seen+c.warns+c.fails)
		}
	}
}

func TestIdleConnectionsToAServerAreClosed(t *testing.T) {
	testlevel.Central(t)
	t.Parallel()
	for url, want := range map[string]int{dialecttest.Postgres(t).DSN: 0, "sqlite://" + t.TempDir() + "/x.db": 4} {
		synctest.Test(t, func(t *testing.T) {
			db := configtest.Open(t, "version: 1\ntransport: memory\ndatabases: {main: {url: \"${env:URL}\", max_open: 4}}\n",
				config.WithEnvironment([]string{"URL=" + url})).DB("main")
			dialecttest.OnConnections(t, db, 4, `SELECT 1`)
			await.Virtual(20 * time.Second)
			if got := db.Stats().OpenConnections; got != 4 {
				t.Errorf("%d connections are open after a short pause, want 4", got)
			}
			await.Virtual(time.Minute)
			if got := db.Stats().OpenConnections; got != want {
				t.Errorf("%d connections are open after a minute, want %d", got, want)
			}
		})
	}
}

// downDriver is an unknown driver whose database is down.
type downDriver struct{ connects atomic.Int32 }

func (d *downDriver) Driver() driver.Driver                        { return d }
func (d *downDriver) Connect(context.Context) (driver.Conn, error) { return d.Open("") }

func (d *downDriver) Open(string) (driver.Conn, error) {
	d.connects.Add(1)
	return nil, io.EOF
}

func TestDescribeOpensNoConnectionOfAnUnknownDriver(t *testing.T) {
	t.Parallel()
	down := new(downDriver)
	db := sql.OpenDB(down)
	defer db.Close()
	cfg, err := configtest.Parse(t, outboxAndInbox, config.WithDatabase("main", db))
	if err != nil {
		t.Fatal(err)
	}
	d, err := cfg.Describe()
	if err != nil || down.connects.Load() != 0 || len(d.Inbox.Tables) == 0 || len(d.Outboxes[0].Tables) == 0 {
		t.Errorf("got %+v and %v after %d connects", d, err, down.connects.Load())
	}
}
