package bus_test

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/middleware"
)

// outage is a flow whose inbox uses a database that can fail. In begin, ctx is that of a handler.
type outage struct {
	*flow
	begin   func(ctx context.Context) error
	end     func()
	refused func() int // connections
}

// onEachOutage runs a test on each database. A server is cut off; a SQLite file becomes read-only.
func onEachOutage(t *testing.T, test func(t *testing.T, o *outage)) {
	t.Helper()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		o := &outage{flow: &flow{db: d.Migrated(t, dialect.SetInbox), tr: newMemory(t), topic: orders()}}
		withEffects(t, o.db)
		fails := o.db
		o.refused = func() int { return 0 }
		if d.Name == dialect.SQLite {
			o.db.SetMaxOpenConns(1)
			o.begin = func(ctx context.Context) error {
				_, err := inbox.Tx(ctx).ExecContext(ctx, `PRAGMA query_only = 1`)
				return err
			}
			o.end = func() { mustExecOn(t, o.db, `PRAGMA query_only = 0`) }
		} else {
			through, proxy := dialecttest.Behind(t, d)
			fails = through.Open(t)
			o.begin, o.end = func(context.Context) error { proxy.Cut(); return nil }, proxy.Restore
			o.refused = proxy.Refused
		}
		var err error
		if o.in, err = inbox.New(fails); err != nil {
			t.Fatal(err)
		}
		test(t, o)
	})
}

// handlers are the ways to register the same handler.
var handlers = map[string]func(b *bus.Bus, topic *event.Topic, fn func(context.Context, placed) error){
	"single": func(b *bus.Bus, topic *event.Topic, fn func(context.Context, placed) error) {
		bus.Handle(b, topic, "fulfillment", fn, bus.Ignore[delivered]())
	},
	"each": func(b *bus.Bus, topic *event.Topic, fn func(context.Context, placed) error) {
		bus.HandleBatch(b, topic, "fulfillment", bus.Each(fn), bus.Ignore[delivered]())
	},
	"batch": func(b *bus.Bus, topic *event.Topic, fn func(context.Context, placed) error) {
		bus.HandleBatch(b, topic, "fulfillment", func(ctx context.Context, all []placed) error {
			for _, e := range all {
				if err := fn(ctx, e); err != nil {
					return fmt.Errorf("bulk: %w", err)
				}
			}
			return nil
		}, bus.Ignore[delivered]())
	},
}

// An event has only one attempt here. One handler runs when the outage begins, and the others cannot
// begin. After the outage each event is handled, as its first attempt.
func TestAnOutageOfTheInboxUsesUpNoAttemptOnEachDatabase(t *testing.T) {
	t.Parallel()
	for name, handle := range handlers {
		for _, durable := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ", durable attempts ", durable), func(t *testing.T) {
				t.Parallel()
				onEachOutage(t, func(t *testing.T, o *outage) {
					const events = 5
					var log await.Buffer
					opts := []bus.Option{
						bus.WithInbox(o.in), bus.WithRetry(middleware.RetryPolicy{MaxAttempts: 1, InitialDelay: time.Millisecond}),
						bus.WithLogger(slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug}))),
					}
					if durable {
						opts = append(opts, bus.WithDurableAttempts())
					}
					b := newBus(t, o.tr, opts...)
					var began atomic.Bool
					handle(b, o.topic, func(ctx context.Context, e placed) error {
						if n := middleware.Attempt(ctx); n > 1 {
							t.Errorf("%s: attempt %d, want the first", name, n)
						}
						if !began.Swap(true) {
							if err := o.begin(ctx); err != nil {
								t.Error(err)
							}
						}
						return insertEffect(ctx, e)
					})
					r := start(t, b)
					publishOrders(t, r, o.topic, 1, 1)
					await.That(t, "the first handler has failed", func() bool { return strings.Contains(log.String(), `msg="attempt `) })
					for i := range int64(events) {
						if err := r.Publish(t.Context(), o.topic, placedEvent(i, 2)); err != nil {
							t.Fatal(err)
						}
					}
					await.That(t, "the database was asked again and again", func() bool {
						return o.refused() > events || strings.Count(log.String(), "not counted") > 3*events
					})
					o.end()
					settled(t, o.flow)
					if err := r.stop(); err != nil {
						t.Error(err)
					}
					wantParked(t, o.flow, "")
					if n := countRows(t, o.flow, "effects"); n != events+1 {
						t.Errorf("%d effects, want %d", n, events+1)
					}
					if t.Failed() {
						t.Log(log.String())
					}
				})
			})
		}
	}
}

// A failed attempt would wait for an hour, so the events are handled only if they go on at once.
func TestEventsWaitForOneProbeWhileTheInboxIsAwayOnEachServer(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		const events = 40
		groups := []string{"billing", "shipping"}
		d.Migrated(t, dialect.SetInbox)
		through, proxy := dialecttest.Behind(t, d)
		db := through.Open(t)
		db.SetMaxOpenConns(8)
		in, err := inbox.New(db)
		if err != nil {
			t.Fatal(err)
		}
		var log await.Buffer
		b := newBus(t, newMemory(t), bus.WithInbox(in), bus.WithLogger(slog.New(slog.NewTextHandler(&log, nil))),
			bus.WithRetry(middleware.RetryPolicy{MaxAttempts: 1, InitialDelay: time.Hour, MaxDelay: time.Hour}))
		for _, group := range groups {
			bus.Handle(b, orders(), group, func(context.Context, placed) error { return nil }, bus.Ignore[delivered]())
		}
		r := start(t, b)
		publishOrders(t, r, orders(), 1, 1)
		await.That(t, "the first event is handled", func() bool { return in.Stats().Handled == int64(len(groups)) })

		before := len(log.String())
		proxy.Cut()
		publishOrders(t, r, orders(), events, 2)
		await.That(t, "the log says that the database is away", func() bool { return strings.Contains(log.String(), "database unavailable") })
		// A connection that was cut while idle would fail its next attempt, which no outage explains then.
		await.That(t, "the pool has dropped each connection", func() bool { return db.Stats().OpenConnections == 0 })
		proxy.Restore()
		if !await.Until(func() bool { return in.Stats().Handled == int64((1+events)*len(groups)) }) {
			t.Fatalf("not all events are handled: %+v\n%s", in.Stats(), log.String())
		}
		if text := log.String()[before:]; strings.Contains(text, "attempt failed") || !strings.Contains(text, "database available again") {
			t.Errorf("want the beginning and the end of the outage, and no failed attempt:\n%s", text)
		}

		proxy.Cut()
		publishOrders(t, r, orders(), events, 3)
		await.That(t, "the database is away again", func() bool { return strings.Count(log.String(), "database unavailable") > 1 })
		if err := r.stop(); err != nil {
			t.Errorf("stop while events wait: %v", err)
		}
	})
}

// failures are statements that fail in the transaction of a handler.
var failures = map[dialect.Name]map[string]string{
	dialect.SQLite: {
		"mistake": `INSERT INTO nowhere VALUES (1)`,
		"full":    `INSERT INTO effects (order_id) VALUES (zeroblob(1000000))`,
	},
	dialect.Postgres: {
		"mistake":    `INSERT INTO effects (seq) VALUES (1), (1)`,
		"slow":       `SELECT pg_sleep(60)`,
		"disconnect": `SELECT pg_terminate_backend(pg_backend_pid())`,
		"full":       `DO $$ BEGIN RAISE EXCEPTION 'could not extend file' USING ERRCODE = '53100'; END $$`,
	},
	dialect.MySQL: {
		"mistake":    `INSERT INTO effects (seq) VALUES (1), (1)`,
		"slow":       `SELECT SLEEP(60)`,
		"disconnect": `KILL CONNECTION_ID()`,
		"full":       `SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = 1021, MESSAGE_TEXT = 'Disk full'`,
	},
}

// Errors of the handler's own statements use up attempts. So does a handler that ends its connection
// each time, although the first five times look like an outage. If it returns nil, the commit fails.
func TestErrorsOfTheHandlersStatementsCountOnEachDatabase(t *testing.T) {
	t.Parallel()
	const attempts = 2
	onEachDatabase(t, func(t *testing.T, f *flow, name dialect.Name) {
		want := map[string]int{"mistake": attempts}
		if name != dialect.SQLite {
			want["slow"], want["disconnect"], want["commit"] = attempts, 5+attempts, 5+attempts
		}
		b := newBus(t, f.tr, bus.WithInbox(f.in), bus.WithRetry(middleware.RetryPolicy{MaxAttempts: attempts, InitialDelay: time.Millisecond}))
		var made calls
		for group := range want {
			bus.Handle(b, f.topic, group, func(ctx context.Context, _ placed) error {
				made.add(group)
				switch group {
				case "slow":
					var cancel context.CancelFunc
					ctx, cancel = context.WithTimeout(ctx, 200*time.Millisecond)
					defer cancel()
				case "commit":
					_, _ = inbox.Tx(ctx).ExecContext(ctx, failures[name]["disconnect"])
					return nil
				}
				_, err := inbox.Tx(ctx).ExecContext(ctx, failures[name][group])
				return err
			}, bus.Ignore[delivered]())
		}
		r := start(t, b)
		publishOrders(t, r, f.topic, 1, 1)
		settled(t, f)
		if err := r.stop(); err != nil {
			t.Error(err)
		}
		all, err := f.in.Parked(t.Context(), inbox.Filter{})
		if err != nil || len(all) != len(want) {
			t.Errorf("%d dead letters, %v; want %d", len(all), err, len(want))
		}
		if !maps.Equal(made.by, want) {
			t.Errorf("calls %v, want %v", made.by, want)
		}
	})
}

// Another process may still handle an event of a batch. The rest of the batch does not wait for it. On
// MySQL this does not depend on the lock timeout, which is longer here than the test may take.
func TestALockedEventDoesNotStopItsBatchOnEachServer(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		f := &flow{db: d.Migrated(t, dialect.SetInbox), tr: newMemory(t), topic: orders()}
		withEffects(t, f.db)
		d.DSN += map[dialect.Name]string{dialect.Postgres: "&lock_timeout=200", dialect.MySQL: "&innodb_lock_wait_timeout=3600"}[d.Name]
		var err error
		if f.in, err = inbox.New(d.Open(t)); err != nil {
			t.Fatal(err)
		}
		const size = 4
		began, finish := make(chan struct{}), make(chan struct{})
		other := newBus(t, newMemory(t), bus.WithInbox(f.in))
		bus.Handle(other, f.topic, "fulfillment", func(ctx context.Context, e placed) error {
			close(began)
			<-finish
			return insertEffect(ctx, e)
		}, bus.Ignore[delivered]())
		slow := start(t, other)
		publishOrders(t, slow, f.topic, 1, 1)
		<-began

		b := newBus(t, f.tr, bus.WithInbox(f.in), bus.WithRetry(middleware.RetryPolicy{MaxAttempts: 1, InitialDelay: time.Millisecond}))
		bus.HandleBatch(b, f.topic, "fulfillment", bus.Each(insertEffect), bus.Ignore[delivered](), bus.WithBatchSize(size), bus.WithBatchWait(time.Second))
		r := start(t, b)
		publishOrders(t, r, f.topic, size, 1)
		rest := await.Until(func() bool { return countRows(t, f, "effects") == size-1 })
		close(finish)
		if !rest {
			t.Error("the rest of the batch waits")
		}
		settled(t, f)
		for _, r := range []*running{r, slow} {
			if err := r.stop(); err != nil {
				t.Error(err)
			}
		}
		wantParked(t, f, "")
		wantEffects(t, f, "0.1 1.1 2.1 3.1")
	})
}

// A full disk may accept the small row of the inbox, but not the rows of the handler.
func TestAFullDiskUsesUpNoAttemptOnEachDatabase(t *testing.T) {
	t.Parallel()
	onEachDatabase(t, func(t *testing.T, f *flow, name dialect.Name) {
		if name == dialect.SQLite {
			f.db.SetMaxOpenConns(1)
			mustExecOn(t, f.db, `PRAGMA max_page_count = 100`)
		}
		b := newBus(t, f.tr, bus.WithInbox(f.in), bus.WithRetry(middleware.RetryPolicy{MaxAttempts: 1, InitialDelay: time.Millisecond}))
		var made calls
		bus.Handle(b, f.topic, "fulfillment", func(ctx context.Context, e placed) error {
			if made.add("") > 7 {
				return insertEffect(ctx, e)
			}
			_, err := inbox.Tx(ctx).ExecContext(ctx, failures[name]["full"])
			return err
		}, bus.Ignore[delivered]())
		r := start(t, b)
		publishOrders(t, r, f.topic, 1, 1)
		settled(t, f)
		if err := r.stop(); err != nil {
			t.Error(err)
		}
		wantParked(t, f, "")
		wantEffects(t, f, "0.1")
	})
}
