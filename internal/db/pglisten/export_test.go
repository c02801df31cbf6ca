package pglisten

import (
	"database/sql"

	"github.com/seambus/seambus/internal/db/dbpool"
)

// Room returns an error if the first listener of db would wait for a larger pool.
func Room(db *sql.DB) error { return (&member{conns: dbpool.ConnectionsOf(db)}).checkRoom(nil) }
