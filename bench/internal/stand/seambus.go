package stand

import (
	"context"
	"database/sql"
	"errors"
	"time"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
)

// Outbox returns a new outbox in d with its own connection pool. It creates the tables if
// necessary.
func Outbox(d *Database, t transport.Transport) (*outbox.Outbox, *sql.DB, error) {
	db, err := d.Open()
	if err != nil {
		return nil, nil, err
	}
	box, err := outbox.New(db, t, outbox.WithMigrate())
	return box, db, err
}

// Inbox returns a new inbox. It creates the tables if necessary.
func Inbox(db *sql.DB) (*inbox.Inbox, error) { return inbox.New(db, inbox.WithMigrate()) }

// Running is a function that runs in the background.
type Running struct {
	cancel context.CancelFunc
	done   chan error
}

// Start runs a function in the background.
func Start(ctx context.Context, run func(context.Context) error) *Running {
	ctx, cancel := context.WithCancel(ctx)
	r := &Running{cancel: cancel, done: make(chan error, 1)}
	go func() { r.done <- run(ctx) }()
	return r
}

// errStuck means that a function did not return after it was cancelled.
var errStuck = errors.New("does not stop")

// Stop cancels the function's context and returns the function's error.
func (r *Running) Stop() error {
	r.cancel()
	select {
	case err := <-r.done:
		if errors.Is(err, context.Canceled) {
			return nil
		}
		return err
	case <-time.After(time.Minute):
		return errStuck
	}
}
