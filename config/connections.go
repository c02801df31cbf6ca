package config

import (
	"database/sql"
	"fmt"
	"sync"

	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/transport"
)

// This file compares each pool with what the parts of the program need from it, and with what its
// server allows. The start and [Examine] use the same rules; the numbers are in package dialect.

// poolUsage collects the pools, and the transports that use them. It is safe for concurrent use.
type poolUsage struct {
	mu         sync.Mutex
	sizes      []poolSize
	transports map[string]map[string]namedTransport // by database and name
}

// poolSize describes the pool of one database.
type poolSize struct {
	database string
	dialect  dialect.Dialect
	size     int  // zero means no limit
	programs bool // from WithDatabase, so max_open does not apply
	hidden   bool // the program has set the size on a pgxpool
	inURL    bool // pool_max_conns sets the size
}

// addPool notes the size of a database's pool.
func (u *poolUsage) addPool(c *Config, database string, d dialect.Dialect, db *sql.DB) poolSize {
	p := poolSize{database: database, dialect: d, size: dbpool.Of(db).Connections().Size(), programs: c.in().databases[database] != nil}
	p.hidden = p.programs && p.size != db.Stats().MaxOpenConnections
	settings := c.Databases[database]
	p.inURL = !p.programs && settings.MaxOpen == nil && settings.URL.has(poolSizeName)
	u.mu.Lock()
	defer u.mu.Unlock()
	u.sizes = append(u.sizes, p)
	return p
}

// addTransport notes that a transport has asked for a database.
func (u *poolUsage) addTransport(database string, b namedTransport) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.transports == nil {
		u.transports = make(map[string]map[string]namedTransport)
	}
	if u.transports[database] == nil {
		u.transports[database] = make(map[string]namedTransport)
	}
	u.transports[database][b.name] = b
}

// demand returns what the program needs from a pool if it has these subscriptions.
func (u *poolUsage) demand(c *Config, p poolSize, subs []transport.Subscription) (d dbpool.Demand) {
	if !p.dialect.Shared() { // nothing keeps a connection to SQLite
		return d
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	shared := len(u.transports[p.database]) > 0
	for _, box := range c.Outboxes {
		shared = shared || c.database(box.Database) == p.database
	}
	d.Handlers = shared && c.InboxDatabase() == p.database
	for _, b := range u.transports[p.database] {
		n := 0
		for _, sub := range subs {
			if broker.Route(c.Route(sub.Topic)).Uses(b.name) {
				n++
			}
		}
		if _, isLog := b.Settings.(logSettings); isLog {
			d.Logs += min(n, 1)
		} else {
			d.Subscriptions += n
		}
	}
	watches := len(c.Watch) > 0 && c.InboxDatabase() == p.database
	if c.asksToListen(p) || (d.Logs > 0 || watches) && c.hasHints(p) {
		d.Listeners = 1 // they share it
	}
	return d
}

func (c *Config) hasHints(p poolSize) bool {
	return p.dialect.Name() == dialect.Postgres && c.Databases[p.database].hints()
}

// asksToListen reports whether a relay keeps a connection of a pool because of [WithListener]. Other
// relays need none: they listen only if the pool has room.
func (c *Config) asksToListen(p poolSize) bool {
	if c.in().listen == nil || !c.hasHints(p) {
		return false
	}
	for _, box := range c.Outboxes {
		if box.relays() && c.database(box.Database) == p.database {
			return true
		}
	}
	return false
}

// judge returns a problem for each pool whose listener would leave no connection for statements,
// and a warning for each other pool that is too small.
func (u *poolUsage) judge(c *Config, subs []transport.Subscription) (problems, warnings []Problem) {
	for _, p := range u.sizes {
		d := u.demand(c, p, subs)
		switch {
		case p.size == 0:
		case p.size == 1 && c.asksToListen(p) && !p.hidden && !p.inURL: // the remedy names max_open; other sizes get the warning
			problems = append(problems, c.problem("is 1, and that connection is permanently used to listen for new rows",
				"set it to 2 or more", "databases", p.database, "max_open"))
		case p.size < d.Size():
			warnings = append(warnings, c.problem(
				fmt.Sprintf("the pool's size is %d, and listeners and subscriptions reserve %d connections, so slow handlers can block other work", p.size, d.Kept()),
				fmt.Sprintf("raise %s to %d", p.setting(), d.Size()), p.path()...))
		}
	}
	return problems, warnings
}

// setting names what sets the size.
func (p poolSize) setting() string {
	switch {
	case p.hidden:
		return "MaxConns of the pgxpool"
	case p.programs:
		return "db.SetMaxOpenConns"
	case p.inURL:
		return poolSizeName
	default:
		return "max_open"
	}
}

func (p poolSize) path() []string {
	if p.programs || p.inURL {
		return []string{"databases", p.database}
	}
	return []string{"databases", p.database, "max_open"}
}

// checkPools returns the problems of pools with which the program cannot start.
func (s *Stack) checkPools() []Problem {
	for _, name := range s.config.databaseNames() {
		if len(s.config.stores(name)) == 0 && s.usage.transports[name] == nil {
			continue
		}
		if d, err := dialect.For(s.databases[name]); err == nil { // otherwise the part that uses it fails
			s.usage.addPool(s.config, name, d, s.databases[name])
		}
	}
	problems, _ := s.usage.judge(s.config, nil)
	return problems
}

// warnOfSmallPools logs the pools that are too small. It runs after the handlers are registered,
// because the file need not name all subscriptions.
func (s *Stack) warnOfSmallPools() {
	var subs []transport.Subscription
	for _, sub := range s.bus.Describe().Subscriptions {
		subs = append(subs, transport.Subscription{Topic: sub.Topic, Group: sub.Group})
	}
	_, warnings := s.usage.judge(s.config, subs)
	for _, w := range warnings {
		s.Logger().Warn("connection pool is too small", "problem", w.String())
	}
}
