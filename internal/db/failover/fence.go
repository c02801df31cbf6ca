// Package failover keeps a process from continuing on a new database server with what it remembers
// of the former one.
//
// A replica that takes over may lack the latest commits. A process that has handled or published
// event 1 of a key would continue with event 2, although the new server does not know event 1. The
// new server also gives row numbers, positions and tokens again. A broken connection does not show
// this reliably, because pools and poolers replace connections without an error. So each write
// compares [dialect.ServerID] in its own transaction.
package failover

import (
	"context"
	"database/sql"
	"errors"
	"sync"
	"sync/atomic"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
)

// ErrOtherServer is the error of a write that a [Fence] has refused.
var ErrOtherServer = errors.New("the database server may have restarted, or another one has taken over, so the event is read again")

// MayHaveStopped reports whether err may come from a crash or a failover.
func MayHaveStopped(err error) bool {
	trouble := dialect.TroubleOf(err)
	return trouble == dialect.Unreachable || trouble == dialect.NotYet || trouble == dialect.ReadOnly
}

// Fence belongs to events that were read from one server. Their reader creates it, and passes it in
// the context of each message. A writer that finds another server breaks it, and the reader then
// starts again from what the database has stored. A nil Fence allows every write.
type Fence struct {
	db      *sql.DB
	server  int64
	onBreak func()
	broken  atomic.Bool
	others  sync.Map // the server of each other *sql.DB at its first use
}

// NewFence returns a fence for events from this server of db, or nil if server is zero, as on
// SQLite. The first Break calls onBreak.
func NewFence(db *sql.DB, server int64, onBreak func()) *Fence {
	if server == 0 {
		return nil
	}
	return &Fence{db: db, server: server, onBreak: onBreak}
}

// Server returns the server from which the events were read.
func (f *Fence) Server() int64 {
	if f == nil {
		return 0
	}
	return f.server
}

// ServerFor returns the server that must answer a write to db. Zero allows every server. The caller
// must not have a connection of db, because the first call for another pool than the reader's takes
// one.
func (f *Fence) ServerFor(ctx context.Context, db *sql.DB) (int64, error) {
	switch {
	case f.Broken():
		return 0, ErrOtherServer
	case f == nil || db == f.db:
		return f.Server(), nil
	}
	if known, ok := f.others.Load(db); ok {
		return known.(int64), nil
	}
	server, err := serverOf(ctx, db)
	if err != nil {
		return 0, err
	}
	if server != f.server { // db is another database, or the same one after a failover
		own, err := serverOf(ctx, f.db)
		if err != nil {
			return 0, err
		}
		if own != f.server {
			f.Break()
			return 0, ErrOtherServer
		}
	}
	known, _ := f.others.LoadOrStore(db, server)
	return known.(int64), nil
}

// serverOf asks in a transaction, because a proxy may send other queries to a replica.
func serverOf(ctx context.Context, db *sql.DB) (server int64, err error) {
	d, err := dialect.For(db)
	if err != nil || !d.Shared() {
		return 0, err
	}
	err = dbpool.NewPool(db, d, dbpool.Patience).Short(ctx, func(ctx context.Context, tx dialect.Querier) error {
		return tx.QueryRowContext(ctx, d.Statement(`SELECT `+dialect.ServerID).Text).Scan(&server)
	})
	return server, err
}

// Break refuses all further writes, and tells the reader.
func (f *Fence) Break() {
	if f != nil && !f.broken.Swap(true) {
		f.onBreak()
	}
}

// Broken reports whether Break was called.
func (f *Fence) Broken() bool { return f != nil && f.broken.Load() }

// Key is the context key of a *[Fence].
type Key int

// There are two keys, because a handler may publish with the context of its delivery.
const (
	Delivered Key = iota // of a message on its way to an inbox
	Relayed              // of a message on its way from an outbox to the transport
)

// From returns the fence in ctx, or nil.
func (k Key) From(ctx context.Context) *Fence {
	f, _ := ctx.Value(k).(*Fence)
	return f
}
