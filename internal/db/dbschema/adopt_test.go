package dbschema_test

import (
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

func schemaOf(t *testing.T, name dialect.Name) dbschema.Schema {
	t.Helper()
	of, err := dialect.Named(string(name))
	check(t, err)
	return dbschema.Of(of)
}

// unlisted creates tables with the SQL of steps alone, as releases up to v0.4.0 printed it.
func unlisted(t *testing.T, d dialecttest.Database, steps []dbschema.Migration) *sql.DB {
	t.Helper()
	db := d.Open(t)
	db.SetMaxOpenConns(1)
	for _, step := range steps {
		execAll(t, db, dbschema.Statements(step.SQL)...)
	}
	return db
}

func TestTablesAreAdoptedOnlyIfTheyEqualAVersion(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		const set, prefix = dialect.SetOutbox, "a"
		schema := schemaOf(t, d.Name)
		steps, err := schema.Migrations(set, prefix)
		check(t, err)
		if adopted, err := schema.Adopt(t.Context(), d.Open(t), set, prefix); err != nil || len(adopted) > 0 {
			t.Errorf("without tables: %v, %v", adopted, err)
		}
		version := schema.VersionIn("v0.2.0", set)
		db := unlisted(t, d, steps[:version])
		execAll(t, db, "CREATE INDEX our_own ON aoutbox (attempts)", "ALTER TABLE aoutbox_locks RENAME COLUMN changes TO other")
		_, err = schema.Adopt(t.Context(), db, set, prefix)
		want := fmt.Sprintf("version %d:\n  column aoutbox_locks.changes is missing\n  column aoutbox_locks.other is not expected", version)
		if !strings.HasSuffix(fmt.Sprint(err), want) {
			t.Fatalf("got %v, want %s", err, want)
		}
		if have, err := schema.Applied(t.Context(), db, set, prefix); have != 0 || err != nil {
			t.Errorf("after the refusal the version is %d: %v", have, err)
		}

		execAll(t, db, "ALTER TABLE aoutbox_locks RENAME COLUMN other TO changes")
		if adopted, err := schema.Adopt(t.Context(), db, set, prefix); err != nil || !slices.Equal(adopted, steps[:version]) {
			t.Fatalf("adopted %d steps, want %d: %v", len(adopted), version, err)
		}
		check(t, schema.MigrateAs(t.Context(), db, set, prefix))
		check(t, schema.Check(t.Context(), db, set, prefix))
		var left int
		check(t, db.QueryRow(schema.Statement(`SELECT count(*) FROM {sqlite sqlite_master WHERE name}{server information_schema.tables WHERE table_schema =}
{postgres current_schema() AND table_name}{mysql database() AND table_name} LIKE 'adopt%'`).Text).Scan(&left))
		if left > 0 {
			t.Errorf("%d tables of the comparison are left", left)
		}
	})
}

func TestAdoptionDoesNotListABreakingStepThatWasLeftOut(t *testing.T) {
	t.Parallel()
	steps := slices.DeleteFunc(stepsOf(t, dialect.Postgres, dialect.SetOutbox), func(m dbschema.Migration) bool { return strings.Contains(m.Name, dbschema.Breaking) })
	db, schema := unlisted(t, dialecttest.Postgres(t), steps), schemaOf(t, dialect.Postgres)
	if err := schema.Check(t.Context(), db, dialect.SetOutbox, dialect.DefaultPrefix); !strings.Contains(fmt.Sprint(err), dbschema.MigrateAdopt) {
		t.Errorf("the start says %v, want the remedy", err)
	}
	if adopted, err := schema.Adopt(t.Context(), db, dialect.SetOutbox, dialect.DefaultPrefix); err != nil || !slices.Equal(adopted, steps) {
		t.Errorf("adopted %d steps, want %d: %v", len(adopted), len(steps), err)
	}
}
