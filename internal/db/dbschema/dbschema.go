// Package dbschema has the tables of outbox, inbox and log, as embedded migrations with versions. It
// applies the migrations, and checks tables and rights before a program uses them.
//
// In reading order: migrate.go lists the steps, migrator.go applies them, script.go gives the same
// statements to other tools, adopt.go takes over tables whose steps are not listed, check.go is the
// check at a start, trigger.go checks and repairs the commit-order trigger, and needs.go
// and rights.go are about rights.
package dbschema

import (
	"errors"

	"github.com/seambus/seambus/internal/db/dialect"
)

// Sentinels that callers branch on with errors.Is.
var (
	// ErrSchema is returned if the tables are missing or older than this release needs.
	ErrSchema = errors.New("run `seambus migrate up`")
	// ErrNewer is returned if a later release has changed the tables so that this one cannot work
	// with them.
	ErrNewer = errors.New("a later release has changed the tables: update this program")
)

// Schema is the tables on one kind of database.
type Schema struct {
	dialect.Dialect

	// OnLockWait is called each time that a migration has failed to lock a table, before it tries again.
	// It may be nil.
	OnLockWait func()
}

// Of returns the schema of a dialect.
func Of(d dialect.Dialect) Schema { return Schema{Dialect: d} }
