package dbpool_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"testing"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
)

// usedConns is a connector whose statements report the number of busy connections as their changed rows.
type usedConns struct {
	driver.Conn
	driver.Result

	db *sql.DB
}

func (u *usedConns) Connect(context.Context) (driver.Conn, error) { return u, nil }
func (*usedConns) Driver() driver.Driver                          { return nil }
func (*usedConns) Close() error                                   { return nil }
func (u *usedConns) RowsAffected() (int64, error)                 { return int64(u.db.Stats().InUse), nil }

func (u *usedConns) ExecContext(context.Context, string, []driver.NamedValue) (driver.Result, error) {
	return u, nil
}

// Otherwise RowsAffected may wait for the connection's next user, and virtual time would stand still.
func TestExecOnSQLiteKeepsItsConnectionUntilItHasTheResult(t *testing.T) {
	t.Parallel()
	used := new(usedConns)
	used.db = sql.OpenDB(used)
	defer func() { _ = used.db.Close() }()
	sqlite, _ := dialect.Named("sqlite")
	if n, err := dbpool.NewRunner(used.db, sqlite, "").Exec(t.Context(), used.db, `DELETE FROM things`); n != 1 || err != nil {
		t.Errorf("%d connections were in use, want 1; error: %v", n, err)
	}
}
