package dbpool_test

import (
	"database/sql"
	"testing"

	"github.com/seambus/seambus/internal/db/dbpool"
)

func TestConnectionsAreCountedForEachPool(t *testing.T) {
	t.Parallel()
	a, b := dbpool.Of(new(sql.DB)).Connections(), dbpool.Of(new(sql.DB)).Connections()
	want := func(ofA, ofB int) {
		t.Helper()
		if gotA, gotB := a.Kept(), b.Kept(); gotA != ofA || gotB != ofB {
			t.Errorf("%d and %d connections are occupied, want %d and %d", gotA, gotB, ofA, ofB)
		}
	}
	first, second := a.Keep(), a.Keep()
	other := b.Keep()
	want(2, 1)
	first()
	first()
	want(1, 1)
	second()
	other()
	want(0, 0)
}
