package bustest_test

import (
	"testing"

	"github.com/seambus/seambus/bus/bustest"
)

// examples/service tests a handler on the pool.
func TestPoolWithoutPostgreSQLSaysWhatToPass(t *testing.T) {
	t.Parallel()
	tb := &fakeTB{TB: t}
	wantSaid(t, tb.run(func() { bustest.New(tb).Pool() }), `Pool needs PostgreSQL: pass bustest.WithDatabase("pgx", url)`)
}
