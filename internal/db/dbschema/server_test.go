package dbschema_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

func check(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

func TestServersMigrateConcurrentlyAndOnce(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Apart(t).Open(t)
		of, err := dialect.For(db)
		check(t, err)
		if err := dbschema.Of(of).Check(t.Context(), db, dialect.SetOutbox, dialect.DefaultPrefix); !errors.Is(err, dbschema.ErrSchema) ||
			!strings.Contains(err.Error(), "seambus migrate up") {
			t.Errorf("without tables: %v, want ErrSchema and what to do", err)
		}
		var wg sync.WaitGroup
		for range 8 {
			wg.Go(func() {
				if err := dbschema.Of(of).Migrate(context.Background(), db, dialect.SetOutbox); err != nil {
					t.Error(err)
				}
			})
		}
		wg.Wait()
		steps, err := dbschema.Of(of).Migrations(dialect.SetOutbox, dialect.DefaultPrefix)
		check(t, err)
		var n int
		if err := db.QueryRow("SELECT count(*) FROM seambus_migrations").Scan(&n); err != nil || n != len(steps) {
			t.Errorf("applied %d steps, %v; want %d", n, err, len(steps))
		}
		if err := dbschema.Of(of).Check(t.Context(), db, dialect.SetOutbox, dialect.DefaultPrefix); err != nil {
			t.Error(err)
		}
		check(t, dbschema.Of(of).MigrateAs(t.Context(), db, dialect.SetOutbox, "shop_"))
		if _, err := db.Exec("SELECT event_id FROM shop_outbox"); err != nil {
			t.Error(err)
		}
	})
}

// A condition may be checked for each pair of rows, so a list must be parsed before that.
func TestPostgresParsesAListOnce(t *testing.T) {
	t.Parallel()
	db := dialecttest.Postgres(t).Open(t)
	d, err := dialect.For(db)
	check(t, err)
	r := dbpool.NewRunner(db, d, "")
	plan, err := dbpool.Collect(t.Context(), r, db, dbpool.Column[string],
		`EXPLAIN SELECT n FROM generate_series(1, 1000) n WHERE NOT n {in $1}`, dialect.List{1, 2})
	check(t, err)
	if text := strings.Join(plan, "\n"); !strings.Contains(text, "InitPlan") {
		t.Errorf("the list is parsed for each row:\n%s", text)
	}
}
