package config_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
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
	"github.com/seambus/seambus/saga"
	"github.com/seambus/seambus/transport/memory"
	"github.com/seambus/seambus/transport/sqllog"
)

// documentedRights returns the grants that the manual lists for some parts.
func documentedRights(t *testing.T, d dialecttest.Database, parts ...string) (grants []string) {
	t.Helper()
	page, err := os.ReadFile("../docs/tables/rights.md")
	noError(t, err)
	_, table, _ := strings.Cut(string(page), "| Component | Privileges |")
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

// printedRights returns a new user who has run the GRANT statements of a check, and has no other
// rights. The statements of warnings count only if optional is true.
func printedRights(t *testing.T, d dialecttest.Database, text string, optional bool) dialecttest.Database {
	t.Helper()
	owner := d.Open(t)
	_, err := owner.ExecContext(t.Context(), "CREATE TABLE IF NOT EXISTS own (n INT)") // MySQL refuses a user without any right
	noError(t, err)
	user := d.Limited(t, "SELECT ON own")
	_, warnings, err := examineOn(t, user, text)
	wrong, ok := errors.AsType[*config.Error](err)
	if !ok {
		t.Fatalf("the check of a user without rights returns %v", err)
	}
	found := wrong.Problems
	if optional {
		found = append(found, warnings...)
	}
	for _, p := range found {
		lines := strings.Split(p.String(), "\n")
		if len(lines) == 1 {
			t.Errorf("a finding has no statement: %s", p)
		}
		for _, statement := range lines[1:] {
			_, err := owner.ExecContext(t.Context(), statement)
			noError(t, err)
		}
	}
	return user
}

// openWithPrintedRights also checks that the statements leave no finding of their kind.
func openWithPrintedRights(t *testing.T, d dialecttest.Database, text string, optional bool, log *await.Buffer) *config.Stack {
	t.Helper()
	c, warnings, err := examineOn(t, printedRights(t, d, text, optional), text, logTo(log))
	if err != nil || optional && warnings != nil {
		t.Fatalf("after the statements the check finds %v, %v", err, warnings)
	}
	s, err := config.Open(t.Context(), c)
	noError(t, err)
	t.Cleanup(func() { _ = s.Close() })
	return s
}

// Each feature of the file works with the statements of the problems alone. The file does not show a
// saga, so it also gets those of the warnings.
func TestEachFeatureRunsWithTheRightsThatCheckDemands(t *testing.T) {
	t.Parallel()
	const service = "transport: memory\nservice: shop\ninbox: {}\noutboxes: {default: {}}\n"
	for name, text := range map[string]string{
		"sql":        strings.Replace(service, "memory", "sql://main", 1),
		"watch":      service + "watch: [orders]\n",
		"begin_with": service + "subscriptions: {orders/g: {begin_with: new}}\n",
		"rate_limit": service + "defaults: {rate_limit: 1000}\n",
		"transports": service + "transports: {log: 'sql://main'}\ntopics: {orders: {transport: log}}\n",
		"retired":    service + "retired: [orders/old]\n",
		"saga":       service,
		"schedules":  onlyRecords + "schedules: {report: {}}\n",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
				owner := d.Migrated(t, dialect.SetOutbox, dialect.SetInbox, dialect.SetLog, dialect.SetRecurring, dialect.SetWatch)
				topic, log := configtest.Orders(), new(await.Buffer)
				s := openWithPrintedRights(t, d, text, name == "saga", log)
				box, got := s.Outbox(""), new(atomic.Bool)
				switch name {
				case "watch":
					bus.Watch(s.Bus(), topic, func(context.Context, configtest.Placed) { got.Store(true) })
				case "saga":
					noError(t, sagaWithDeadline(topic, got).Register(s.Bus(), box))
				case "schedules":
					box.Every("report", "@every 1s", time.UTC, topic, func(time.Time) event.Event { return configtest.Placed{} })
				default:
					bus.Handle(s.Bus(), topic, "g", func(context.Context, configtest.Placed) error { got.Store(true); return nil })
				}
				ctx, stop := context.WithCancel(t.Context())
				defer stop()
				ended := make(chan error, 1)
				go func() { ended <- s.Run(ctx) }()
				select {
				case err := <-ended:
					t.Fatal(err)
				case <-s.Bus().Ready():
				}
				noError(t, box.InTx(ctx, func(tx *sql.Tx) error { return box.Record(ctx, tx, topic, configtest.Placed{OrderID: 1}) }))
				await.Success(t, "the event has arrived, or the schedule has recorded one", func() error {
					noError(t, box.Failing())
					var rows int
					noError(t, owner.QueryRowContext(ctx, "SELECT count(*) FROM seambus_outbox").Scan(&rows))
					if !got.Load() && (name != "schedules" || rows < 2) {
						return fmt.Errorf("the log is %s", log)
					}
					return nil
				})
				stop()
				noError(t, <-ended)
			})
		})
	}
}

// Without a record of the retirement, a repair would repeat the events that another service has handled.
func TestServiceThatCannotRecordARetirementDoesNotStart(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		const service = "transport: memory\nservice: shop\ninbox: {}\n"
		const retires = service + "retired: [orders/mail]\n"
		owner := d.Migrated(t, dialect.SetInbox)
		open := func(t *testing.T, user dialecttest.Database, text string, opts ...config.Option) *config.Stack {
			c, _, _ := examineOn(t, user, text, append(opts, logTo(new(await.Buffer)))...)
			s, err := config.Open(t.Context(), c)
			noError(t, err)
			t.Cleanup(func() { _ = s.Close() })
			return s
		}
		start := func(s *config.Stack) error {
			return s.RunWith(t.Context(), func(ctx context.Context) error {
				select {
				case <-s.Bus().Ready():
				case <-ctx.Done():
				}
				return nil
			})
		}
		t.Run("without the privileges", func(t *testing.T) {
			user := printedRights(t, d, service, false)
			noError(t, start(open(t, user, service)))
			noError(t, start(open(t, user, retires, config.WithoutHandlers())))
			_, _, checked := examineOn(t, user, retires)
			for _, err := range []error{checked, start(open(t, user, retires))} {
				configtest.WantAll(t, fmt.Sprint(err), "GRANT SELECT, INSERT ON ", ".seambus_audit TO ", ".seambus_retentions TO ", ".seambus_rates TO ")
			}
		})
		t.Run("with the privileges that check requires", func(t *testing.T) {
			user := printedRights(t, d, retires, false)
			s := open(t, user, service)
			bus.Handle(s.Bus(), configtest.Orders(), "mail", func(context.Context, configtest.Placed) error { return nil })
			noError(t, start(s))
			_, err := owner.ExecContext(t.Context(), "DELETE FROM seambus_rates WHERE grp <> ''") // the old process has expired
			noError(t, err)
			runUntilCleanup(t, open(t, user, retires))
			await.That(t, "the retirement is recorded", func() bool {
				var n int
				noError(t, owner.QueryRowContext(t.Context(), "SELECT count(*) FROM seambus_audit WHERE action = 'retire'").Scan(&n))
				return n > 0
			})
		})
	})
}

func sagaWithDeadline(topic *event.Topic, ended *atomic.Bool) saga.Saga[struct{}] {
	return saga.Saga[struct{}]{Name: "checkout", Steps: []saga.Step[struct{}]{
		saga.Start(topic, configtest.Placed.PartitionKey, func(_ context.Context, in *saga.Instance[struct{}], _ configtest.Placed) error {
			in.SetDeadline("soon", in.Time().Add(time.Millisecond))
			return nil
		}),
		saga.OnDeadline("soon", func(_ context.Context, in *saga.Instance[struct{}]) error {
			in.Finish()
			ended.Store(true)
			return nil
		}),
	}}
}

func TestCheckPrintsTheGrantForASchema(t *testing.T) {
	t.Parallel()
	d := dialecttest.Postgres(t)
	owner, user := d.Migrated(t, dialect.SetOutbox), d.Limited(t)
	var role string
	noError(t, user.Open(t).QueryRowContext(t.Context(), "SELECT current_user").Scan(&role))
	_, err := owner.ExecContext(t.Context(), "REVOKE USAGE ON SCHEMA "+d.Schema()+" FROM "+role)
	noError(t, err)
	_, _, err = examineOn(t, user, onlyRecords)
	configtest.WantAll(t, fmt.Sprint(err), "GRANT USAGE ON SCHEMA "+d.Schema()+" TO "+role+";")
}

// The features run with the rights that the check prints, and the manual's table includes these.
func TestTheDocumentedRightsSuffice(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		d.Migrated(t, dialect.SetOutbox, dialect.SetInbox, dialect.SetLog, dialect.SetRecurring, dialect.SetWatch)
		if d.Name == dialect.Postgres {
			_, err := d.Open(t).ExecContext(t.Context(), "REVOKE ALL ON ALL FUNCTIONS IN SCHEMA "+d.Schema()+" FROM PUBLIC")
			noError(t, err)
		}
		topic, log := event.NewTopic("orders", revised{}), new(await.Buffer)
		openAs := func(t *testing.T, text string, parts ...string) *config.Stack {
			t.Run("manual", func(t *testing.T) {
				if _, warnings, err := examineOn(t, d.Limited(t, documentedRights(t, d, parts...)...), text); err != nil || warnings != nil {
					t.Errorf("the check finds %v, %v", err, warnings)
				}
			})
			return openWithPrintedRights(t, d, text, true, log)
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
		configtest.WantAll(t, fmt.Sprint(warnings), "GRANT SELECT", "; -- otherwise Record fails for events with an EventID", "RecordAt or Cancel fails")
		_, _, err = examineOn(t, user, "transport: memory\ninbox: {}\nsubscriptions: {orders/g: {rate_limit: 5}}\n")
		configtest.WantAll(t, fmt.Sprint(err), "GRANT SELECT, INSERT, UPDATE ON ", ".seambus_rates TO ")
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
