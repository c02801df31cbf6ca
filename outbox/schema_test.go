package outbox_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport/memory"
)

// next returns the migrations of a set as a later release could have them: those of this release,
// and one more with the given name.
func next(t *testing.T, of dialect.Dialect, set, name string) []dbschema.Migration {
	t.Helper()
	steps, err := dbschema.Of(of).Migrations(set, dialect.DefaultPrefix)
	check(t, err)
	tables := map[string][]string{
		dialect.SetOutbox: {"seambus_outbox", "seambus_outbox_leases", "seambus_outbox_relays", "seambus_outbox_locks", "seambus_outbox_audit"},
		dialect.SetInbox:  {"seambus_inbox", "seambus_versions", "seambus_attempts", "seambus_parked", "seambus_held", "seambus_audit"},
	}[set]
	var text strings.Builder
	for _, table := range tables {
		if of.Name() == dialect.MySQL { // the migrator repeats the whole step if a table is in use
			fmt.Fprintf(&text, `SET @seambus_step = IF(EXISTS (SELECT 1 FROM information_schema.columns WHERE table_schema = database()
	AND table_name = '%[1]s' AND column_name = 'later'), 'DO 0', 'ALTER TABLE %[1]s
	ADD COLUMN later VARCHAR(10) NOT NULL DEFAULT ''x'', ADD COLUMN more INTEGER, ADD INDEX %[1]s_later (later)');
PREPARE seambus_step FROM @seambus_step;
EXECUTE seambus_step;
DEALLOCATE PREPARE seambus_step;
`, table)
			continue
		}
		kind := "VARCHAR(10)"
		if of.Name() == dialect.SQLite {
			kind = "TEXT"
		}
		fmt.Fprintf(&text, "ALTER TABLE %s ADD COLUMN later %s NOT NULL DEFAULT 'x';\nALTER TABLE %s ADD COLUMN more INTEGER;\n", table, kind, table)
		fmt.Fprintf(&text, "CREATE INDEX %s_later ON %s (later);\n", table, table)
	}
	fmt.Fprintf(&text, "CREATE TABLE IF NOT EXISTS seambus_later_%s (x INTEGER);\n", set)
	version := len(steps) + 1
	return append(steps, dbschema.Migration{Version: version, Name: fmt.Sprintf("%04d_%s", version, name), SQL: text.String()})
}

// This release's outbox and inbox run while the next release's migrations are applied. Afterwards
// both start again on the new tables.
func TestThisReleaseServesTheNextSchema(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetOutbox, dialect.SetInbox)
		of, err := dialect.For(db)
		check(t, err)
		_, err = db.Exec("CREATE TABLE effects (id VARCHAR(64) PRIMARY KEY)")
		check(t, err)
		recorded := 0
		batch := func(box *outbox.Outbox) {
			for range 20 {
				recorded++
				record(t, box, note{Key: fmt.Sprint("k", recorded%5), N: recorded, ID: fmt.Sprint("e", recorded)})
			}
		}
		effects := func() (n int) {
			check(t, db.QueryRow("SELECT count(*) FROM effects").Scan(&n))
			return n
		}
		serve := func(during func(box *outbox.Outbox)) {
			box, stop := service(t, db)
			batch(box)
			during(box)
			batch(box)
			await.That(t, "every event has its effect", func() bool { return effects() == recorded })
			await.That(t, "every row is marked", func() bool { return count(t, db, "state = 3") == recorded })
			check(t, stop())
		}
		serve(func(box *outbox.Outbox) {
			for _, set := range []string{dialect.SetOutbox, dialect.SetInbox} {
				steps := next(t, of, set, "later")
				check(t, dbschema.Of(of).Apply(t.Context(), db, steps, set, dialect.DefaultPrefix))
				batch(box)
				if v, err := dbschema.Of(of).Applied(t.Context(), db, set, dialect.DefaultPrefix); err != nil || v != len(steps) {
					t.Fatalf("%s: version %d, %v; want the next one's %d", set, v, err, len(steps))
				}
			}
		})
		serve(func(*outbox.Outbox) {
			check(t, dbschema.Of(of).Migrate(t.Context(), db, dialect.SetOutbox)) // must not change a newer schema
			check(t, dbschema.Of(of).Migrate(t.Context(), db, dialect.SetInbox))
		})
		op, err := outbox.NewOperator(db)
		check(t, err)
		if s, err := op.Status(t.Context()); err != nil || s != (outbox.Status{}) {
			t.Errorf("an operator sees %+v, %v; want nothing that waits", s, err)
		}
	})
}

// service has the whole path of an event on one database, from Record to its effect.
func service(t *testing.T, db *sql.DB) (box *outbox.Outbox, stop func() error) {
	t.Helper()
	broker := memory.New()
	in, err := inbox.New(db)
	check(t, err)
	b, err := bus.New(broker, bus.WithInbox(in))
	check(t, err)
	of, err := dialect.For(db)
	check(t, err)
	insert := of.Statement("INSERT INTO effects VALUES ($1)").Text
	bus.Handle(b, notes, "g", func(ctx context.Context, n note) error {
		_, err := inbox.Tx(ctx).ExecContext(ctx, insert, fmt.Sprint("e", n.N))
		return err
	})
	box = newBox(t, db, broker, outbox.WithLeaseTTL(time.Second))
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- b.Run(ctx) }()
	<-b.Ready()
	relay := start(t, t.Context(), box)
	return box, func() error {
		err := relay()
		cancel()
		return errors.Join(err, <-done, broker.Close())
	}
}

func TestABreakingStepOfALaterReleaseIsRefused(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetOutbox, dialect.SetInbox)
		of, err := dialect.For(db)
		check(t, err)
		for _, set := range []string{dialect.SetOutbox, dialect.SetInbox} {
			check(t, dbschema.Of(of).Apply(t.Context(), db, next(t, of, set, "breaking_states"), set, dialect.DefaultPrefix))
		}
		_, boxErr := outbox.New(db, newFake())
		_, inErr := inbox.New(db)
		_, opErr := outbox.NewOperator(db)
		for what, err := range map[string]error{"outbox": boxErr, "inbox": inErr, "operator": opErr} {
			if !errors.Is(err, dbschema.ErrNewer) || !strings.Contains(err.Error(), "_breaking_states") || !strings.Contains(err.Error(), "later release") {
				t.Errorf("%s: %v, want an error that names the step and what to do", what, err)
			}
		}
	})
}

func TestTablesOfAnEarlierReleaseAreNamed(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetOutbox)
		_, err := db.Exec("DELETE FROM seambus_migrations WHERE version > 1")
		check(t, err)
		_, err = outbox.New(db, newFake())
		if !errors.Is(err, dbschema.ErrSchema) || !strings.Contains(err.Error(), "seambus migrate up") || !strings.Contains(err.Error(), "version 1") {
			t.Errorf("%v, want an error that names the version and what to do", err)
		}
	})
}
