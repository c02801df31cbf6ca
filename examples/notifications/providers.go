package main

import (
	"context"
	"log/slog"
	"path/filepath"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/examples/fulfillment/monolith"
	"github.com/seambus/seambus/examples/fulfillment/service"
	"github.com/seambus/seambus/examples/internal/sqlitefile"
	"github.com/seambus/seambus/examples/notifications/board"
	"github.com/seambus/seambus/examples/notifications/cache"
	"github.com/seambus/seambus/examples/notifications/mail"
	"github.com/seambus/seambus/transport"
)

// directory is the directory of the databases.
type directory string

func newDirectory(o options) (directory, func(), error) {
	dir, remove, err := sqlitefile.Dir(o.keep, "notifications-")
	return directory(dir), remove, err
}

func newMonolith(ctx context.Context, dir directory, t transport.Transport) (*monolith.Monolith, func(), error) {
	db, closeDB, err := sqlitefile.Open(filepath.Join(string(dir), "monolith.db"))
	if err != nil {
		return nil, nil, err
	}
	m, err := monolith.New(ctx, monolith.DB{DB: db}, t)
	return m, closeDB, err
}

func newService(ctx context.Context, dir directory, t transport.Transport) (*service.Service, func(), error) {
	db, closeDB, err := sqlitefile.Open(filepath.Join(string(dir), "service.db"))
	if err != nil {
		return nil, nil, err
	}
	s, err := service.New(ctx, service.DB{DB: db}, t, nil)
	return s, closeDB, err
}

// newCache returns nil if no cache is configured.
func newCache(o options) (board.Cache, func(), error) {
	if o.cache == "" {
		return nil, func() {}, nil
	}
	return cache.Open(o.cache)
}

// newBoard subscribes the mails too, because they share the board's bus and database.
func newBoard(ctx context.Context, db boardDB, stack *config.Stack, hot board.Cache, log *slog.Logger) (*board.Board, error) {
	if err := mail.Subscribe(ctx, db.DB, stack.Bus(), mail.ToLog(log)); err != nil {
		return nil, err
	}
	return board.On(ctx, db.DB, stack.Bus(), stack.Outbox("default"), hot)
}
