package seambus_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus"
	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport/sqllog"
)

func recordOrders(ctx context.Context, app *seambus.App, n int) error {
	var events []event.Event
	for i := range n {
		events = append(events, placed{fmt.Sprint(i % 20)})
	}
	box := app.Outbox("default")
	return box.InTx(ctx, func(tx *sql.Tx) error { return box.Record(ctx, tx, orders, events...) })
}

func TestJobWaitsUntilItsEventsArePublished(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Open(t)
		file := writeFile(t, "version: 1\ntransport: {sql: {migrate: true}}\noutboxes: {default: {migrate: true}}\ndrain_timeout: 2m")
		start := func() *seambus.App {
			app, err := seambus.Open(t.Context(), file, config.WithDrivers(sqllog.Driver), config.WithEnvironment(nil), config.WithDatabase("main", db), logTo(io.Discard))
			must(t, err)
			return app
		}
		runJob := func(when string) {
			job := start()
			must(t, job.RunWith(t.Context(), func(ctx context.Context) error { return recordOrders(ctx, job, 100) }))
			var left int
			must(t, db.QueryRow("SELECT count(*) FROM seambus_outbox WHERE published_at IS NULL").Scan(&left))
			if left > 0 {
				t.Errorf("%s: RunWith returned nil with %d unpublished events", when, left)
			}
		}
		runJob("alone")

		service := start()
		must(t, service.RunWith(t.Context(), func(ctx context.Context) error {
			err := recordOrders(ctx, service, 100)
			await.That(t, "the service's relay holds the leases", func() bool { return service.Outbox("").Stats().Published == 100 })
			runJob("beside a service")
			return err
		}))
	})
}

// On the memory transport, the events of a topic without a group stay in the outbox.
func TestWhatAJobWaitsFor(t *testing.T) {
	t.Parallel()
	const onMemory = "transport: memory\noutboxes: {default: {}}\n"
	errJob := errors.New("job failed")
	recordTwo := func(ctx context.Context, app *seambus.App, _ func()) error { return recordOrders(ctx, app, 2) }
	for name, c := range map[string]struct {
		config  string
		handled bool
		job     func(ctx context.Context, app *seambus.App, cancel func()) error
		want    error
		waits   time.Duration
	}{
		"topic without a group": {config: onMemory, job: recordTwo, want: outbox.ErrUnpublished, waits: 3 * time.Second},
		"unread topic":          {config: onMemory + "unread: [orders]", job: recordTwo},
		"handlers of the job":   {config: onMemory, handled: true, job: recordTwo, waits: time.Second},
		"no relay":              {config: "transport: sql://log\noutboxes: {default: {database: main, relay: false}}", job: recordTwo},
		"broker down": {
			config: "transport: sql://log\noutboxes: {default: {database: main}}", want: outbox.ErrUnpublished, waits: 3 * time.Second,
			job: func(ctx context.Context, app *seambus.App, _ func()) error {
				<-app.Bus().Ready()
				return errors.Join(app.DB("log").Close(), recordOrders(ctx, app, 2))
			},
		},
		"scheduled event": {config: onMemory, job: func(ctx context.Context, app *seambus.App, _ func()) error {
			box := app.Outbox("")
			return box.InTx(ctx, func(tx *sql.Tx) error { return box.RecordAt(ctx, tx, orders, time.Now(), placed{"1"}) })
		}},
		"rollback": {config: onMemory, job: func(ctx context.Context, app *seambus.App, _ func()) error {
			box := app.Outbox("")
			_ = box.InTx(ctx, func(tx *sql.Tx) error { return errors.Join(box.Record(ctx, tx, orders, placed{"1"}), errJob) })
			return nil
		}},
		"backlog of another process": {config: onMemory, handled: true, waits: time.Second, job: func(ctx context.Context, app *seambus.App, _ func()) error {
			_, err := app.DB("main").ExecContext(ctx, `INSERT INTO seambus_outbox (event_id, topic, type, partition_key, payload, state)
VALUES ('other', 'orders', 'order.placed', 'other', x'7b7d', 2)`)
			return errors.Join(err, recordOrders(ctx, app, 2))
		}},
		"job fails": {config: onMemory, want: errJob, job: func(ctx context.Context, app *seambus.App, _ func()) error {
			return errors.Join(recordOrders(ctx, app, 2), errJob)
		}},
		"canceled before the job returns": {config: onMemory, job: func(ctx context.Context, app *seambus.App, cancel func()) error {
			defer cancel()
			return recordOrders(ctx, app, 2)
		}},
		"canceled during the wait": {
			config: onMemory, want: outbox.ErrUnpublished, waits: time.Second,
			job: func(ctx context.Context, app *seambus.App, cancel func()) error {
				time.AfterFunc(time.Second, cancel)
				return recordOrders(ctx, app, 2)
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			databases := sqliteIn(t)
			if strings.Contains(c.config, "sql://log") {
				databases = strings.Replace(databases, "{main:", fmt.Sprintf("{log: {url: 'sqlite://%s/log.db'}, main:", t.TempDir()), 1)
			}
			file := writeFile(t, "version: 1\ninbox: none\ndrain_timeout: 3s\n"+databases+c.config)
			synctest.Test(t, func(t *testing.T) {
				app := openFile(t, file, io.Discard)
				if c.handled {
					bus.Handle(app.Bus(), orders, "billing", func(context.Context, placed) error { await.Work(time.Second); return nil })
				}
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				began := time.Now()
				err := app.RunWith(ctx, func(ctx context.Context) error { return c.job(ctx, app, cancel) })
				if waited := time.Since(began).Truncate(time.Second); !errors.Is(err, c.want) || waited != c.waits {
					t.Errorf("RunWith returned %v after %v, want %v after %v", err, waited, c.want, c.waits)
				}
				if errors.Is(err, outbox.ErrUnpublished) && !strings.Contains(err.Error(), "(2 remaining); do not rerun the job") {
					t.Errorf("the error does not count the events: %v", err)
				}
			})
		})
	}
}
