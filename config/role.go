package config

import (
	"maps"
	"slices"
	"strings"

	"github.com/seambus/seambus/config/internal/file"
	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/store/watchstore"
)

// WithoutHandlers declares that this process runs no handlers or sagas, so that a web process and a
// worker can share one config file. By default, a process must handle every subscription in the
// file.
//
// The process joins none of these groups, and [Stack.Run] returns an error if a handler is
// registered. Relays, schedules and watchers still run. [Examine], [Create] and [Config.Describe]
// still cover the whole file. See docs/guide/jobs.md#separate-web-and-worker-processes.
//
// The memory transport cannot reach another process. If a handler's topic uses it, this process
// runs no relay, and the worker publishes its events instead.
func WithoutHandlers() Option { return option(func(c *options) { c.role.noHandlers = true }) }

// WithoutWatchers declares that this process does not call bus.Watch, even though the config file
// lists topics under watch. [Stack.Run] returns an error if it does. By default, a process must
// watch every listed topic. See also [WithoutHandlers].
func WithoutWatchers() Option { return option(func(c *options) { c.role.noWatchers = true }) }

// role is the part of the file's subscriptions that a process runs. The zero value runs all of them.
//
// Only the bus follows the role. The transport learns of all subscriptions, because a publisher on
// SQS finds the queue of a topic through them.
type role struct{ noHandlers, noWatchers bool }

func (r role) runs(service, group string) bool {
	if group == watchstore.Group(service) {
		return !r.noWatchers
	}
	return !r.noHandlers
}

// mayRelay is false if the relays would publish events into this process that only the handlers of another
// one need. The outbox would mark them as published. A relay takes all topics of its keys, so it cannot
// leave only these events to the other process.
func (s *Stack) mayRelay() bool {
	c, may := s.config, true
	if !slices.ContainsFunc(slices.Collect(maps.Values(c.Outboxes)), Outbox.relays) {
		return true
	}
	for _, name := range slices.Sorted(maps.Keys(c.Subscriptions)) {
		topic, group, _ := strings.Cut(name, "/")
		switch {
		case c.in().role.runs(c.Service, group) || broker.Of(s.routes).For(topic).Capabilities().Durable:
		case c.watches(topic, group):
			s.Logger().Warn("watchers in other processes miss the events that this one publishes", "topic", topic,
				"remedy", "use a transport that connects processes, such as sql, or let this process watch too")
		case may:
			may = false
			s.Logger().Warn("the transport does not reach the handlers, events stay in the outbox for the worker's relay", "topic", topic,
				"group", group, "remedy", "start the worker, with the same database")
		}
	}
	return may
}

// checkRole reports registrations that the role excludes. They would run without the file's settings.
func (s *Stack) checkRole() (problems []Problem) {
	described := s.bus.Describe()
	for _, sub := range described.Subscriptions {
		switch {
		case s.config.in().role.runs(described.Service, sub.Group):
		case sub.Group == watchstore.Group(described.Service):
			problems = append(problems, s.config.problem(file.Shown(sub.Topic)+" is watched by a process with config.WithoutWatchers",
				"remove the option, or call bus.Watch only in the other processes", "watch"))
		default:
			problems = append(problems, s.config.problem("is handled by a process with config.WithoutHandlers",
				"remove the option, or register the handler only in the other processes", "subscriptions", sub.Topic+"/"+sub.Group))
		}
	}
	return problems
}
