package simulation

import (
	"database/sql"
	"errors"
	"fmt"
	"strings"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// backup has the rows of some tables at one moment.
type backup map[string][][]any

// backUp reads the selected tables in one transaction.
func (w *world) backUp(selects func(table string) bool) backup {
	tables := dialecttest.Tables(w.tb, w.plain)
	tx, err := w.plain.BeginTx(w.ctx, &sql.TxOptions{Isolation: sql.LevelRepeatableRead, ReadOnly: true})
	w.must(err)
	b := backup{}
	for _, table := range tables {
		if selects(table) && !strings.HasPrefix(table, "sqlite_") {
			b[table], err = w.rowsOf(tx, table)
			w.must(err)
		}
	}
	w.must(tx.Commit())
	return b
}

func (w *world) rowsOf(tx *sql.Tx, table string) (all [][]any, err error) {
	rows, err := tx.QueryContext(w.ctx, `SELECT * FROM `+table) //nolint:unqueryvet,gosec // a backup has every column of the database's own tables
	if err != nil {
		return nil, err
	}
	defer func() { _ = rows.Close() }()
	columns, err := rows.Columns()
	for err == nil && rows.Next() {
		values, into := make([]any, len(columns)), make([]any, len(columns))
		for i := range values {
			into[i] = &values[i]
		}
		err = rows.Scan(into...)
		for i, v := range values {
			if data, ok := v.([]byte); ok && data == nil { // SQLite's driver reads an empty value so, and would write NULL
				values[i] = []byte{}
			}
		}
		all = append(all, values)
	}
	return all, errors.Join(err, rows.Err())
}

// restore replaces the rows of the tables.
func (b backup) restore(w *world) {
	tx, err := w.plain.BeginTx(w.ctx, nil)
	w.must(err)
	for table, rows := range b {
		_, err := tx.ExecContext(w.ctx, `DELETE FROM `+table) //nolint:gosec // the database has named the table
		w.must(err)
		for _, row := range rows {
			_, err := tx.ExecContext(w.ctx, `INSERT INTO `+table+` VALUES (`+w.placeholders(len(row))+`)`, row...) //nolint:gosec // as above
			w.must(err)
		}
	}
	w.must(tx.Commit())
}

func (w *world) placeholders(n int) string {
	all := make([]string, n)
	for i := range all {
		all[i] = "?"
		if w.dialect == dialect.Postgres {
			all[i] = fmt.Sprint("$", i+1)
		}
	}
	return strings.Join(all, ", ")
}
