package dbschema_test

import (
	"slices"
	"testing"

	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

func serverOf(t *testing.T, d dialecttest.Database) dbschema.Server {
	t.Helper()
	db := d.Open(t)
	of, err := dialect.For(db)
	if err != nil {
		t.Fatal(err)
	}
	s, err := dbschema.Of(of).Server(t.Context(), db)
	if err != nil || len(s.Limits) == 0 {
		t.Fatalf("%+v, %v", s, err)
	}
	return s
}

func TestSchemasOfOneServerShareItsLimit(t *testing.T) {
	t.Parallel()
	for name, database := range map[string]func(testing.TB) dialecttest.Database{"postgres": dialecttest.Postgres, "mysql": dialecttest.MySQL} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if a, b := serverOf(t, database(t)), serverOf(t, database(t)); a.Schema == b.Schema || a.Limits[0] != b.Limits[0] {
				t.Errorf("%+v and %+v", a, b)
			}
		})
	}
}

func TestServerIsTheSameBehindAPooler(t *testing.T) {
	t.Parallel()
	direct, pooled := dialecttest.PgBouncer(t)
	a, b := serverOf(t, direct), serverOf(t, pooled)
	if a.Schema != b.Schema || !slices.Equal(a.Limits, b.Limits) || a.Pooled || !b.Pooled {
		t.Errorf("directly %+v, behind the pooler %+v", a, b)
	}
}
