package watchstore_test

import (
	"testing"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/store/watchstore"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

func TestReadKeepsAPlanThatSuitsAGrowingTable(t *testing.T) {
	t.Parallel()
	d := dialecttest.PostgresAlone(t, "plans")
	db := d.Migrated(t, dialect.SetWatch)
	s, position := filled(t, db, make([]watchstore.Copy, 60)...) // autovacuum analyzes a table after 50 rows
	db.SetMaxOpenConns(1)
	d.Exec(t, db, `ALTER TABLE seambus_watch SET (autovacuum_enabled = off)`)
	d.Analyze(t, db)
	read := func() error {
		_, err := s.Read(t.Context(), prices, position)
		return err
	}
	dialecttest.WantKeptPlans(t, db, func() { must(t, read()) })
	d.Exec(t, db, `INSERT INTO seambus_watch SELECT $1, $2, n, '', '', now() FROM generate_series(61, 20000) n`, prices.Group, prices.Name)
	d.WantFewReads(t, db, "a page", 100, read)
	d.Analyze(t, db)
	position.Number = 20000
	dialecttest.WantKeptPlans(t, db, func() { must(t, read()) })
}
