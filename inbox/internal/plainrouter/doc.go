// Package plainrouter has what an inbox needs only in a plain Watermill router.
//
// # Files in reading order
//
//	handlers.go  gives each handler of a topic a group of its own
//	returned.go  keeps the messages that a handler returns until they are published
package plainrouter

import (
	"context"
	"database/sql"

	"github.com/seambus/seambus/internal/observe/sharedlog"
	"github.com/seambus/seambus/internal/store/inboxstore"
)

// Config is what the package needs from an inbox.
type Config struct {
	Store *inboxstore.Store
	Log   *sharedlog.Logger
	// Transact runs a function in a transaction, and again after a deadlock.
	Transact func(context.Context, func(*sql.Tx) error) error
	// Column shortens a name until a column can store it.
	Column func(string) string
}
