package dbschema_test

import (
	"context"
	"database/sql"
	"errors"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	_ "modernc.org/sqlite"

	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
)

func open(t *testing.T) *sql.DB {
	t.Helper()
	dsn := "file:" + filepath.Join(t.TempDir(), "x.db") +
		"?_pragma=journal_mode(WAL)&_pragma=synchronous(NORMAL)&_pragma=busy_timeout(10000)&_txlock=immediate"
	db, err := sql.Open("sqlite", dsn)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = db.Close() })
	return db
}

func TestMigrateConcurrentlyAppliesEachStepOnce(t *testing.T) {
	t.Parallel()
	db := open(t)
	d, err := dialect.For(db)
	if err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	for range 8 {
		wg.Go(func() {
			if err := dbschema.Of(d).Migrate(context.Background(), db, dialect.SetOutbox); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	steps, err := dbschema.Of(d).Migrations(dialect.SetOutbox, dialect.DefaultPrefix)
	if err != nil {
		t.Fatal(err)
	}
	var n int
	if err := db.QueryRow("SELECT count(*) FROM seambus_migrations").Scan(&n); err != nil || n != len(steps) {
		t.Fatalf("applied %d steps, %v; want %d", n, err, len(steps))
	}
}

func TestMigrateAsNamesTables(t *testing.T) {
	t.Parallel()
	db := open(t)
	d, err := dialect.For(db)
	if err != nil {
		t.Fatal(err)
	}
	for _, prefix := range []string{"shop_", "mail_"} {
		if err := dbschema.Of(d).MigrateAs(context.Background(), db, dialect.SetOutbox, prefix); err != nil {
			t.Fatal(err)
		}
		if _, err := db.Exec("SELECT * FROM " + prefix + "outbox"); err != nil {
			t.Error(err)
		}
	}
}

// Two steps with one number would be applied as one.
func TestMigrationsAreNumberedWithoutGaps(t *testing.T) {
	t.Parallel()
	for _, name := range []dialect.Name{dialect.SQLite, dialect.Postgres, dialect.MySQL} {
		d, err := dialect.Named(string(name))
		if err != nil {
			t.Fatal(err)
		}
		sets, err := dbschema.Of(d).Sets()
		if err != nil {
			t.Fatal(err)
		}
		for _, set := range sets {
			steps, err := dbschema.Of(d).Migrations(set, dialect.DefaultPrefix)
			if err != nil {
				t.Fatal(err)
			}
			for i, step := range steps {
				if step.Version != i+1 {
					t.Errorf("%s: step %s of %s has the number %d, want %d", name, step.Name, set, step.Version, i+1)
				}
			}
		}
	}
}

func TestMigrateRefusesPrefixes(t *testing.T) {
	t.Parallel()
	d, err := dialect.For(open(t))
	if err != nil {
		t.Fatal(err)
	}
	for _, prefix := range []string{"", "a;DROP TABLE x", "A", "1a", "a b", "a\n"} {
		if _, err := dbschema.Of(d).Migrations(dialect.SetOutbox, prefix); !errors.Is(err, dialect.ErrIdentifier) {
			t.Errorf("prefix %q: %v, want ErrIdentifier", prefix, err)
		}
	}
}

func TestAllDatabasesHaveTheSameTables(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"sqlite", "mysql"} {
		d, err := dialect.Named(name)
		check(t, err)
		for _, set := range []string{dialect.SetOutbox, dialect.SetInbox, dialect.SetLog} {
			got, _ := dbschema.Of(d).Tables(set, dialect.DefaultPrefix)
			want, err := dbschema.TableNames(set, dialect.DefaultPrefix)
			if err != nil || !slices.Equal(got, want) {
				t.Errorf("%s has %v, want %v (%v)", name, got, want, err)
			}
		}
	}
}
