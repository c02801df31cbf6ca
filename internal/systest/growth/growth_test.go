// Package growth_test checks that the work of operators does not grow with the tables.
package growth_test

import (
	"testing"

	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/growthtest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

func TestWorkForOneEventKeyOrPageDoesNotGrowWithTheTables(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		small := costs(t, d, testlevel.Size(2000, 2000, 100_000))
		large := costs(t, d.Another(t), testlevel.Size(10_000, 10_000, 1_000_000))
		for i, c := range growthtest.Commands() {
			t.Logf("%s: %+v, then %+v", c.Name, small[i], large[i])
			// PostgreSQL may scan a small table, which takes more rows and fewer blocks. The margin allows for deeper indexes.
			before, after := small[i].Reads+small[i].Blocks, large[i].Reads+large[i].Blocks
			if after > before+testlevel.Size[int64](1, 1, 2)*(before/4+20) {
				t.Errorf("%s costs %+v in the small tables, and %+v in the large ones", c.Name, small[i], large[i])
			}
		}
	})
}

// costs returns the cost of each command among that many events.
func costs(t *testing.T, d dialecttest.Database, events int) (all []dialecttest.Cost) {
	t.Helper()
	db := filled(t, d, events)
	s, err := growthtest.Open(db, events)
	if err != nil {
		t.Fatal(err)
	}
	db.SetMaxOpenConns(1)
	for _, c := range growthtest.Commands() {
		all = append(all, d.CostOf(t, db, func() {
			if err := c.Run(t.Context(), s); err != nil {
				t.Fatalf("%s among %d events: %v", c.Name, events, err)
			}
		}))
	}
	return all
}
