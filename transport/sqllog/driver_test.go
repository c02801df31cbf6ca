package sqllog_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqllog"
)

func check(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

type placed struct{ ID string }

func (placed) EventType() string      { return "order.placed" }
func (p placed) PartitionKey() string { return p.ID }
func (p placed) EventID() string      { return p.ID }

var orders = event.NewTopic("orders", placed{})

const configuration = `version: 1
transport: sql://main?poll=10ms
outboxes: {default: {migrate: true}}
inbox: {migrate: true}
subscriptions:
  orders/billing: {}
`

func parse(t *testing.T, text string, db *sql.DB) *config.Config {
	t.Helper()
	cfg, err := config.Parse("seambus.yaml", []byte(text), config.WithEnvironment(nil), config.WithDrivers(sqllog.Driver),
		config.WithDatabase("main", db), config.WithLogger(logger()))
	check(t, err)
	return cfg
}

// One database is everything that a service needs: outbox, broker, and inbox with dead letters.
func TestOneDatabaseIsEnough(t *testing.T) {
	testlevel.Central(t)
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetLog)
		_, err := db.Exec(`CREATE TABLE invoices (id VARCHAR(255) NOT NULL)`)
		check(t, err)
		stack, err := config.Open(t.Context(), parse(t, configuration, db))
		check(t, err)
		bus.Handle(stack.Bus(), orders, "billing", func(ctx context.Context, e placed) error {
			if e.ID == "bad" {
				return bus.Permanent(errors.New("no such customer"))
			}
			_, err := inbox.Tx(ctx).ExecContext(ctx, fmt.Sprintf(`INSERT INTO invoices (id) VALUES ('%s')`, e.ID))
			return err
		})
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() { done <- stack.Run(ctx) }()
		box := stack.Outbox("default")
		check(t, box.InTx(ctx, func(tx *sql.Tx) error { return box.Record(ctx, tx, orders, placed{"a"}, placed{"bad"}, placed{"b"}) }))
		await.That(t, "both invoices are written and one event is a dead letter", func() bool {
			var invoices int
			check(t, db.QueryRow(`SELECT count(*) FROM invoices`).Scan(&invoices))
			dead, err := stack.Inbox().CountParked(ctx, inbox.Filter{State: inbox.StateDead})
			check(t, err)
			return invoices == 2 && dead == 1
		})
		cancel()
		check(t, <-done)
	})
}

func TestCheckNamesMissingTablesAndAbandonedGroups(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Apart(t).Open(t)
		examine := func() string {
			found, err := config.Examine(t.Context(), parse(t, configuration, db))
			return fmt.Sprint(found, err)
		}
		latest := map[dialect.Name]int{dialect.Postgres: 3, dialect.MySQL: 2}[d.Name]
		if got := examine(); !strings.Contains(got, fmt.Sprintf("transport: tables are at version 0, want %d: run seambus migrate up --dialect %s --set log", latest, d.Name)) {
			t.Errorf("the check of an empty database says %s", got)
		}
		if _, err := sqllog.New(t.Context(), db); !errors.Is(err, dbschema.ErrSchema) {
			t.Errorf("New without tables = %v, want ErrSchema", err)
		}
		db = d.Migrated(t, dialect.SetLog)
		tr, err := sqllog.New(t.Context(), db)
		check(t, err)
		defer tr.Close()
		check(t, tr.Publisher().Publish("orders", newMessage("a", "a1")))
		subscribe(t, tr, "orders", "billing")
		check(t, tr.Close())
		if got := examine(); !strings.Contains(got, "topic orders has 16 partitions") || !strings.HasSuffix(got, "<nil>") {
			t.Errorf("the check of a group that has just ended says %s", got)
		}
		check(t, tr.AgeGroups(t.Context(), 49*time.Hour))
		if got := examine(); !strings.Contains(got, "group billing of topic orders has had no member for 49h0m0s") || !strings.Contains(got, "start this service") || !strings.HasSuffix(got, "<nil>") {
			t.Errorf("the check of an abandoned group says %s", got)
		}
		check(t, sqllog.RemoveGroup(t.Context(), db, "orders", "billing"))
		if got := examine(); !strings.HasSuffix(got, "<nil>") {
			t.Errorf("the check without the group says %s", got)
		}
	})
}

func TestCheckComparesTheSubscriptionsWithThePool(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetLog)
		for most, want := range map[int]string{5: "raise db.SetMaxOpenConns to 6", 6: ""} {
			db.SetMaxOpenConns(most)
			found, err := config.Examine(t.Context(), parse(t, configuration, db))
			check(t, err)
			if got := fmt.Sprint(found.Warnings); !strings.Contains(got, want) || (want == "") != (len(found.Warnings) == 0) {
				t.Errorf("with %d connections the check warns %s, want %q", most, got, want)
			}
		}
	})
}

// A server that restarts ends all connections.
func TestDroppedConnectionsLoseNothing(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		messages, drops := testlevel.Size(20, 20, 100), testlevel.Size(2, 2, 5)
		db := d.Migrated(t, dialect.SetLog)
		tr, err := sqllog.New(t.Context(), db, sqllog.WithPoll(10*time.Millisecond), sqllog.WithLogger(logger()))
		check(t, err)
		defer tr.Close()
		out := subscribe(t, tr, "orders", "billing")
		for i := range messages {
			if i%(messages/drops) == messages/drops/2 {
				dropConnections(t, d)
			}
			id := fmt.Sprint(i)
			await.Success(t, "message "+id+" is published", func() error { return tr.Publisher().Publish("orders", newMessage("a", id)) })
			receiveUntil(t, out, id) // a message that was published twice arrives twice
		}
	})
}

// dropConnections ends all connections to the test's database.
func dropConnections(t *testing.T, d dialecttest.Database) {
	t.Helper()
	db := d.Another(t).Open(t)
	list, kill := `SELECT pid FROM pg_stat_activity WHERE application_name = '`+d.Schema()+`'`, `SELECT pg_terminate_backend(%d)`
	if d.Name == dialect.MySQL {
		list, kill = `SELECT id FROM information_schema.processlist WHERE db = '`+d.Schema()+`'`, `KILL %d`
	}
	rows, err := db.Query(list)
	check(t, err)
	var ids []int
	for rows.Next() {
		ids = append(ids, 0)
		check(t, rows.Scan(&ids[len(ids)-1]))
	}
	check(t, errors.Join(rows.Err(), rows.Close()))
	if len(ids) == 0 {
		t.Error("there is no connection to end")
	}
	for _, id := range ids {
		_, _ = db.Exec(fmt.Sprintf(kill, id)) // it may have ended
	}
}

// After a failover a connection may still lead to the former primary, which is read-only now.
func TestReadOnlyConnectionsAreReplaced(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetLog)
		db.SetMaxOpenConns(1)
		tr, err := sqllog.New(t.Context(), db)
		check(t, err)
		defer tr.Close()
		check(t, tr.Publisher().Publish("orders", newMessage("a", "a1")))
		_, err = db.Exec(map[dialect.Name]string{
			dialect.Postgres: `SET default_transaction_read_only = on`, dialect.MySQL: `SET SESSION TRANSACTION READ ONLY`,
		}[d.Name])
		check(t, err)
		if err := tr.Publisher().Publish("orders", newMessage("a", "a2")); !errors.Is(err, transport.ErrUnavailable) {
			t.Errorf("publishing to a read-only server = %v, want ErrUnavailable", err)
		}
		check(t, tr.Publisher().Publish("orders", newMessage("a", "a2")))
	})
}

// After a failover to a replica without the latest commits, new messages get positions that a
// running member has read already.
func TestLogWithoutItsLatestCommitsIsReadAgain(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetLog)
		tr, err := sqllog.New(t.Context(), db, sqllog.WithPartitions(1), sqllog.WithPoll(10*time.Millisecond), sqllog.WithCommitInterval(10*time.Millisecond), sqllog.WithLogger(logger()))
		check(t, err)
		defer tr.Close()
		out := subscribe(t, tr, "orders", "billing")
		check(t, tr.Publisher().Publish("orders", newMessage("a", "first"), newMessage("a", "lost")))
		receive(t, out, "first")
		receive(t, out, "lost")
		await.Success(t, "the position is stored", func() error {
			n, err := tr.Lag(t.Context(), "orders", "billing")
			if err == nil && n > 0 {
				err = fmt.Errorf("%d left", n)
			}
			return err
		})
		tx, err := db.BeginTx(t.Context(), nil)
		check(t, err)
		for _, text := range []string{
			`UPDATE seambus_log_positions SET position = 1`,
			`UPDATE seambus_log SET message_uuid = 'new' WHERE position = 1`,
		} {
			_, err = tx.Exec(text)
			check(t, err)
		}
		check(t, tx.Commit())
		check(t, tr.Publisher().Publish("orders", newMessage("a", "newer")))
		receive(t, out, "new")
		receive(t, out, "newer")
		awaitLoss(t, tr, "billing", `"lost" at position 1`)
	})
}
