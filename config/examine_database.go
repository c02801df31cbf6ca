package config

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/seambus/seambus/config/internal/file"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/safetext/errtext"
	"github.com/seambus/seambus/payload"
)

func (x *examination) database(ctx context.Context, name string) {
	path := []string{"databases", name}
	if x.pools[name] == nil {
		path = append(path, "url")
	}
	x.wrong(x.server(ctx, name, path), path...)
}

// server checks that a database answers, and then its limits and tables.
func (x *examination) server(ctx context.Context, name string, path []string) error {
	settings := x.config.Databases[name]
	pool, opened, err := x.open(ctx, name)
	if err != nil {
		return err
	}
	if pool == nil {
		x.fine(settings.URL.String()+" will be created at startup", path...)
		return nil
	}
	if opened {
		defer func() { _ = pool.Close() }() // the error does not matter, because nothing was written
	}
	d, err := dialect.For(pool)
	if err != nil {
		return err
	}
	room, err := dbschema.Of(d).Room(ctx, pool)
	if err != nil {
		return err
	}
	x.fine(fmt.Sprintf("%s answers: %s", settings.URL, room.Version), path...)
	x.noteServer(ctx, d, pool, x.usage.addPool(x.config, name, d, pool), room)
	x.messagesFit(room, name)
	if x.config.Inbox != nil && x.config.database(x.config.Inbox.Database) == name {
		x.handlersFit(ctx, d, pool, name)
	}
	for _, s := range x.config.stores(name) {
		x.wrong(dbschema.Of(d).Shadowed(ctx, pool, s.set, s.prefix), s.path...)
		storeErr := x.store(ctx, d, pool, name, s)
		x.wrong(storeErr, s.path...)
		if s.set != dialect.SetOutbox {
			continue
		}
		err := x.readSchedules(ctx, pool, s)
		reported := storeErr != nil || errors.Is(err, dbschema.ErrSchema) || dialect.TroubleOf(err).HidesTable()
		if err != nil && !reported {
			x.warn("its schedules were not checked: "+errtext.Clean(err), "run the check again", s.path...)
		}
	}
	return nil
}

// open returns a database. It returns nil for a SQLite file that does not exist yet and will be
// created at the start. If opened is true, the caller must close the database.
func (x *examination) open(ctx context.Context, name string) (db *sql.DB, opened bool, err error) {
	if db := x.pools[name]; db != nil {
		return db, false, nil
	}
	settings := x.config.Databases[name]
	made, err := settings.URL.willBeMade()
	if made || err != nil {
		return nil, false, err
	}
	settings.URL = settings.URL.untouched()
	if db, err = settings.open(ctx); err != nil {
		return nil, false, err
	}
	dbpool.Of(db).OnlyInspect()
	return db, true, nil
}

// willBeMade reports whether the URL is that of a SQLite file that does not exist yet. It returns
// an error if the file cannot be created or written to.
func (l Link) willBeMade() (bool, error) {
	if l.file() == "" || l.has("mode", "immutable") {
		return false, nil
	}
	exists, err := dialect.CheckFile(l.file())
	if err != nil {
		return false, fmt.Errorf("%s cannot be opened: %w", l, err)
	}
	return !exists, nil
}

// untouched returns the link for a check that does not change the journal mode of a SQLite file.
func (l Link) untouched() Link {
	if l.Scheme != sqliteScheme {
		return l
	}
	return l.with("_pragma", "journal_mode") // only reads the mode, and replaces the default
}

// messagesFit compares the server's largest statement with the largest message.
func (x *examination) messagesFit(room dbschema.Room, name string) {
	limit := 0
	for _, b := range x.config.brokers() {
		limit = max(limit, b.settings().Capabilities().Limits.MessageBytes)
	}
	if room.Statement > 0 && len(x.config.stores(name)) > 0 && limit > room.Statement {
		x.wrong(fmt.Errorf("max_allowed_packet is %d bytes, but the transport's messages may be up to %d: raise it on the server", room.Statement, limit),
			"databases", name)
	} else if room.Statement > 0 && len(x.config.stores(name)) > 0 && x.config.Payloads != nil && room.Statement <= payload.MaxBytes {
		x.warn(fmt.Sprintf("max_allowed_packet is %d bytes, so larger events cannot be recorded, dead-lettered or watched here", room.Statement),
			"if your events may be larger, raise it on the server", "databases", name)
	}
}

// handlersFit warns if the server ends a handler's transaction before the handler's timeout.
func (x *examination) handlersFit(ctx context.Context, d dialect.Dialect, db *sql.DB, name string) {
	limits, err := dbschema.Of(d).TimeLimits(ctx, db)
	if err != nil {
		x.warn("it is unknown whether the server aborts the transactions of slow handlers: "+err.Error(), "", "databases", name)
	}
	timeout, key := x.config.longestTimeout()
	for _, l := range limits {
		if l.After < timeout {
			x.warn(file.Brief(fmt.Sprintf("the server's %s is %v, and a handler may run for %v, so a slow handler loses its transaction", l.Setting, l.After, timeout)),
				fmt.Sprintf("raise %s, or lower %s", l.Setting, key), "databases", name)
		}
	}
}

// longestTimeout returns the longest timeout of a handler, and the key that sets it. The default
// always counts, because the file need not name all subscriptions.
func (c *Config) longestTimeout() (longest time.Duration, key string) {
	longest, key = consume.DefaultTimeout, "defaults.timeout"
	if c.Defaults.Timeout != nil {
		longest = *c.Defaults.Timeout
	}
	for _, name := range slices.Sorted(maps.Keys(c.Subscriptions)) {
		if own := c.Subscriptions[name].Timeout; own != nil && *own > longest {
			longest, key = *own, "subscriptions."+name+".timeout"
		}
	}
	return longest, key
}

// connections reports the pools that are too small. It runs after all other parts of the examination.
func (x *examination) connections() {
	problems, warnings := x.usage.judge(x.config, x.config.needs().Subscriptions)
	x.problems = append(x.problems, problems...)
	x.found.Warnings = append(x.found.Warnings, warnings...)
}

// serverPool is a pool with what its server has said.
type serverPool struct {
	poolSize
	room   dbschema.Room
	server dbschema.Server
}

// noteServer keeps a pool for [examination.poolsFit].
func (x *examination) noteServer(ctx context.Context, d dialect.Dialect, db *sql.DB, p poolSize, room dbschema.Room) {
	server, err := dbschema.Of(d).Server(ctx, db)
	if err != nil && len(x.config.databaseNames()) > 1 {
		x.warn("it is unknown whether other pools use the same server: "+err.Error(), "", p.path()...)
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.servers = append(x.servers, serverPool{p, room, server})
}

// poolsFit compares the pools with their servers' limits. Pools that share a limit are added up.
func (x *examination) poolsFit() {
	slices.SortFunc(x.servers, func(a, b serverPool) int { return strings.Compare(a.database, b.database) })
	for _, p := range x.servers {
		limit, size, databases := x.tightestLimit(p)
		fitsAlone := p.size > 0 && 2*p.size <= p.room.ForUser
		pools := fmt.Sprintf("the pools of %s use one server", strings.Join(databases, " and "))
		allowed := fmt.Sprintf("%s allows %d", limit.Of, limit.Connections)
		switch {
		case !fitsAlone || len(databases) < 2:
			x.poolFits(p.poolSize, p.room)
		case 2*size <= limit.Connections:
			x.fine(fmt.Sprintf("%s; a process uses up to %d connections, and %s: enough for %d processes", pools, size, allowed, limit.Connections/size), p.path()...)
		case p.server.Pooled:
			text := "it is unknown how many processes fit: " + pools + " through a pooler"
			x.found.Unknown = append(x.found.Unknown, Problem{Key: strings.Join(p.path(), "."), Text: text})
		default:
			x.warn(fmt.Sprintf("%s; two busy processes need %d connections, and %s", pools, 2*size, allowed),
				fmt.Sprintf("lower their sizes to %d together, or raise the limit", max(len(databases), limit.Connections/2)), p.path()...)
		}
	}
}

// tightestLimit returns the limit of p that allows the fewest processes, with the pools that count towards it.
func (x *examination) tightestLimit(p serverPool) (tightest dbschema.Limit, size int, databases []string) {
	var pools []dbschema.Pool
	for _, other := range x.servers {
		pools = append(pools, dbschema.Pool{Database: other.database, Size: other.size, Server: other.server})
	}
	for _, limit := range p.server.Limits {
		if load := limit.LoadOf(pools); databases == nil || limit.Connections*size < tightest.Connections*load.Connections {
			tightest, size, databases = limit, load.Connections, load.Databases
		}
	}
	return tightest, size, databases
}

// poolFits compares a pool with its server's limits. Two processes must fit, because a deployment
// starts the new process before it stops the old one.
func (x *examination) poolFits(p poolSize, room dbschema.Room) {
	allowed := fmt.Sprintf("the server allows this user %d", room.ForUser)
	switch {
	case room.Connections == 0:
	case p.size == 0:
		x.warn("the pool has no connection limit, and "+allowed, "set one with db.SetMaxOpenConns", p.path()...)
	case p.size > room.Connections && !p.programs:
		x.wrong(fmt.Errorf("pool size %d exceeds the server's limit of %d connections for all clients: lower the pool size, or raise that limit", p.size, room.Connections), p.path()...)
	case 2*p.size > room.ForUser:
		x.warn(fmt.Sprintf("two busy processes need %d connections, and %s", 2*p.size, allowed),
			fmt.Sprintf("lower %s to %d, or raise the server's limit", p.setting(), max(1, room.ForUser/2)), p.path()...)
	default:
		x.fine(fmt.Sprintf("a process uses up to %d connections, and %s: enough for %d processes", p.size, allowed, room.ForUser/p.size), p.path()...)
	}
}
