package outbox_test

import (
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
)

func wantCommitOrder(t *testing.T, db *sql.DB, box *outbox.Outbox) {
	t.Helper()
	late := begin(t, db)
	check(t, box.Record(t.Context(), late, notes, numbered("a", 2)))
	record(t, box, numbered("a", 1))
	check(t, late.Commit())
	if got := observe(t, db, `SELECT event_id FROM seambus_outbox ORDER BY seq`); got != "[a-1 a-2] <nil>" {
		t.Errorf("the rows are %s, want them in commit order", got)
	}
	run(t, db, `DELETE FROM seambus_outbox`)
}

func wantRefusal(t *testing.T, db *sql.DB, problem string) {
	t.Helper()
	if _, err := outbox.New(db, newFake()); !errors.Is(err, dbschema.ErrSchema) || !strings.Contains(err.Error(), problem) {
		t.Errorf("got %v, want %q and the remedy", err, problem)
	}
}

func TestABrokenCommitOrderTriggerIsRefusedAndRepaired(t *testing.T) {
	t.Parallel()
	d := dialecttest.Postgres(t)
	db := d.Migrated(t, dialect.SetOutbox)
	recorder := d.Limited(t, "INSERT ON seambus_outbox", "SELECT ON seambus_migrations").Open(t)
	for change, problem := range map[string]string{
		`DROP TRIGGER seambus_outbox_renumber ON seambus_outbox`:                    "is missing",
		`DROP FUNCTION seambus_outbox_renumber CASCADE`:                             "is missing",
		`ALTER TABLE seambus_outbox DISABLE TRIGGER USER`:                           "is disabled",
		`ALTER TABLE seambus_outbox ENABLE REPLICA TRIGGER seambus_outbox_renumber`: "is disabled",
	} {
		run(t, db, change)
		wantRefusal(t, recorder, problem)
		if _, err := outbox.New(recorder, newFake(), outbox.WithMigrate()); !strings.Contains(fmt.Sprint(err), "as the owner of the table") {
			t.Errorf("a repair without privileges returns %v", err)
		}
		_, err := outbox.NewOperator(db) // operators can still investigate
		check(t, err)
		wantCommitOrder(t, db, newBox(t, db, newFake(), outbox.WithMigrate()))
	}
	run(t, db, `ALTER TABLE seambus_outbox ENABLE ALWAYS TRIGGER seambus_outbox_renumber`)
	record(t, newBox(t, recorder, newFake()), note{Key: "a"})
}

func TestTablesWorkAfterTheirOwnerHasChanged(t *testing.T) {
	t.Parallel()
	of, err := dialect.Named(string(dialect.Postgres))
	check(t, err)
	steps, err := dbschema.Of(of).Migrations(dialect.SetOutbox, dialect.DefaultPrefix)
	check(t, err)
	for name, c := range map[string]struct {
		version   int
		change    string
		problem   string
		superuser bool // migrates
	}{
		"repaired by the new owner":     {len(steps), `SELECT 1`, "runs as the role", false},
		"repaired by a superuser":       {len(steps), `SELECT 1`, "runs as the role", true},
		"upgraded by the new owner":     {9, `SELECT 1`, "version 9", false},
		"the former owner is a member":  {len(steps), `GRANT {new} TO {old}`, "", false},
		"the former owner has grants":   {len(steps), `GRANT ALL ON seambus_outbox, seambus_outbox_seq_seq TO {old}`, "", false},
		"the former owner sees no rows": {len(steps), `GRANT ALL ON seambus_outbox, seambus_outbox_seq_seq TO {old}; ALTER TABLE seambus_outbox ENABLE ROW LEVEL SECURITY`, "runs as the role", false},
	} {
		t.Run(name, func(t *testing.T) {
			d := dialecttest.Postgres(t)
			former, admin := d.Apart(t).Open(t), d.Open(t)
			var old string
			check(t, former.QueryRow(`SELECT current_user`).Scan(&old))
			named := strings.NewReplacer("{old}", old, "{new}", "new_"+old, "{schema}", d.Schema()).Replace
			execute(t, admin, named(`CREATE ROLE {new}; GRANT ALL ON SCHEMA {schema} TO {new}`))
			t.Cleanup(func() { execute(t, admin, named(`DROP OWNED BY {new} CASCADE; DROP ROLE {new}`)) })
			check(t, dbschema.Of(of).Apply(t.Context(), former, steps[:c.version], dialect.SetOutbox, dialect.DefaultPrefix))
			for _, table := range dialecttest.Tables(t, admin) {
				run(t, admin, named(`ALTER TABLE `+table+` OWNER TO {new}`))
			}
			run(t, admin, named(c.change))
			d.DSN += named("&role={new}")
			owner := d.Open(t)
			if c.problem != "" {
				wantRefusal(t, owner, c.problem)
				newBox(t, map[bool]*sql.DB{true: admin, false: owner}[c.superuser], newFake(), outbox.WithMigrate())
			}
			wantCommitOrder(t, owner, newBox(t, owner, newFake()))
		})
	}
}

func TestTheCommitOrderTriggerIsRepairedBehindPgBouncer(t *testing.T) {
	t.Parallel()
	direct, pooled := dialecttest.PgBouncer(t)
	run(t, direct.Migrated(t, dialect.SetOutbox), `ALTER TABLE seambus_outbox DISABLE TRIGGER USER`)
	db := pooled.Open(t)
	wantRefusal(t, db, "is disabled")
	wantCommitOrder(t, db, newBox(t, db, newFake(), outbox.WithMigrate()))
}
