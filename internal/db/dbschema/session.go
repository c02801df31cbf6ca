package dbschema

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"

	"github.com/seambus/seambus/internal/db/dialect"
)

var (
	errAutocommit = errors.New("autocommit is off, so single statements are never committed: add autocommit=1 to the data source name")
	errBinlog     = errors.New("binlog_format is STATEMENT, with which MySQL and MariaDB refuse read committed transactions: " +
		"set binlog_format to MIXED or ROW on the server")
)

// unknownVariable is the error of a server that lacks a variable. Such a server does not have its problem.
const unknownVariable = "Error 1193"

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
		switch err := db.QueryRowContext(ctx, s.wrong).Scan(&wrong); {
		case err == nil && wrong:
			errs = append(errs, s.err)
		case err != nil && !strings.Contains(err.Error(), unknownVariable):
			return errors.Join(append(errs, fmt.Errorf("read the settings of the connection: %w", err))...)
		}
	}
	return errors.Join(errs...)
}
