// Package pool lets package pgxdb open databases for package config, which must not link pgx.
package pool

import (
	"context"
	"database/sql"
	"time"
)

// Opener is implemented by an option of package config that opens the databases on PostgreSQL.
type Opener interface {
	// OpenPool does not connect. The caller calls release after it has closed db.
	OpenPool(s Settings) (db *sql.DB, release func(), err error)
}

// Settings are those of one database in the file.
type Settings struct {
	// Source is the data source name with the credentials that the file had at the start.
	Source string
	// Reload returns the data source name for a new connection, with the current credentials.
	Reload      func(ctx context.Context) (string, error)
	MaxOpen     int
	MaxLifetime time.Duration // zero means no limit
}
