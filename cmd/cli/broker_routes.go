package cli

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/swap"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
)

// transportsOf returns all transports of a configuration by name.
func transportsOf(cfg *config.Config) map[string]config.Transport {
	all := map[string]config.Transport{cfg.Route("").Transport: cfg.Transport}
	maps.Copy(all, cfg.Transports)
	return all
}

// routesOf returns the routes of the topics that choose their transports.
func routesOf(cfg *config.Config) map[string]broker.Route {
	routes := make(map[string]broker.Route)
	for topic, t := range cfg.Topics {
		routes[topic] = broker.Route(t)
	}
	return routes
}

// hasLog reports whether one of the transports keeps its messages in a database.
func hasLog(cfg *config.Config) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(transportsOf(cfg))), func(t config.Transport) bool { return t.Name == logTransport })
}

// openRoutesToRead is [openToRead] for a configuration whose topics choose their transports.
func openRoutesToRead(ctx context.Context, file string, cfg *config.Config) (transport.Transport, func() error, error) {
	var closers []func() error
	closeAll := func() (err error) {
		for _, closeIt := range closers {
			err = errors.Join(err, closeIt())
		}
		return err
	}
	opened := make(map[string]transport.Transport)
	for name, settings := range transportsOf(cfg) {
		one := *cfg
		one.Transport = settings
		subs := slices.DeleteFunc(subscriptionsIn(cfg), func(s transport.Subscription) bool { return !broker.Route(cfg.Route(s.Topic)).Uses(name) })
		t, closeIt, err := orInService(openOneToRead(ctx, file, &one, subs))
		if err != nil {
			return nil, nil, errors.Join(fmt.Errorf("transport %s: %w", name, err), closeAll())
		}
		opened[name], closers = t, append(closers, closeIt)
	}
	r, err := swap.NewRouter(opened, cfg.Route("").Transport, routesOf(cfg))
	if err != nil {
		return nil, nil, errors.Join(err, closeAll())
	}
	return r, closeAll, nil
}

// orInService replaces [errInProcess] by an [inService].
func orInService(t transport.Transport, closeIt func() error, err error) (transport.Transport, func() error, error) {
	if errors.Is(err, errInProcess) {
		t = inService{memory.New()}
		return t, t.Close, nil
	}
	return t, closeIt, err
}

// inService stands for a broker in the service's own process. It hides the abilities of memory, because
// only the summaries in the inbox tell about its groups.
type inService struct{ transport.Transport }

// groupsOn checks that a transport answers, and returns its groups if it can list them.
func groupsOn(ctx context.Context, t broker.Transport) (subs []transport.Subscription, err error) {
	if r := t.Routes(); r != nil {
		for name, one := range t.Parts() {
			found, oneErr := groupsOn(ctx, one)
			subs = append(subs, slices.DeleteFunc(found, func(s transport.Subscription) bool { return !r.Route(s.Topic).Uses(name) })...)
			err = errors.Join(err, oneErr)
		}
		return subs, err
	}
	log, lists := t.Public().(listedLog)
	if !lists {
		return nil, t.Ping(ctx)
	}
	groups, err := logs.Groups(ctx, log.db, log.prefix)
	for _, g := range groups {
		subs = append(subs, transport.Subscription{Topic: g.Topic, Group: g.Name})
	}
	return subs, err
}
