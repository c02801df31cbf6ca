package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/ops/fleet"
	"github.com/seambus/seambus/internal/ops/system"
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

func sourcesOf(services []fleet.Service) (all sources) {
	for _, s := range services {
		all = append(all, sourceOf(s))
	}
	return all
}

// sourceOf gives no sizes of pools, because the handles may be those of an admin service.
func sourceOf(s fleet.Service) *system.Source {
	to := &system.Source{
		Service: s, File: s.Name,
		Databases: make(map[string]func(context.Context) (system.Database, error)),
		Brokers:   make(map[string]func(context.Context) (system.Broker, error)),
	}
	nameDatabase := func(at *fleet.Tables) {
		at.Database = fmt.Sprintf("%d (%s)", len(to.Databases)+1, at.Set)
		to.Databases[at.Database] = func(context.Context) (system.Database, error) { return system.Database{DB: at.DB}, nil }
	}
	if s.Inbox != nil {
		nameDatabase(&s.Inbox.At)
	}
	for _, box := range s.Outboxes {
		nameDatabase(&box.At)
	}
	if s.Routes == nil {
		to.Routes = map[string]broker.Route{"": {Transport: "default"}}
	}
	for name, t := range s.Broker.Transport().Parts() {
		to.Brokers[cmp.Or(name, "default")] = func(context.Context) (system.Broker, error) { return brokerOf(t) }
	}
	return to
}

func brokerOf(t broker.Transport) (system.Broker, error) {
	if t.Public() == nil {
		return system.Broker{}, errors.New("set the service's Broker to its transport")
	}
	b := system.Broker{Kind: t.Capabilities().Name, Transport: t}
	if local := t.Broker(); local != nil {
		b.Process = fmt.Sprintf("%p", local)
	}
	return b, nil
}
