package inbox_test

import (
	"context"
	"database/sql"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

// eachServerClaim runs a test on each server, on PostgreSQL also with the driver that sends batches,
// and on MariaDB also with the statements for MySQL.
func eachServerClaim(t *testing.T, fn func(*testing.T, dialecttest.Database)) {
	t.Helper()
	dialecttest.EachServer(t, fn)
	t.Run("postgres with batches", func(t *testing.T) { fn(t, dialecttest.Postgres(t).WithPipeline()) })
	t.Run("without blocks", func(t *testing.T) {
		d := dialecttest.MySQL(t)
		if !strings.Contains(one[string](t, d.Migrated(t, dialect.SetInbox), `SELECT version()`), "MariaDB") {
			t.Skip("only MariaDB has blocks")
		}
		d.DSN += "&sql_mode='ORACLE,STRICT_ALL_TABLES'"
		fn(t, d)
	})
}

func TestWaitingCopyDoesNotStopOtherGroups(t *testing.T) {
	atEachLevel(t, dialecttest.EachServer, func(t *testing.T, b *bundle) {
		// InnoDB also locks the gap before the awaited id, so the other group's name sorts after it.
		other := b.in.Middleware("warehouse " + t.Name())(b.effect(t))
		for _, e := range []event.Envelope{keyed(event.NewID(), "a"), keyed(event.NewID(), ""), versioned(event.NewID(), "b", 1)} {
			var wg sync.WaitGroup
			meanwhile := sync.OnceFunc(func() {
				b.untilItWaits(t, &wg, func() { noError(t, b.handle(deliver(e), b.effect(t))) })
				_, err := other(deliver(e))
				noError(t, err)
			})
			noError(t, b.handle(deliver(e), func(*message.Message) ([]*message.Message, error) {
				meanwhile()
				return nil, nil
			}))
			wg.Wait()
		}
		wantStats(t, b.in, inbox.Stats{Handled: 6, Duplicates: 3})
	})
}

// A later release may migrate the tables while this one runs.
func TestPreparedClaimsWorkAfterAMigration(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		b.db.SetMaxOpenConns(1)
		noError(t, b.handle(deliver(versioned("e1", "a", 1)), b.effect(t)))
		for _, table := range []string{"seambus_inbox", "seambus_parked", "seambus_held", "seambus_versions"} {
			mustExec(t, b.db, `ALTER TABLE `+table+` ADD COLUMN later INTEGER`)
		}
		for _, id := range []string{"e2", "e3", "e1"} {
			noError(t, b.handle(deliver(versioned(id, "a", 2)), b.effect(t)))
		}
		wantStats(t, b.in, inbox.Stats{Handled: 3, Duplicates: 1})
	})
}

func TestPlanForAnEmptyTableFindsParkedEventsByID(t *testing.T) {
	t.Parallel()
	for name, with := range map[string]func(dialecttest.Database) dialecttest.Database{
		"one statement": func(d dialecttest.Database) dialecttest.Database { return d },
		"batches":       dialecttest.Database.WithPipeline,
	} {
		t.Run(name, func(t *testing.T) {
			db := with(dialecttest.Postgres(t)).Migrated(t, dialect.SetInbox)
			db.SetMaxOpenConns(1)
			// Of two indexes with the same cost the planner takes the newer one.
			mustExec(t, db, `CREATE INDEX newer ON seambus_parked (grp, source, event_id); ANALYZE seambus_parked`)
			in, err := inbox.New(db)
			must(t, err)
			for i := range 40 { // a session keeps a plan after five calls
				id := event.NewID()
				msgs := [][]*message.Message{
					{deliver(keyed(id, ""))}, {deliver(keyed(id, "a"))}, {deliver(versioned(id, "a", 1))},
					{deliver(keyed(id, "a")), deliver(keyed(event.NewID(), "b"))},
				}[i%4]
				mustExec(t, db, `SELECT pg_stat_force_next_flush()`) // otherwise the counts include earlier transactions
				noError(t, in.Batch(t.Context(), group, msgs, func(ctx context.Context, _ []*message.Message) error {
					var byID, whole int
					err := inbox.Tx(ctx).QueryRowContext(ctx, `SELECT pg_stat_get_xact_numscans(CAST('seambus_parked_id' AS regclass)),
  pg_stat_get_xact_numscans(CAST('seambus_parked' AS regclass))`).Scan(&byID, &whole)
					if byID != len(msgs) || whole > 0 {
						t.Errorf("claim %d of %d events has used the index on ids %d times, and read the table %d times", i, len(msgs), byID, whole)
					}
					return err
				}))
			}
			scans := func() int {
				mustExec(t, db, `SELECT pg_stat_force_next_flush()`)
				return one[int](t, db, `SELECT pg_stat_get_numscans(CAST('seambus_parked' AS regclass))`)
			}
			before := scans()
			for range 8 {
				repeated := versioned(event.NewID(), "a", 1)
				for range 2 {
					noError(t, in.Batch(t.Context(), group, []*message.Message{deliver(repeated)}, func(context.Context, []*message.Message) error { return nil }))
				}
			}
			if n := scans() - before; n > 0 {
				t.Errorf("the claims of duplicates have read the table %d times", n)
			}
		})
	}
}

// The second step of a claim must not act on its own if the first has claimed nothing.
func TestClaimInABatchKeepsVersionsAndSettingsInEachMode(t *testing.T) {
	t.Parallel()
	testlevel.Central(t)
	run := func(t *testing.T, db *sql.DB, scans string) {
		in, err := inbox.New(db)
		must(t, err)
		check := func(ctx context.Context, _ []*message.Message) error {
			var got string
			err := inbox.Tx(ctx).QueryRowContext(ctx, `SELECT current_setting('enable_seqscan') || ' ' ||
  (current_setting('idle_in_transaction_session_timeout') <> '0')`).Scan(&got)
			if want := scans + " true"; got != want {
				t.Errorf("the handler's enable_seqscan and its idle limit are %q, want %q", got, want)
			}
			return err
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		for _, events := range [][]event.Envelope{
			{versioned("e1", "a", 2)},
			{versioned("e1", "a", 9)},                   // a duplicate
			{versioned("e2", "a", 3)},                   // stale if the duplicate has raised the version
			{versioned("e3", "a", 1)},                   // stale
			{versioned("e1", "a", 9), keyed("e4", "b")}, // one by one
			{keyed("e5", "")},
			{keyed("e5", "")},
		} {
			var msgs []*message.Message
			for _, e := range events {
				msgs = append(msgs, deliver(e))
			}
			noError(t, in.Batch(ctx, group, msgs, check))
		}
		wantStats(t, in, inbox.Stats{Handled: 4, Duplicates: 3, Stale: 1})
	}
	for mode, scans := range map[string]string{"cache_statement": "off", "exec": "on", "simple_protocol": "on"} {
		t.Run(mode, func(t *testing.T) {
			d := dialecttest.Postgres(t).WithPipeline()
			d.DSN += "&default_query_exec_mode=" + mode
			db := d.Migrated(t, dialect.SetInbox)
			db.SetMaxOpenConns(1)
			mustExec(t, db, `SET enable_seqscan = `+scans)
			run(t, db, scans)
		})
	}
	t.Run("pgbouncer", func(t *testing.T) {
		direct, pooled := dialecttest.PgBouncer(t)
		direct.Migrated(t, dialect.SetInbox)
		run(t, pooled.WithPipeline().Open(t), "on")
	})
}

// The transaction of a duplicate commits only if it also has a new event.
func TestDuplicateDoesNotRaiseTheVersionOfItsKey(t *testing.T) {
	t.Parallel()
	testlevel.Central(t)
	run := func(t *testing.T, d dialecttest.Database) {
		in, err := inbox.New(d.Migrated(t, dialect.SetInbox))
		must(t, err)
		for _, batch := range [][]*message.Message{
			{deliver(versioned("e1", "a", 1))},
			{deliver(versioned("e1", "a", 9)), deliver(keyed("e2", "b"))},
			{deliver(versioned("e3", "a", 2))}, // stale if the duplicate has raised the version
		} {
			noError(t, in.Batch(t.Context(), group, batch, func(context.Context, []*message.Message) error { return nil }))
		}
		wantStats(t, in, inbox.Stats{Handled: 3, Duplicates: 1})
	}
	t.Run("sqlite", func(t *testing.T) { run(t, dialecttest.SQLite(t)) })
	eachServerClaim(t, run)
}
