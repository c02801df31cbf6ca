package dbschema_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// behind returns d with the schema of first at the beginning of its search_path.
func behind(first, d dialecttest.Database) dialecttest.Database {
	d.DSN = strings.Replace(d.DSN, "search_path=", "search_path="+first.Schema()+"%2C", 1)
	return d
}

func TestAMigrationStaysInTheSchemaOfTheLiveTables(t *testing.T) {
	t.Parallel()
	shop, o := dialecttest.Postgres(t), newOldTables(t, dialecttest.Postgres(t), dialect.SetOutbox)
	db := behind(shop, o.Database).Open(t)
	o.sets = allSets
	check(t, o.migrate(t.Context(), db))
	o.wantSchemaOfTheFiles(t)
	for _, set := range allSets {
		check(t, dbschema.Of(o.of).Shadowed(t.Context(), db, set, dialect.DefaultPrefix))
	}
}

// Earlier releases created a second table of migrations in the first schema, and then the other tables.
func TestTablesBehindAnEarlierSchemaAreNamed(t *testing.T) {
	t.Parallel()
	shop, o := dialecttest.Postgres(t), newOldTables(t, dialecttest.Postgres(t), dialect.SetOutbox)
	shop.Migrated(t, dialect.SetLog)
	db, want := behind(shop, o.Database).Open(t), o.Schema()+".seambus_outbox, "
	if err := o.migrate(t.Context(), db); !strings.Contains(fmt.Sprint(err), "would hide "+want) {
		t.Errorf("the migration: %v, want a refusal", err)
	}
	shop.Migrated(t, dialect.SetOutbox)
	if err := dbschema.Of(o.of).Shadowed(t.Context(), db, dialect.SetOutbox, dialect.DefaultPrefix); !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("got %v, want %s", err, want)
	}
	stranger := behind(shop, o.Database).Limited(t, "USAGE ON SCHEMA "+shop.Schema()).Open(t)
	check(t, dbschema.Of(o.of).Shadowed(t.Context(), stranger, dialect.SetOutbox, dialect.DefaultPrefix))
}
