package dbschema_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

func TestScriptsLeaveTheTablesOfAMigrationAndCanRunAgain(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		o := newOldTables(t, d, allSets...)
		o.db.SetMaxOpenConns(1)
		for _, set := range allSets {
			schema := schemaOf(t, d.Name)
			scripts, err := schema.Scripts(set, dialect.DefaultPrefix, schema.Implied(stepsOf(t, d.Name, set), firstSteps[set]), true)
			check(t, err)
			for _, script := range slices.Concat(scripts, scripts) {
				execAll(t, o.db, script.Batches...)
			}
		}
		o.wantSchemaOfTheFiles(t)
	})
}

// A tool's operator may skip the file whose index build was interrupted.
func TestAScriptDoesNotListAStepWhoseIndexIsIncomplete(t *testing.T) {
	t.Parallel()
	o := newOldTables(t, dialecttest.Postgres(t), dialect.SetOutbox)
	scripts, err := schemaOf(t, dialect.Postgres).Scripts(dialect.SetOutbox, dialect.DefaultPrefix, []int{1}, false)
	check(t, err)
	batches := scripts[0].Batches
	if _, err := o.db.Exec(batches[len(batches)-1]); !strings.Contains(fmt.Sprint(err), "index seambus_outbox_event is incomplete") {
		t.Errorf("got %v, want a refusal", err)
	}
}
