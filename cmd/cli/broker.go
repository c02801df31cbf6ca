package cli

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqllog"
)

var errInProcess = errors.New("the broker runs in the service's own process")

// openToRead connects to the transport of a configuration. It creates no topic, queue or table.
func openToRead(ctx context.Context, file string, own ownDrivers) (t transport.Transport, closeIt func() error, err error) {
	cfg, err := (&configFlags{file: file, own: own}).load()
	if err != nil {
		return nil, nil, err
	}
	if len(cfg.Topics) > 0 {
		return openRoutesToRead(ctx, file, cfg)
	}
	return openOneToRead(ctx, file, cfg, subscriptionsIn(cfg))
}

func openOneToRead(ctx context.Context, file string, cfg *config.Config, subs []transport.Subscription) (t transport.Transport, closeIt func() error, err error) {
	if _, ok := cfg.Transport.Settings.(*sqllog.Settings); ok {
		return openLogToRead(ctx, file, cfg)
	}
	t, closeIt, err = openTransport(ctx, file, cfg, transport.Needs{ReadOnly: true, Subscriptions: subs}, true)
	if broker.Of(t).Broker() != nil {
		return nil, nil, errors.Join(errInProcess, closeIt())
	}
	return t, closeIt, err
}

// openTransport opens the transport of a configuration, and the databases that it asks for. With
// mustExist it creates no SQLite file.
func openTransport(ctx context.Context, file string, cfg *config.Config, needs transport.Needs, mustExist bool) (transport.Transport, func() error, error) {
	var dbs []*sql.DB
	closeDatabases := func() (err error) {
		for _, db := range dbs {
			err = errors.Join(err, db.Close())
		}
		return err
	}
	needs.Unread = cfg.Unread
	needs.Logger = slog.New(slog.DiscardHandler)
	needs.Database = func(name string) (*sql.DB, error) {
		db, err := openDatabase(ctx, file, cfg, name, mustExist)
		if err == nil {
			dbs = append(dbs, db)
		}
		return db, err
	}
	t, err := cfg.Transport.Settings.Open(ctx, needs)
	if err != nil {
		return nil, nil, errors.Join(err, closeDatabases())
	}
	return t, func() error { return errors.Join(t.Close(), closeDatabases()) }, nil
}

func openDatabase(ctx context.Context, file string, cfg *config.Config, name string, mustExist bool) (*sql.DB, error) {
	names := slices.Sorted(maps.Keys(cfg.Databases))
	if name == "" && len(names) == 1 {
		name = names[0]
	}
	if !slices.Contains(names, name) {
		return nil, fmt.Errorf("%s has no database %q: choose one of %q", file, name, names)
	}
	p, err := (&connection{config: file}).configured(cfg, name)
	if err == nil && mustExist {
		err = p.exists()
	}
	if err != nil {
		return nil, err
	}
	db, err := cfg.Databases[name].Open(ctx)
	if err != nil {
		return nil, fmt.Errorf("%s %w", p.where, err)
	}
	return db, nil
}

func subscriptionsIn(cfg *config.Config) (all []transport.Subscription) {
	for _, name := range slices.Sorted(maps.Keys(cfg.Subscriptions)) {
		topic, group, _ := strings.Cut(name, "/")
		all = append(all, transport.Subscription{Topic: topic, Group: group})
	}
	return all
}

// listedLog is the transport sql with what is needed to list its groups.
type listedLog struct {
	*sqllog.Transport
	db     *sql.DB
	prefix sqllog.Option
}

func openLogToRead(ctx context.Context, file string, cfg *config.Config) (transport.Transport, func() error, error) {
	name, prefix, _ := cfg.TransportTables()
	p, err := (&connection{config: file}).configured(cfg, name)
	if err != nil {
		return nil, nil, err
	}
	l := listedLog{prefix: sqllog.WithTablePrefix(prefix)}
	if l.db, err = p.connect(); err != nil {
		return nil, nil, err
	}
	if err = (store{place: p, set: dialect.SetLog, prefix: prefix}).usable(ctx, l.db); err == nil {
		l.Transport, err = sqllog.New(ctx, l.db, l.prefix)
	}
	if err != nil {
		return nil, nil, errors.Join(err, l.db.Close())
	}
	return l, func() error { return errors.Join(l.Close(), l.db.Close()) }, nil
}

// usable checks that the tables exist. On SQLite a constructor would create them.
func (s store) usable(ctx context.Context, db *sql.DB) error {
	if err := s.ping(ctx, db); err != nil {
		return err
	}
	return dbschema.Of(s.dialect).Check(ctx, db, s.set, s.prefix)
}
