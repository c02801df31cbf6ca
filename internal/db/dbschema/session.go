package dbschema

import (
	"context"
	"database/sql"
	"errors"

	"github.com/seambus/seambus/internal/db/dialect"
)

var (
	errAutocommit = errors.New("autocommit is off, so single statements are never committed: add autocommit=1 to the data source name")
	errBinlog     = errors.New("binlog_format is STATEMENT, with which MySQL and MariaDB refuse read committed transactions: " +
		"set binlog_format to MIXED or ROW on the server")
)

// session returns an error if the settings of a MySQL connection prevent relays or inboxes from
// working. The error says what to set.
func (d Schema) session(ctx context.Context, db *sql.DB) error {
	if d.Name() != dialect.MySQL {
		return nil
	}
	var errs []error
	for _, s := range []struct {
		wrong string
		err   error
	}{
		{`SELECT @@autocommit = 0`, errAutocommit},
		{`SELECT @@log_bin AND @@sql_log_bin AND @@binlog_format = 'STATEMENT'`, errBinlog},
	} {
		var wrong bool
		if db.QueryRowContext(ctx, s.wrong).Scan(&wrong) == nil && wrong { // ignore errors, because a server without the variable does not have the problem
			errs = append(errs, s.err)
		}
	}
	return errors.Join(errs...)
}
