package config

import (
	"fmt"
	"maps"
	"slices"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/wiring"
	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
)

// Describe returns the components that the file configures. It opens no connection. Handlers are
// missing, because the program registers them; see [Stack.Describe].
func (c *Config) Describe() (wiring.Bus, error) {
	if c == nil || c.read == nil {
		return wiring.Bus{}, errUnread
	}
	t, err := c.sketched()
	if err != nil {
		return wiring.Bus{}, fmt.Errorf("config: %w", err)
	}
	b, err := bus.New(t, c.busOptions(c.plannedInbox(), nil, role{})...)
	if err != nil {
		return wiring.Bus{}, fmt.Errorf("config: %w", err)
	}
	return c.complete(b.Describe()), nil
}

// Describe returns all components with their handlers, as [bus.Bus.Describe] does, and adds the
// names of databases and outboxes.
func (s *Stack) Describe() wiring.Bus { return s.config.complete(s.bus.Describe()) }

// complete adds the components that the bus does not know.
func (c *Config) complete(d wiring.Bus) wiring.Bus {
	for _, name := range c.databaseNames() {
		d.Databases = append(d.Databases, wiring.Database{Name: name, URL: c.Databases[name].URL.String()})
	}
	if at, prefix, ok := c.TransportTables(); ok {
		d.Log = &wiring.Log{Database: at, Tables: tables(dialect.SetLog, prefix)}
	}
	d.Outboxes = nil
	for _, name := range slices.Sorted(maps.Keys(c.Outboxes)) {
		box := c.Outboxes[name]
		at := c.database(box.Database)
		d.Outboxes = append(d.Outboxes, wiring.Outbox{
			Name: name, Database: at, Tables: tables(dialect.SetOutbox, box.prefix()), Relayed: box.relays(),
		})
	}
	if at := c.InboxDatabase(); at != "" {
		d.Inbox = &wiring.Inbox{Database: at, Tables: tables(dialect.SetInbox, dialect.DefaultPrefix)}
	}
	return d
}

// tables returns the table names of a migration set.
func tables(set, prefix string) []string {
	names, _ := dbschema.TableNames(set, prefix) // an invalid prefix is reported elsewhere
	return names
}
