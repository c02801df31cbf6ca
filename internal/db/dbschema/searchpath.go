package dbschema

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/safetext/errtext"
)

// inSearchPath returns a query that lists those tables in all schemas of search_path that meet a
// condition. PostgreSQL looks for a table in all these schemas, and uses the first one that it finds.
func inSearchPath(steps []Migration, prefix, condition string) string {
	return fmt.Sprintf(`SELECT coalesce(string_agg(format('%%I.%%I', nspname, relname), ', ' ORDER BY nspname, relname), '')
  FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
  WHERE nspname = ANY (current_schemas(false)) AND relname IN ('%s')
  AND %s`, strings.Join(append(namesIn(steps, createTable), prefix+"migrations"), "', '"), condition)
}

// Shadowed returns an error if tables of a set are hidden behind tables of the same names in an earlier
// schema of search_path. It ignores tables to which the user has no right: they are another service's.
func (d Schema) Shadowed(ctx context.Context, db *sql.DB, set, prefix string) error {
	if d.Name() != dialect.Postgres {
		return nil
	}
	steps, err := d.Migrations(set, prefix)
	if err != nil {
		return err
	}
	var hidden string
	err = db.QueryRowContext(ctx, inSearchPath(steps, prefix, `NOT pg_table_is_visible(c.oid) AND has_table_privilege(c.oid, 'SELECT, INSERT')`)).Scan(&hidden)
	if err != nil || hidden == "" {
		return err
	}
	return fmt.Errorf("tables in an earlier schema of search_path hide %s, so the program does not see their rows: "+
		"move the rows that you need into one set of tables, and drop the other; "+
		"if they belong to another service, remove their schema from search_path or revoke this user's permissions on them", hidden)
}

// refuseShadowing returns the part of a block that fails if the set has tables outside the schema in
// which the block would create them.
func (m migrator) refuseShadowing() string {
	return fmt.Sprintf(`DECLARE hidden text := (%s);
BEGIN
  IF hidden <> '' THEN
    RAISE 'new tables would hide %%: to use these, put their schema first in search_path; to get new tables, remove it from search_path', hidden;
  END IF;
END;
`, inSearchPath(m.steps, m.prefix, `pg_table_is_visible(c.oid) AND n.oid <> (SELECT relnamespace FROM pg_class WHERE oid = to_regclass('`+m.prefix+`migrations'))`))
}

// schemasWith finds the schemas with the table $1, the latest first. It ignores tables to which the
// user has no right: they are another service's. If the connection finds the table of migrations $2,
// its search_path is right, and only a table in search_path counts.
const schemasWith = `SELECT quote_ident(nspname), nspname = ANY (current_schemas(false)), has_schema_privilege(n.oid, 'USAGE'), current_setting('search_path')
FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
WHERE relname = CAST($1 AS text) AND relkind IN ('r', 'p') AND has_table_privilege(c.oid, 'SELECT, INSERT')
  AND (to_regclass(CAST($2 AS text)) IS NULL OR nspname = ANY (current_schemas(false)))
ORDER BY c.oid DESC`

// Misplaced is for a set that has no listed steps. It returns an error if the tables exist
// all the same: they are in another schema of PostgreSQL, or their steps are not listed or hidden by a policy.
// It returns nil if it cannot tell.
func (d Schema) Misplaced(ctx context.Context, db *sql.DB, set, prefix string) error {
	if d.Name() != dialect.Postgres {
		return nil
	}
	type place struct {
		schema, path   string
		inPath, usable bool
	}
	// The main table of a set has the set's name. After an error there are no places, and the caller
	// reports that the tables are missing.
	places, _ := dbpool.Collect(ctx, dbpool.NewRunner(nil, d.Dialect, prefix), db, func(rows *sql.Rows) (p place, err error) {
		err = rows.Scan(&p.schema, &p.inPath, &p.usable, &p.path)
		return p, err
	}, schemasWith, prefix+set, prefix+"migrations")
	if len(places) == 0 {
		return nil
	}
	if i := slices.IndexFunc(places, func(p place) bool { return p.inPath }); i >= 0 {
		var filtered bool
		if db.QueryRowContext(ctx, `SELECT row_security_active(CAST($1 AS text))`, prefix+"migrations").Scan(&filtered) == nil && filtered {
			return &hiddenError{prefix + "migrations", "read"}
		}
		return errtext.Reworded(fmt.Sprintf("schema %s: the tables exist, but the table of migrations does not list their steps (was it emptied?): %v",
			places[i].schema, ErrSchema), ErrSchema)
	}
	const most = 10 // there may be a schema for each tenant
	var names []string
	for _, p := range places[:min(len(places), most)] {
		names = append(names, p.schema)
	}
	where, remedy := "another schema, "+names[0], "add "+names[0]+" to search_path, in the URL or on the role"
	switch {
	case len(places) > 1:
		where, remedy = fmt.Sprintf("%d other schemas, such as %s", len(places), strings.Join(names, ", ")), "add the right one to search_path, in the URL or on the role"
	case !places[0].usable:
		remedy = "grant this user USAGE on " + names[0] + ", and have it in search_path"
	}
	return errtext.Reworded(fmt.Sprintf("the tables are in %s, and search_path is %s: %s (if they are another service's, see docs/reference/databases.md#schemas)",
		where, places[0].path, remedy), ErrSchema)
}
