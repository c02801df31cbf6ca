// Package pool lets package pgxdb open databases for package config, which must not link pgx.
package pool

import (
	"context"
	"database/sql"
)

// Opener is implemented by an option of package config that opens the databases on PostgreSQL.
type Opener interface {
	// OpenPool does not connect. source has the settings of the pool. current returns the data source
	// name of a new connection, with the current credentials. The caller calls release after it has
	// closed db.
	OpenPool(source string, current func(context.Context) (string, error)) (db *sql.DB, release func(), err error)
}
