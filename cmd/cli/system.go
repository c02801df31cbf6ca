package cli

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/ops/fleet"
	"github.com/seambus/seambus/internal/ops/system"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqllog"
	"github.com/seambus/seambus/transport/watermillsql"
)

// This file describes configuration files to package system, which collects and compares their facts.

// systemFiles are the configurations of a command line.
type systemFiles struct {
	files   []string
	set     config.Set
	own     ownDrivers
	retired []transport.Subscription // in addition to those of each file
	timeout time.Duration            // default: system.Timeout
	pings   bool                     // a database that does not answer a ping in time counts as unreadable
}

// compare reads the files and asks their servers. It changes nothing, and leaves no connection open.
func (f systemFiles) compare(ctx context.Context) []system.Finding {
	sources := f.sources()
	alone := len(sources) < 2
	if alone && !slices.ContainsFunc(sources, func(s *system.Source) bool { return s.Inbox != nil && len(s.Retired) > 0 }) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(f.timeout, system.Timeout))
	defer cancel()
	found := system.Compare(system.Collect(ctx, sources))
	// The other findings need a second service.
	return slices.DeleteFunc(found, func(f system.Finding) bool { return alone && f.Kind != system.KindStranded })
}

func (f systemFiles) sources() (all []*system.Source) {
	for _, file := range f.files {
		s, err := f.source(file)
		if err != nil {
			s = &system.Source{Err: errors.New("the file is invalid: run `seambus check`")}
		}
		s.File = withoutLogins(file, f.files)
		s.Retired = append(s.Retired, f.retired...)
		all = append(all, s)
	}
	return all
}

func (f systemFiles) source(file string) (*system.Source, error) {
	cfg, err := (&configFlags{file: file, set: f.set, own: f.own}).load()
	if err != nil {
		return nil, err
	}
	stores, err := (&connection{config: file}).stores(cfg)
	s := &loadedService{file: file, config: cfg}
	to := &system.Source{
		Service:   s.describe(cfg.Service, stores, nil),
		Topics:    slices.AppendSeq(slices.Clone(cfg.Watch), maps.Keys(cfg.Topics)),
		Databases: make(map[string]func(context.Context) (system.Database, error)),
		Brokers:   make(map[string]func(context.Context) (system.Broker, error)),
	}
	for name := range cfg.Databases {
		to.Databases[name] = func(ctx context.Context) (system.Database, error) { return s.database(ctx, name, f.pings) }
	}
	for name := range transportsOf(cfg) {
		to.Brokers[name] = func(ctx context.Context) (system.Broker, error) { return s.broker(ctx, name) }
	}
	return to, err
}

func (s *loadedService) database(ctx context.Context, name string, ping bool) (system.Database, error) {
	p, err := (&connection{config: s.file}).configured(s.config, name)
	if err != nil {
		return system.Database{}, err
	}
	if !p.dialect.Shared() {
		return p.openUntouched()
	}
	if ping {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, fleet.PingTimeout)
		defer cancel()
	}
	db, err := s.config.Databases[name].Open(ctx)
	if err != nil {
		return system.Database{}, err
	}
	dbpool.Of(db).OnlyInspect()
	return system.Database{DB: db, PoolSize: dbpool.Of(db).Connections().Size(), Close: db.Close}, nil
}

// openUntouched identifies a SQLite file by its real path. It neither creates the file nor sets its journal mode.
func (p place) openUntouched() (system.Database, error) {
	switch {
	case !p.inFile():
		return system.Database{Path: p.where}, nil
	case p.missing() && !filepath.IsAbs(p.file):
		return system.Database{}, fmt.Errorf("%s %w", p.file, system.ErrNoFile)
	case p.missing():
		dir, err := filepath.EvalSymlinks(filepath.Dir(p.file))
		return system.Database{Path: filepath.Join(dir, filepath.Base(p.file))}, err
	}
	path, err := filepath.Abs(p.file)
	if err == nil {
		path, err = filepath.EvalSymlinks(path)
	}
	if err != nil {
		return system.Database{}, err
	}
	name, text, _ := strings.Cut(p.source, "?")
	query, _ := url.ParseQuery(text) // package config has written it
	query["_pragma"] = slices.DeleteFunc(query["_pragma"], func(p string) bool { return strings.HasPrefix(p, "journal_mode") })
	p.source = name + "?" + query.Encode()
	db, err := p.connect()
	if err != nil {
		return system.Database{}, err
	}
	return system.Database{DB: db, Path: path, Close: db.Close}, nil
}

func (s *loadedService) broker(ctx context.Context, name string) (b system.Broker, err error) {
	one := *s.config
	one.Transport = transportsOf(s.config)[name]
	subs := slices.DeleteFunc(subscriptionsIn(s.config), func(sub transport.Subscription) bool { return !broker.Route(s.config.Route(sub.Topic)).Uses(name) })
	b.Kind = one.Transport.Name
	checker := broker.SettingsOf(one.Transport.Settings)
	if b.Namer = checker; checker.ChecksNeeds() {
		b.CanPublish = func(topic string) bool {
			return checker.CheckNeeds(transport.Needs{Subscriptions: subs, Publishes: []string{topic}}) == nil
		}
	}
	switch settings := one.Transport.Settings.(type) {
	case *sqllog.Settings:
		s.describeLog(&b)
	case *watermillsql.Settings:
		for database := range one.Databases {
			if database == settings.Database || len(one.Databases) == 1 {
				b.Tables = &fleet.Tables{Database: database}
				b.Where = "Watermill's tables in " + one.Databases[database].URL.String()
			}
		}
	default:
		b.Transport, b.Close, err = openOneToRead(ctx, s.file, &one, subs)
	}
	if errors.Is(err, errInProcess) {
		b.Process, b.Where = s.file, "the memory of its process"
		return b, nil
	}
	return b, err
}

// describeLog does not open the transport sql, because its tables may not exist yet.
func (s *loadedService) describeLog(b *system.Broker) {
	database, prefix, _ := s.config.TransportTables()
	b.Tables = &fleet.Tables{Database: database, Set: dialect.SetLog, Prefix: prefix}
	b.Where = "the log in " + s.config.Databases[database].URL.String()
	if prefix != dialect.DefaultPrefix {
		b.Where += " with the prefix " + prefix
	}
	b.Groups = func(ctx context.Context, db *sql.DB) (map[transport.Subscription]transport.GroupState, error) {
		groups, err := logs.Groups(ctx, db, sqllog.WithTablePrefix(prefix))
		if err != nil {
			return nil, err
		}
		all := make(map[transport.Subscription]transport.GroupState)
		for _, g := range groups {
			all[transport.Subscription{Topic: g.Topic, Group: g.Name}] = transport.GroupState{Lag: g.Lag, Members: g.Members}
		}
		return all, nil
	}
}
