package dbschema

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
)

// If row-level security is on and no policy applies to the user, PostgreSQL behaves as if the
// tables had no rows. This query finds such tables. It does not evaluate the conditions of
// policies.
const withoutPolicy = `SELECT name, string_agg(action, ', ') FROM (VALUES %s) AS wanted (name, command, action)
WHERE row_security_active(name) AND NOT EXISTS (
  SELECT 1 FROM pg_policy WHERE polrelid = CAST(name AS regclass) AND polpermissive AND CAST(polcmd AS text) IN ('*', command)
    AND EXISTS (SELECT 1 FROM unnest(polroles) AS role WHERE role = 0 OR pg_has_role(role, 'USAGE')))
GROUP BY name ORDER BY name`

// policyCommands maps the letters of [need] to the commands in pg_policy, with a word for error
// texts. An insert is i in need, but a in pg_policy.
var policyCommands = map[rune]string{'r': "'r', 'read'", 'i': "'a', 'insert'", 'u': "'w', 'update'", 'd': "'d', 'delete'"}

// hidden returns an error for each table in which row-level security prevents everything that one
// of the needs requires.
func (d Schema) hidden(ctx context.Context, q dialect.Querier, prefix string, needs ...need) error {
	if d.Name() != dialect.Postgres {
		return nil
	}
	var wanted []string
	for _, n := range needs {
		for _, does := range n.does {
			wanted = append(wanted, fmt.Sprintf("('%s', %s)", dialect.Prefixed(n.table, prefix), policyCommands[does]))
		}
	}
	errs, err := dbpool.Collect(ctx, dbpool.NewRunner(nil, d.Dialect, prefix), q, func(rows *sql.Rows) (error, error) {
		h := new(hiddenError)
		return h, rows.Scan(&h.table, &h.actions)
	}, fmt.Sprintf(withoutPolicy, strings.Join(wanted, ", ")))
	if err != nil {
		return fmt.Errorf("row-level security: %w", err)
	}
	return errors.Join(errs...)
}

// hiddenError says that row-level security hides the rows of a table.
type hiddenError struct{ table, actions string }

func (e *hiddenError) Error() string {
	return fmt.Sprintf("row-level security hides the rows of %[1]s from this user (%[2]s): run ALTER TABLE %[1]s DISABLE ROW LEVEL SECURITY, "+
		"or CREATE POLICY seambus ON %[1]s TO the user USING (true)", e.table, e.actions)
}

// hiddenFrom returns an error if row-level security prevents any action that an inbox or a log
// needs. For an outbox it returns an error only if all actions are prevented, because a process
// that only records or only reads needs no other policy.
func (d Schema) hiddenFrom(ctx context.Context, db *sql.DB, set, prefix string) error {
	if set != dialect.SetOutbox {
		return d.hidden(ctx, db, prefix, needs(set, Full)...)
	}
	const all = 4
	err := d.hidden(ctx, db, prefix, need{table: "seambus_outbox", does: "riud"})
	var h *hiddenError
	if errors.As(err, &h) && strings.Count(h.actions, ",") < all-1 {
		return nil
	}
	return err
}

// HiddenFromRelay returns an error if row-level security prevents a relay from reading or marking
// rows.
func (d Schema) HiddenFromRelay(ctx context.Context, db *sql.DB, prefix string) error {
	relay := slices.Clone(needs(dialect.SetOutbox, Full))
	for i := range relay {
		relay[i].does = "ru"
	}
	return d.hidden(ctx, db, prefix, relay...)
}
