package dialect_test

import (
	"fmt"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/go-sql-driver/mysql"

	"github.com/seambus/seambus/internal/dialect"
	"github.com/seambus/seambus/internal/dialect/dialecttest"
)

// limited returns connections of a user who has only these rights.
func limited(t *testing.T, d dialecttest.Database, grants ...string) dialecttest.Database {
	t.Helper()
	admin, user := d.Open(t), "limited_"+d.Schema()[len(d.Schema())-12:]
	each := func(statements ...string) {
		for _, s := range statements {
			if _, err := admin.Exec(s); err != nil {
				t.Fatal(err)
			}
		}
	}
	if d.Name == dialect.Postgres {
		each("CREATE ROLE "+user, "GRANT USAGE ON SCHEMA "+d.Schema()+" TO "+user)
		t.Cleanup(func() { each("DROP OWNED BY "+user, "DROP ROLE "+user) })
		u, err := url.Parse(d.DSN)
		check(t, err)
		q := u.Query()
		q.Set("role", user)
		u.RawQuery = q.Encode()
		d.DSN = u.String()
	} else {
		each("CREATE USER " + user + " IDENTIFIED BY 'only-for-tests'")
		t.Cleanup(func() { each("DROP USER " + user) })
		cfg, err := mysql.ParseDSN(d.DSN)
		check(t, err)
		cfg.User, cfg.Passwd = user, "only-for-tests"
		d.DSN = cfg.FormatDSN()
	}
	for _, g := range grants {
		each(fmt.Sprintf("GRANT %s TO %s", g, user))
	}
	return d
}

// The error must name the missing rights of each table. The check must not change anything.
func TestMissingRightsAreNamed(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetOutbox, dialect.SetInbox)
		of, err := dialect.For(db)
		check(t, err)
		for _, set := range []string{dialect.SetOutbox, dialect.SetInbox} {
			check(t, of.Rights(t.Context(), db, set, dialect.DefaultPrefix, dialect.Full))
		}
		less := limited(t, d, "SELECT, INSERT ON seambus_outbox", "SELECT, UPDATE ON seambus_outbox_leases",
			"SELECT, INSERT, DELETE ON seambus_outbox_relays", "SELECT, UPDATE ON seambus_outbox_locks").Open(t)
		check(t, of.Rights(t.Context(), less, dialect.SetOutbox, dialect.DefaultPrefix, dialect.RecordOnly))
		err = of.Rights(t.Context(), less, dialect.SetOutbox, dialect.DefaultPrefix, dialect.Full)
		if err == nil || len(strings.Split(err.Error(), "\n")) != 2 {
			t.Fatalf("got %v, want two tables", err)
		}
		for _, want := range []string{"may not update, delete in seambus_outbox: ", "may not update in seambus_outbox_relays: "} {
			if !strings.Contains(err.Error(), want) {
				t.Errorf("%v\nlacks %s", err, want)
			}
		}
		err = of.Rights(t.Context(), less, dialect.SetInbox, dialect.DefaultPrefix, dialect.Full)
		if err == nil || strings.Count(err.Error(), "may not read, insert, update, delete in") != 5 {
			t.Errorf("got %v, want all rights on five tables", err)
		}
		room, err := of.Room(t.Context(), less)
		if err != nil || room.Version == "" || room.Connections < 10 || d.Name == dialect.MySQL && room.Statement < 1<<20 {
			t.Errorf("room is %+v, %v", room, err)
		}
	})
}

// A program starts with the rights that [dialect.Dialect.Rights] asks for, and no others.
func TestProgramsStartWithTheRightsTheyNeed(t *testing.T) {
	t.Parallel()
	d := dialecttest.Postgres(t)
	d.Migrated(t, dialect.SetOutbox, dialect.SetInbox)
	db := limited(t, d, "SELECT ON seambus_migrations", "INSERT ON seambus_outbox",
		"SELECT, INSERT, UPDATE, DELETE ON seambus_inbox, seambus_versions, seambus_attempts, seambus_parked, seambus_held").Open(t)
	of, err := dialect.For(db)
	check(t, err)
	check(t, of.Check(t.Context(), db, dialect.SetInbox, dialect.DefaultPrefix))
	check(t, of.Check(t.Context(), db, dialect.SetOutbox, dialect.DefaultPrefix))
}

func TestReadOnlyFileIsFound(t *testing.T) {
	t.Parallel()
	d := dialecttest.SQLite(t)
	db := d.Migrated(t, dialect.SetInbox)
	of, err := dialect.For(db)
	check(t, err)
	check(t, of.Rights(t.Context(), db, dialect.SetInbox, dialect.DefaultPrefix, dialect.Full))
	check(t, db.Close())
	file, _, _ := strings.Cut(d.DSN, "?")
	d.DSN = file + "?mode=ro"
	if err := of.Rights(t.Context(), d.Open(t), dialect.SetInbox, dialect.DefaultPrefix, dialect.Full); err == nil ||
		!strings.Contains(err.Error(), "may not insert, update, delete in seambus_inbox: ") {
		t.Errorf("%s: %v", filepath.Base(file), err)
	}
}

func TestTablesAreThoseOfTheMigrations(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"sqlite", "postgres", "mysql"} {
		d, err := dialect.Named(name)
		check(t, err)
		outbox, err := d.Tables(dialect.SetOutbox, "shop_")
		check(t, err)
		if want := []string{"shop_outbox", "shop_outbox_leases", "shop_outbox_relays", "shop_outbox_locks", "shop_outbox_audit", "shop_outbox_scheduled", "shop_outbox_retentions"}; !slices.Equal(outbox, want) {
			t.Errorf("%s: %v, want %v", name, outbox, want)
		}
	}
}
