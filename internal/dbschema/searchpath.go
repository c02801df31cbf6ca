package dbschema

import (
	"context"
	"database/sql"
	"fmt"
	"strings"

	"github.com/seambus/seambus/internal/dialect"
)

// PostgreSQL looks for a table in all schemas of search_path, and uses the first one that it finds.
const inSearchPath = `SELECT coalesce(string_agg(format('%I.%I', nspname, relname), ', ' ORDER BY nspname, relname), '')
FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
WHERE nspname = ANY (current_schemas(false)) AND relname = ANY (CAST(string_to_array($1, ',') AS name[])) AND `

// Shadowed returns an error if tables of a set are hidden behind tables of the same names in an earlier
// schema of search_path. It ignores tables to which the user has no right: they are another service's.
func (d Schema) Shadowed(ctx context.Context, db *sql.DB, set, prefix string) error {
	if d.Name() != dialect.Postgres {
		return nil
	}
	hidden, err := d.findTables(ctx, db, set, prefix, `NOT pg_table_is_visible(c.oid) AND has_table_privilege(c.oid, 'SELECT, INSERT')`)
	if err != nil || hidden == "" {
		return err
	}
	return fmt.Errorf("tables in an earlier schema of search_path hide %s, so the program does not see their rows: "+
		"move the rows that you need into one set of tables, and drop the other; "+
		"if they belong to another service, remove their schema from search_path or revoke this user's rights on them", hidden)
}

// wouldShadow returns an error if the set has tables outside the schema in which m would create them.
func (m migrator) wouldShadow(ctx context.Context) error {
	found, err := m.findTables(ctx, m.db, m.set, m.prefix, `pg_table_is_visible(c.oid) AND n.oid <> coalesce(
  (SELECT relnamespace FROM pg_class WHERE oid = to_regclass('`+m.prefix+`migrations')),
  (SELECT oid FROM pg_namespace WHERE nspname = current_schema()))`)
	if err != nil || found == "" {
		return err
	}
	return fmt.Errorf("new tables would hide %s: to use these, put their schema first in search_path; "+
		"to get new tables, remove it from search_path", found)
}

// findTables lists the tables of a set in all schemas of search_path that meet a condition.
func (d Schema) findTables(ctx context.Context, db *sql.DB, set, prefix, condition string) (list string, err error) {
	tables, err := d.Tables(set, prefix)
	if err != nil {
		return "", err
	}
	err = db.QueryRowContext(ctx, inSearchPath+condition, strings.Join(append(tables, prefix+"migrations"), ",")).Scan(&list)
	return list, err
}
