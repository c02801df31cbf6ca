package config

import (
	"context"
	"database/sql"
	"maps"
	"slices"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/store/outboxstore"
)

// store is a set of tables of the configuration in a database.
type store struct {
	database    string
	set, prefix string
	use         dbschema.Use
	migrates    bool
	path        []string
}

// stores returns the sets of tables in a database.
func (c *Config) stores(database string) []store {
	var all []store
	for _, name := range slices.Sorted(maps.Keys(c.Outboxes)) {
		if box := c.Outboxes[name]; c.database(box.Database) == database {
			s := store{set: dialect.SetOutbox, prefix: box.prefix(), migrates: box.Migrate, path: []string{"outboxes", name}}
			if !box.relays() {
				s.use = dbschema.RecordOnly
			}
			if c.hasSchedules(name) {
				s.use |= dbschema.Recurring
			}
			all = append(all, s)
			if c.hasSchedules(name) {
				all = append(all, store{set: dialect.SetRecurring, prefix: s.prefix, migrates: s.migrates, path: []string{"schedules"}})
			}
		}
	}
	if c.Inbox != nil && c.database(c.Inbox.Database) == database {
		all = append(all, store{set: dialect.SetInbox, prefix: dialect.DefaultPrefix, use: c.inboxUse(), migrates: c.Inbox.Migrate, path: []string{"inbox"}})
		if len(c.Watch) > 0 {
			all = append(all, store{set: dialect.SetWatch, prefix: dialect.DefaultPrefix, migrates: c.Inbox.Migrate, path: []string{"watch"}})
		}
	}
	if c.routed() {
		for i := range all {
			all[i].use |= dbschema.Routed
		}
	}
	if b, t := c.logBroker(); t != nil {
		if at, prefix, migrates := t.Tables(); c.database(at) == database {
			all = append(all, store{set: dialect.SetLog, prefix: prefix, migrates: migrates, path: b.path})
		}
	}
	for i := range all {
		all[i].database = database
	}
	return all
}

// inboxUse returns what the subscriptions do with the inbox's tables.
func (c *Config) inboxUse() (use dbschema.Use) {
	limits := []*float64{c.Defaults.RateLimit}
	for _, sub := range c.Subscriptions {
		limits = append(limits, sub.RateLimit)
		if sub.BeginWith == "new" {
			use |= dbschema.BeginsWithNew
		}
	}
	if slices.ContainsFunc(limits, func(limit *float64) bool { return limit != nil && *limit > 0 }) {
		use |= dbschema.RateLimited
	}
	if len(c.Watch) > 0 {
		use |= dbschema.BeginsWithNew
	}
	if len(c.Retired) > 0 {
		use |= dbschema.Retires
	}
	return use
}

func hasRoutes(ctx context.Context, db *sql.DB, at store) (bool, error) {
	d, err := dialect.For(db)
	switch {
	case err != nil, at.set != dialect.SetInbox && at.set != dialect.SetOutbox:
		return false, err
	case at.set == dialect.SetInbox:
		subs, err := inboxstore.NewRoutes(db, d).Subscriptions(ctx)
		return len(subs) > 0, err
	}
	plans, err := outboxstore.Routes{SQL: dbpool.NewRunner(db, d, at.prefix).Within(dbpool.Patience), In: db}.Plans(ctx)
	return len(plans) > 0, err
}
