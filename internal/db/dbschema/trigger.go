package dbschema

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
)

// On PostgreSQL a deferred trigger numbers the events of a key in commit order. Copying tools leave it out,
// imports disable it, and ALTER TABLE … OWNER TO can take the privileges from the owner of its function.

// commitOrderSteps install the trigger and refine its condition. Apart from their [additions], they can
// be repeated.
var commitOrderSteps = []string{"0010_commit_order", "0014_at_commit"}

// commitOrderState reads only catalogs, so it needs no privileges. Row-level security counts only if it
// applies because the function's owner does not own the table.
const commitOrderState = `SELECT t.tginitdeferred, t.tgenabled IN ('O', 'A'), r.rolname,
  has_schema_privilege(r.oid, c.relnamespace, 'USAGE')
  AND has_table_privilege(r.oid, c.oid, 'SELECT') AND has_column_privilege(r.oid, c.oid, 'seq', 'UPDATE')
  AND has_sequence_privilege(r.oid, pg_get_serial_sequence('seambus_outbox', 'seq'), 'SELECT, USAGE')
  AND (NOT c.relrowsecurity OR r.rolbypassrls OR pg_has_role(r.oid, c.relowner, 'USAGE') OR EXISTS (
    SELECT FROM pg_policy, unnest(polroles) AS role WHERE polrelid = c.oid AND polpermissive AND polcmd IN ('*', 'w')
      AND (role = 0 OR pg_has_role(r.oid, role, 'USAGE'))))
FROM pg_trigger t JOIN pg_class c ON c.oid = t.tgrelid JOIN pg_proc p ON p.oid = t.tgfoid JOIN pg_roles r ON r.oid = p.proowner
WHERE c.oid = to_regclass('seambus_outbox') AND t.tgname = 'seambus_outbox_renumber'`

// CheckCommitOrder returns an error that wraps [ErrSchema] if the outbox's commit-order trigger does not work.
func (d Schema) CheckCommitOrder(ctx context.Context, db *sql.DB, prefix string) error {
	if d.Name() != dialect.Postgres {
		return nil
	}
	var deferred, enabled, privileged bool
	var owner, problem string
	const unordered = ", so events with the same key could be published out of commit order"
	switch err := dbpool.NewRunner(db, d.Dialect, prefix).Row(ctx, db, commitOrderState).Scan(&deferred, &enabled, &owner, &privileged); {
	case errors.Is(err, sql.ErrNoRows):
		problem = "is missing" + unordered
	case err != nil:
		return fmt.Errorf("inspect the trigger of %soutbox: %w", prefix, err)
	case !enabled:
		problem = "is disabled" + unordered
	case !deferred:
		problem = "is not deferred" + unordered
	case !privileged:
		problem = fmt.Sprintf("runs as the role %q, which may not read and update the table and use its schema and sequence "+
			"(has the table's owner changed?), so commits with events would fail", owner)
	default:
		return nil
	}
	return fmt.Errorf("the trigger %[1]soutbox_renumber on %[1]soutbox %[2]s: as the owner of the table, %[3]w", prefix, problem, ErrSchema)
}

// repairCommitOrder repeats the steps that install the trigger, if the trigger does not work.
func (m migrator) repairCommitOrder(ctx context.Context) error {
	var repair []string
	for _, step := range m.steps {
		if slices.Contains(commitOrderSteps, step.Name) {
			_, rest := additions(step)
			repair = append(repair, rest...)
		}
	}
	if len(repair) == 0 || m.set != dialect.SetOutbox {
		return nil
	}
	problem := m.CheckCommitOrder(ctx, m.db, m.prefix)
	if !errors.Is(problem, ErrSchema) {
		return problem
	}
	// The action names no step, because it would do nothing for one that is listed.
	if err := m.perform(ctx, action{body: execute(repair...)}); err != nil {
		return fmt.Errorf("%w; the repair has failed: %w", problem, err)
	}
	return m.CheckCommitOrder(ctx, m.db, m.prefix)
}
