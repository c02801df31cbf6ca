package dbschema

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"

	"github.com/seambus/seambus/internal/db/dialect"
)

// The kinds of objects, as GRANT names them.
const (
	onTable    = ""
	onSequence = "SEQUENCE "
	onFunction = "FUNCTION "
)

// deniedError says which rights the user lacks on one object.
type deniedError struct {
	err        error
	rights     []string
	kind, name string
}

func (e *deniedError) Error() string { return e.err.Error() }
func (e *deniedError) Unwrap() error { return e.err }

// featureError says what happens because of a missing right.
type featureError struct {
	otherwise string
	err       error
}

func (e *featureError) Error() string { return e.otherwise + ": " + e.err.Error() }
func (e *featureError) Unwrap() error { return e.err }

// Grants returns a GRANT statement for each single error of [Schema.Rights] or [Schema.FeatureRights]
// that such a statement fixes, and the other errors. The statements name the user of db and the
// schema, so they work in any session of the owner. A comment says what a feature's right is for.
func (d Schema) Grants(ctx context.Context, db *sql.DB, errs []error) (statements []string, others []error) {
	for _, err := range errs {
		denied, ok := errors.AsType[*deniedError](err)
		if !ok {
			others = append(others, err)
			continue
		}
		object, user, nameErr := d.grantNames(ctx, db, denied)
		if nameErr != nil { // for example, the function is missing
			others = append(others, err)
			continue
		}
		statement := fmt.Sprintf("GRANT %s ON %s%s TO %s;", strings.Join(denied.rights, ", "), denied.kind, object, user)
		if feature, ok := errors.AsType[*featureError](err); ok {
			statement += " -- otherwise " + feature.otherwise
		}
		statements = append(statements, statement)
	}
	return statements, others
}

// grantNames returns the full and quoted names of an object and of the user.
func (d Schema) grantNames(ctx context.Context, db *sql.DB, e *deniedError) (object, user string, err error) {
	if d.Name() == dialect.Postgres {
		id := `CAST('pg_class' AS regclass), to_regclass(CAST($1 AS text))`
		if e.kind == onFunction {
			id = `CAST('pg_proc' AS regclass), to_regproc(CAST($1 AS text))`
		}
		err = db.QueryRowContext(ctx, `SELECT identity, quote_ident(current_user) FROM pg_identify_object(`+id+`, 0)`, e.name).Scan(&object, &user)
		return object, user, err
	}
	var database, account string
	if err := db.QueryRowContext(ctx, `SELECT DATABASE(), CURRENT_USER()`).Scan(&database, &account); err != nil {
		return "", "", err
	}
	at := strings.LastIndex(account, "@") // the name of a user may have an @ too
	if at < 0 {
		return "", "", fmt.Errorf("account %q has no host", account)
	}
	return backquoted(database) + "." + e.name, backquoted(account[:at]) + "@" + backquoted(account[at+1:]), nil
}

func backquoted(name string) string { return "`" + strings.ReplaceAll(name, "`", "``") + "`" }

// UsageGrant returns a GRANT statement if the tables are in a schema of search_path that the user may
// not use. PostgreSQL skips such a schema, so the tables seem to be missing. Otherwise, or if it cannot
// tell, UsageGrant returns the empty string.
func (d Schema) UsageGrant(ctx context.Context, db *sql.DB, set, prefix string) (statement string) {
	if d.Name() != dialect.Postgres {
		return ""
	}
	_ = db.QueryRowContext(ctx, `SELECT 'GRANT USAGE ON SCHEMA ' || quote_ident(nspname) || ' TO ' || quote_ident(current_user) || ';'
FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
WHERE relname = CAST($1 AS text) AND NOT has_schema_privilege(n.oid, 'USAGE')
  AND nspname IN (SELECT btrim(s, ' "') FROM unnest(string_to_array(current_setting('search_path'), ',')) AS s)`, prefix+set).Scan(&statement)
	return statement
}
