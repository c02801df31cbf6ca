package cli

import (
	"context"
	"database/sql"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/dialect"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/kafka"
	"github.com/seambus/seambus/transport/sqllog"
	"github.com/seambus/seambus/transport/sqs"
)

var errInProcess = errors.New("the broker runs in the service's own process")

// openToRead connects to the transport of a configuration. It creates no topic, queue or table.
func openToRead(ctx context.Context, file string) (t transport.Transport, closeIt func() error, err error) {
	cfg, err := (&configFlags{file: file}).load()
	if err != nil {
		return nil, nil, err
	}
	switch s := cfg.Transport.Settings.(type) {
	case *kafka.Settings:
		s.Create, s.RequiredTopics = nil, nil
	case *sqs.Settings:
		s.Create = false
	case *sqllog.Settings:
		return openLogToRead(ctx, file, cfg)
	default:
		return nil, nil, errInProcess
	}
	t, err = cfg.Transport.Settings.Open(ctx, transport.Needs{Subscriptions: subscriptionsIn(cfg), Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		return nil, nil, err
	}
	return t, t.Close, nil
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
	return s.dialect.Check(ctx, db, s.set, s.prefix)
}
