package config

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/transport"
)

// Create creates the configuration's missing topics, queues and subscriptions on all of its
// brokers, regardless of the transport's create setting. It consumes no messages and moves no
// group's position, so it is safe while services are running. Pass the same drivers as to [Open].
//
// If the configuration lists no topics, the findings are empty.
//
// Create returns all problems together in an [Error], along with the changes that it did make. A
// transport whose settings do not implement [transport.Creator] is reported as a problem. Create
// returns early if ctx is canceled.
func Create(ctx context.Context, cfg *Config, drivers ...transport.Driver) (Findings, error) {
	c, err := cfg.reread(drivers)
	if err != nil {
		return Findings{}, err
	}
	x := &examination{config: c, pools: c.in().databases}
	for _, b := range c.brokers() {
		x.wrong(x.create(ctx, b), b.path...)
	}
	if len(x.problems) > 0 {
		return x.found, sorted(c.in().name, x.problems)
	}
	return x.found, nil
}

// create creates what the configuration needs on one broker.
func (x *examination) create(ctx context.Context, b namedTransport) error {
	needs := x.needsToCreate(b)
	needs.Found = func(text string) { x.fine(text, b.path...) }
	addTo := func(list *[]Seen) func(string) {
		return func(text string) {
			x.mu.Lock()
			defer x.mu.Unlock()
			*list = append(*list, Seen{Key: strings.Join(b.path, "."), Text: text})
		}
	}
	needs.Changed = addTo(&x.found.Changed)
	needs.MaybeChanged = addTo(&x.found.MaybeChanged)
	var opened []*sql.DB
	needs.Database = func(name string) (*sql.DB, error) {
		name = x.config.database(name)
		if db := x.pools[name]; db != nil {
			return db, nil
		}
		settings, ok := x.config.Databases[name]
		if !ok {
			return nil, fmt.Errorf("database %.60q is not configured", name)
		}
		db, err := settings.open(ctx)
		if err == nil {
			opened = append(opened, db)
		}
		return db, err
	}
	defer func() {
		for _, db := range opened {
			_ = db.Close() // the error does not matter, because all changes are committed
		}
	}()
	return b.settings().CreateMissing(ctx, needs)
}

// needsToCreate returns what the configuration names on one broker.
func (x *examination) needsToCreate(b namedTransport) transport.Needs {
	needs := x.config.needsOf(b)
	for _, topic := range slices.Sorted(maps.Keys(x.config.Topics)) {
		if broker.Route(x.config.Route(topic)).Uses(b.name) {
			needs.Publishes = append(needs.Publishes, topic)
		}
	}
	needs.Warn = func(text string) { x.warn(text, "", b.path...) }
	return needs
}

// Plan returns what [Create] would create, by the name of the transport, and the warnings. It changes
// nothing. Its errors are like those of Create.
func (internals) Plan(ctx context.Context, cfg *Config) (map[string][]transport.Resource, []Problem, error) {
	c, err := cfg.reread(nil)
	if err != nil {
		return nil, nil, err
	}
	x := &examination{config: c, pools: c.in().databases}
	all := make(map[string][]transport.Resource)
	for _, b := range c.brokers() {
		all[b.name], err = x.plan(ctx, b)
		x.wrong(err, b.path...)
	}
	if len(x.problems) > 0 {
		return all, x.found.Warnings, sorted(c.in().name, x.problems)
	}
	return all, x.found.Warnings, nil
}

func (x *examination) plan(ctx context.Context, b namedTransport) ([]transport.Resource, error) {
	planner := b.settings().Planner()
	if planner == nil {
		return nil, fmt.Errorf("the driver of %s cannot report what it would create: use the broker's own tools", b.Settings.Scheme())
	}
	needs := x.needsToCreate(b)
	var opened []*sql.DB
	needs.Database = func(name string) (*sql.DB, error) {
		db, made, err := x.open(ctx, x.config.database(name))
		if made {
			opened = append(opened, db)
		}
		return db, err
	}
	all, err := planner.Plan(ctx, needs)
	for _, db := range opened {
		_ = db.Close() // the error does not matter, because nothing was written
	}
	slices.SortFunc(all, func(a, b transport.Resource) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name))
	})
	return all, err
}
