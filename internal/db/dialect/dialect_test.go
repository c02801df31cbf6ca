package dialect_test

import (
	"testing"

	"github.com/seambus/seambus/internal/db/dialect"
)

func TestForRefusesUnknownDriver(t *testing.T) {
	t.Parallel()
	if _, err := dialect.For(nil); err == nil {
		t.Error("nil database: no error")
	}
}

func check(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}
