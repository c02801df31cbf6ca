package dialect_test

import (
	"database/sql"
	"testing"

	"github.com/seambus/seambus/internal/dialect"
)

func TestConnectionsAreCountedForEachPool(t *testing.T) {
	t.Parallel()
	a, b := new(sql.DB), new(sql.DB)
	want := func(ofA, ofB int) {
		t.Helper()
		if gotA, gotB := dialect.KeptConns(a), dialect.KeptConns(b); gotA != ofA || gotB != ofB {
			t.Errorf("%d and %d connections are occupied, want %d and %d", gotA, gotB, ofA, ofB)
		}
	}
	first, second := dialect.KeepConn(a), dialect.KeepConn(a)
	other := dialect.KeepConn(b)
	want(2, 1)
	first()
	first()
	want(1, 1)
	second()
	other()
	want(0, 0)
}
