package dialecttest

import (
	"bytes"
	"database/sql"
	"encoding/base64"
	"encoding/hex"
	"slices"
	"testing"

	"github.com/seambus/seambus/internal/db/dialect"
)

var tablesText = map[dialect.Name]string{
	dialect.SQLite:   `SELECT name FROM sqlite_master WHERE type = 'table'`,
	dialect.Postgres: `SELECT table_name FROM information_schema.tables WHERE table_schema = current_schema()`,
	dialect.MySQL:    `SELECT table_name FROM information_schema.tables WHERE table_schema = DATABASE()`,
}

// Search returns each "table.column" of db in which [Contains] finds the marker, in order. It takes
// the tables from the catalog, so it also searches tables that are added later.
func Search(tb testing.TB, db *sql.DB, marker string) (found []string) {
	tb.Helper()
	for _, table := range Tables(tb, db) {
		eachValue(tb, db, `SELECT * FROM `+table, func(column string, value []byte) { //nolint:unqueryvet // every column is searched
			if Contains(value, marker) {
				found = append(found, table+"."+column)
			}
		})
	}
	slices.Sort(found)
	return slices.Compact(found)
}

// Tables returns the names of all tables of db.
func Tables(tb testing.TB, db *sql.DB) (tables []string) {
	tb.Helper()
	d, err := dialect.For(db)
	check(tb, err)
	eachValue(tb, db, tablesText[d.Name()], func(_ string, name []byte) { tables = append(tables, string(name)) })
	if tables == nil {
		tb.Fatal("the database has no tables")
	}
	return tables
}

func eachValue(tb testing.TB, db *sql.DB, query string, fn func(column string, value []byte)) {
	tb.Helper()
	rows, err := db.QueryContext(tb.Context(), query)
	check(tb, err)
	defer func() { _ = rows.Close() }()
	columns, err := rows.Columns()
	check(tb, err)
	values, into := make([][]byte, len(columns)), make([]any, len(columns))
	for i := range values {
		into[i] = &values[i]
	}
	for rows.Next() {
		check(tb, rows.Scan(into...))
		for i, value := range values {
			fn(columns[i], value)
		}
	}
	check(tb, rows.Err())
}

// Contains reports whether data has the marker as text, in hex or in base64. The marker should be
// twelve or more ASCII letters, which no format escapes.
func Contains(data []byte, marker string) bool {
	forms := []string{marker, hex.EncodeToString([]byte(marker))}
	for start := range 3 { // base64 encodes groups of three bytes
		rest := marker[start:]
		forms = append(forms, base64.StdEncoding.EncodeToString([]byte(rest[:len(rest)/3*3])))
	}
	return slices.ContainsFunc(forms, func(form string) bool { return bytes.Contains(data, []byte(form)) })
}
