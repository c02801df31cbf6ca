package dialect

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
)

// Isolation returns the level of transactions that do not ask for one.
func (d Dialect) Isolation(ctx context.Context, db *sql.DB) (sql.IsolationLevel, error) {
	var name string
	var err error
	switch d.name {
	case SQLite:
		return sql.LevelSerializable, nil
	case Postgres:
		err = db.QueryRowContext(ctx, "SELECT current_setting('default_transaction_isolation')").Scan(&name)
	case MySQL:
		if err = db.QueryRowContext(ctx, "SELECT @@transaction_isolation").Scan(&name); err != nil {
			err = db.QueryRowContext(ctx, "SELECT @@tx_isolation").Scan(&name) // the name in MariaDB
		}
	}
	if err != nil {
		return 0, fmt.Errorf("read the isolation level: %w", err)
	}
	for level := sql.LevelReadUncommitted; level <= sql.LevelSerializable; level++ {
		if strings.EqualFold(level.String(), strings.ReplaceAll(name, "-", " ")) {
			return level, nil
		}
	}
	return 0, fmt.Errorf("the isolation level %q is unknown", name)
}

// SlowDeadlock reports whether err is a deadlock on PostgreSQL. The server finds it only after
// deadlock_timeout, one second by default. It reports other conflicts at once, and MySQL all.
func SlowDeadlock(err error) bool {
	var state interface{ SQLState() string }
	return errors.As(err, &state) && state.SQLState() == "40P01"
}
