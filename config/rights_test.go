package config_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/configtest"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/transport/memory"
	"github.com/seambus/seambus/transport/sqllog"
)

// documentedRights returns the grants that the manual lists for some parts.
func documentedRights(t *testing.T, d dialecttest.Database, parts ...string) (grants []string) {
	t.Helper()
	page, err := os.ReadFile("../docs/reference/databases.md")
	noError(t, err)
	_, table, _ := strings.Cut(string(page), "| part | rights |")
	table, _, _ = strings.Cut(table, "\n\n")
	for _, row := range strings.Split(table, "\n")[2:] {
		cells := strings.Split(row, "|")
		for _, part := range append(parts, "all") {
			if strings.Contains(cells[1], part) && (cells[4] == " " || strings.Contains(strings.ToLower(cells[4]), string(d.Name))) {
				for on := range strings.SplitSeq(cells[3], ",") {
					grants = append(grants, cells[2]+"ON "+strings.Trim(on, " `"))
				}
			}
		}
	}
	return grants
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// examineOn returns a configuration on d, and what a check of it finds.
func examineOn(t *testing.T, d dialecttest.Database, text string, opts ...config.Option) (*config.Config, []config.Problem, error) {
	t.Helper()
	db := d.Open(t)
	db.SetMaxOpenConns(20) // otherwise the check warns
	c, err := config.Parse("seambus.yaml", []byte("version: 1\n"+text),
		append(opts, config.WithEnvironment(nil), config.WithDrivers(memory.Driver, sqllog.Driver), config.WithDatabase("main", db))...)
	noError(t, err)
	found, err := config.Examine(t.Context(), c)
	return c, found.Warnings, err
}

type revised struct {
	Key     string
	Version uint64
}

func (revised) EventType() string          { return "order.revised" }
func (e revised) PartitionKey() string     { return e.Key }
func (e revised) EventID() string          { return fmt.Sprint(e.Key, e.Version) }
func (e revised) AggregateVersion() uint64 { return e.Version }

const onlyRecords = "transport: memory\noutboxes: {default: {relay: false}}\n"

func TestTheDocumentedRightsSuffice(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		d.Migrated(t, dialect.SetOutbox, dialect.SetInbox, dialect.SetLog, dialect.SetRecurring, dialect.SetWatch)
		topic, log := event.NewTopic("orders", revised{}), new(await.Buffer)
		openAs := func(t *testing.T, text string, parts ...string) *config.Stack {
			c, warnings, err := examineOn(t, d.Limited(t, documentedRights(t, d, parts...)...), text, config.WithLogger(slog.New(slog.NewTextHandler(log, nil))))
			if err != nil || warnings != nil {
				t.Fatalf("the check finds %v, %v", err, warnings)
			}
			s, err := config.Open(t.Context(), c)
			noError(t, err)
			t.Cleanup(func() { _ = s.Close() })
			return s
		}
		if !t.Run("writer", func(t *testing.T) {
			box, ctx := openAs(t, onlyRecords, "writer").Outbox("default"), t.Context()
			noError(t, box.InTx(ctx, func(tx *sql.Tx) error {
				err := errors.Join(box.Record(ctx, tx, topic, revised{"a", 2}, revised{"a", 1}, revised{"dead", 1}),
					box.RecordAt(ctx, tx, topic, time.Now().Add(200*time.Millisecond), revised{"b", 1}),
					box.RecordAt(ctx, tx, topic, time.Now().Add(time.Hour), revised{"c", 1}))
				_, cancelErr := box.CancelKey(ctx, tx, topic, "c")
				return errors.Join(err, cancelErr)
			}))
		}) {
			return
		}
		s := openAs(t, `transport: sql://main
service: shop
watch: [orders]
outboxes: {default: {}}
inbox: {retention: 30d, dead_letter_retention: 1s, discarded_retention: 1s, stale_retention: 1s, expire_versions: true}
defaults: {rate_limit: 1000, durable_attempts: true, keep_stale: true, on_dead: hold}
`, "relay", "inbox", "sql")
		var later, watched atomic.Bool
		bus.Watch(s.Bus(), topic, func(context.Context, revised) { watched.Store(true) })
		bus.Handle(s.Bus(), topic, "g", func(_ context.Context, e revised) error {
			if e.Key == "dead" {
				return event.Permanent(errors.New("no"))
			}
			later.CompareAndSwap(false, e.Key == "b")
			return nil
		})
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		ended := make(chan error, 1)
		go func() { ended <- s.Run(ctx) }()
		await.Success(t, "the scheduled event is handled, and the stale and the dead one have expired", func() error {
			_, sweepErr := s.Inbox().Sweep(ctx)
			var audited, parked int
			err := s.DB("main").QueryRow("SELECT (SELECT count(*) FROM seambus_audit), count(*) FROM seambus_parked").Scan(&audited, &parked)
			if err == nil && (audited < 2 || parked > 0 || !later.Load() || !watched.Load()) {
				err = fmt.Errorf("%d audited, %d parked: %s", audited, parked, log)
			}
			return errors.Join(sweepErr, err)
		})
		stop()
		if err := <-ended; err != nil || strings.Contains(log.String(), "denied") {
			t.Errorf("%v: %s", err, log)
		}
	})
}

func TestCheckSaysWhatFailsWithoutARight(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		d.Migrated(t, dialect.SetOutbox, dialect.SetInbox)
		user := d.Limited(t, "SELECT ON seambus_migrations", "INSERT ON seambus_outbox")
		_, warnings, err := examineOn(t, user, onlyRecords)
		noError(t, err)
		configtest.WantAll(t, fmt.Sprint(warnings), "Record fails for events with an EventID: this user may not read", "RecordAt or Cancel fails")
		_, _, err = examineOn(t, user, "transport: memory\ninbox: {}\nsubscriptions: {orders/g: {rate_limit: 5}}\n")
		configtest.WantAll(t, fmt.Sprint(err), "may not read, insert, update in seambus_rates")
	})
}

func TestCheckFindsTablesThatSearchPathHides(t *testing.T) {
	t.Parallel()
	shop, live := dialecttest.Postgres(t), dialecttest.Postgres(t)
	shop.Migrated(t, dialect.SetOutbox)
	live.Migrated(t, dialect.SetOutbox)
	live.DSN = strings.Replace(live.DSN, "search_path=", "search_path="+shop.Schema()+"%2C", 1)
	_, _, err := examineOn(t, live, onlyRecords)
	configtest.WantAll(t, fmt.Sprint(err), "search_path hide ", live.Schema()+".seambus_outbox,")
}
