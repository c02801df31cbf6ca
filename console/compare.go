package console

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"

	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/nilcheck"
	"github.com/seambus/seambus/internal/ops/system"
	"github.com/seambus/seambus/internal/store/outboxstore"
	"github.com/seambus/seambus/transport"
)

// sources are the services of a console that a program serves itself.
type sources []*system.Source

// CompareServices implements [status.Comparer].
func (all sources) CompareServices(ctx context.Context) (found []system.Finding, names []string) {
	ctx, cancel := context.WithTimeout(ctx, system.Timeout)
	defer cancel()
	for _, s := range all {
		names = append(names, s.Name)
	}
	return system.Compare(system.Collect(ctx, all)), names
}

func sourcesOf(services []Service) (all sources) {
	for i := range services {
		all = append(all, services[i].source())
	}
	return all
}

// source gives no sizes of pools, because the handles may be those of an admin service.
func (s *Service) source() *system.Source {
	to := &system.Source{
		Name: s.Name, File: s.Name, Declared: slices.Clone(s.Subscriptions), Retired: slices.Clone(s.Retired),
		Route:     func(string) broker.Route { return broker.Route{Transport: "default"} },
		Databases: make(map[string]func(context.Context) (system.Database, error)),
		Brokers:   make(map[string]func(context.Context) (system.Broker, error)),
	}
	tables := func(db *sql.DB, set, prefix string) system.Tables {
		name := fmt.Sprintf("%d (%s)", len(to.Databases)+1, set)
		to.Databases[name] = func(context.Context) (system.Database, error) { return system.Database{DB: db}, nil }
		return system.Tables{Database: name, Set: set, Prefix: prefix}
	}
	if s.Inbox != nil {
		to.Inbox = new(tables(s.Inbox.DB(), dialect.SetInbox, dialect.DefaultPrefix))
	}
	for _, op := range s.Outboxes {
		db, prefix := outboxstore.Lent(op).Tables()
		to.Outboxes = append(to.Outboxes, system.OutboxSource{Tables: tables(db, dialect.SetOutbox, prefix), Name: op.Name(), Relays: true})
	}
	only, _ := s.Broker.(transport.Transport)
	transports := map[string]broker.Transport{"default": broker.Of(only)}
	if r := broker.Of(only).Routes(); r != nil {
		transports, to.Route = broker.Of(only).Parts(), r.Route
	}
	for name, t := range transports {
		to.Brokers[name] = func(context.Context) (system.Broker, error) { return brokerOf(t) }
	}
	return to
}

func brokerOf(t broker.Transport) (system.Broker, error) {
	if nilcheck.IsNil(t.Public()) {
		return system.Broker{}, errors.New("set the service's Broker to its transport")
	}
	b := system.Broker{Kind: t.Capabilities().Name, Transport: t}
	if local := t.Broker(); local != nil {
		b.Process = fmt.Sprintf("%p", local)
	}
	return b, nil
}
