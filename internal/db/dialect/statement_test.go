package dialect_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/seambus/seambus/internal/db/dialect"
)

func TestStatementIsTranslatedForEachDatabase(t *testing.T) {
	t.Parallel()
	const text = `INSERT INTO t (a, b, at) VALUES ($2, $1, {later $3}) ON CONFLICT (a, b) DO UPDATE SET n = t.n + excluded.n + $1`
	for name, want := range map[dialect.Name]struct {
		text string
		args []any
	}{
		dialect.Postgres: {`INSERT INTO t (a, b, at) VALUES ($2, $1, clock_timestamp() + CAST($3 AS bigint) * interval '1 microsecond') ` +
			`ON CONFLICT (a, b) DO UPDATE SET n = t.n + excluded.n + $1`, []any{"one", "two", 3}},
		dialect.MySQL: {`INSERT INTO t (a, b, at) VALUES (?, ?, UTC_TIMESTAMP(6) + INTERVAL ? MICROSECOND) ` +
			`ON DUPLICATE KEY UPDATE n = t.n + VALUES(n) + ?`, []any{"two", "one", 3, "one"}},
		dialect.SQLite: {`INSERT INTO t (a, b, at) VALUES (?, ?, ? + ?) ON CONFLICT (a, b) DO UPDATE SET n = t.n + excluded.n + ?`,
			[]any{"two", "one", int64(0), 3, "one"}},
	} {
		d, err := dialect.Named(string(name))
		check(t, err)
		s := d.Statement(text)
		args := s.Args("one", "two", 3)
		if name == dialect.SQLite {
			if now, ok := args[2].(int64); !ok || now == 0 {
				t.Errorf("the time is %v", args[2])
			}
			args[2] = int64(0)
		}
		if diff := cmp.Diff(want.text, s.Text) + cmp.Diff(want.args, args); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}
