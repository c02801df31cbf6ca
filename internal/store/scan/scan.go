// Package scan reads large tables in pages while the services run. It knows no table: inboxstore
// and outboxstore use it for the statements of verify and erase.
//
// An operator may have fewer rights than a service. So opening a set of tables only checks its
// version. It prepares no statement and writes nothing.
//
// Read scan.go first, then reader.go for verify and searcher.go for erase.
//
// reader.go has the [Reader] of a comparison, and searcher.go the [Searcher] of an erasure.
package scan

import (
	"context"
	"database/sql"
	"fmt"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
)

// open returns a runner without deadlines, if the database answers and has the tables.
func open(ctx context.Context, db *sql.DB, set, prefix string) (*dbpool.Runner, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if err := dialect.Reach(ctx, db); err != nil {
		return nil, err
	}
	d, err := dialect.For(db)
	if err != nil {
		return nil, err
	}
	if err = dbschema.Of(d).Check(ctx, db, set, prefix); err != nil {
		err = fmt.Errorf("%s: %w", set, err)
	}
	return dbpool.NewRunner(db, d, prefix), err
}
