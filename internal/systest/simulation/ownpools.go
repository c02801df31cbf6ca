package simulation

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/db/hint"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport/sqllog"
)

// With the feature sql or lost-database on a server, each process has its own pool, which its inbox, its
// relays and the transport sql share. Producers and operators keep the pool of the world: the model must know the result of each of
// their transactions, so their connections never fail.

// ownPoolSize is small, so that handlers sometimes use all connections that they may.
const ownPoolSize = 8

// open gives a process its pool and its transport sql, if the plan needs them. It returns a function that
// closes them.
func (p *process) open() (closeAll func()) {
	w := p.world
	if p.db = w.db; !w.plan.has("sql") && (w.virtual || !w.plan.has("lost-database")) {
		return func() {}
	}
	var db *sql.DB
	var closeDB func() error
	if w.virtual { // only the transport has a handle of its own
		db = sql.OpenDB(borrower{&connector{world: w, process: p, driver: w.plain.Driver()}})
		db.SetMaxOpenConns(1)
		db.SetMaxIdleConns(0)
		closeDB = db.Close
	} else {
		p.network = newNetwork(p)
		w.networks = append(w.networks, p.network)
		db, closeDB = p.openPool()
		p.db = db
		if w.plan.has("hints-off") && w.started%2 == 0 {
			hint.TurnOff(db)
		}
	}
	if w.plan.has("sql") {
		var err error
		p.log, err = sqllog.New(w.ctx, db, w.plan.log.options()...)
		w.must(err)
	}
	return func() {
		if p.log != nil {
			w.ok("close the transport of "+p.name, p.log.Close())
		}
		_ = closeDB() // reports connections that a fault has broken
		p.network.close()
	}
}

func (p *process) openPool() (db *sql.DB, closeDB func() error) {
	w := p.world
	if w.pool != nil {
		return w.openPgxPool(ownPoolSize, func(c *pgxpool.Config) {
			c.ConnConfig.DialFunc = p.network.dial
			w.useSockets(c, p)
			c.ShouldPing = func(_ context.Context, idle pgxpool.ShouldPingParams) bool { // the first hook of an Acquire
				socketOf(idle.Conn.PgConn()).Conn.(*clientEnd).wire.lend()
				return idle.IdleDuration > time.Second // as by default
			}
		})
	}
	db = sql.OpenDB(&connector{world: w, process: p, driver: w.plain.Driver(), dsn: w.dsn})
	db.SetMaxOpenConns(ownPoolSize)
	if db.SetMaxIdleConns(ownPoolSize); w.dialect == dialect.MySQL { // its server allows fewer, and a login is cheap
		db.SetMaxIdleConns(ownPoolSize / 2)
	}
	return db, db.Close
}

// connectOver opens a connection to a server through the network of a process.
func (c *connector) connectOver(ctx context.Context, n *network) (*conn, error) {
	opened := &conn{of: c}
	dial := func(ctx context.Context, protocol, address string) (net.Conn, error) {
		end, err := n.dial(ctx, protocol, address)
		if err == nil && opened.wire == nil { // pgx dials again to cancel a statement
			opened.wire = end.(*clientEnd).wire
		}
		return end, err
	}
	server, err := connectorOf(c.world.dialect, c.dsn, dial)
	if err != nil {
		return nil, err
	}
	inner, err := server.Connect(ctx)
	if err != nil {
		return nil, err
	}
	opened.fullConn = inner.(fullConn)
	return opened, nil
}

func connectorOf(name dialect.Name, dsn string, dial func(context.Context, string, string) (net.Conn, error)) (driver.Connector, error) {
	if name == dialect.MySQL {
		cfg, err := mysql.ParseDSN(dsn)
		if err != nil {
			return nil, err
		}
		cfg.DialFunc, cfg.Logger = dial, &mysql.NopLogger{}
		server, err := mysql.NewConnector(cfg)
		return outbox.WrapMySQL(server), err
	}
	cfg, err := pgx.ParseConfig(dsn)
	if err != nil {
		return nil, err
	}
	cfg.DialFunc = dial
	return stdlib.GetConnector(*cfg), nil
}

// borrower lends the only connection to SQLite to the transport of one process. So a crash also stops the
// statements whose contexts do not name the process.
type borrower struct{ *connector }

func (b borrower) Connect(ctx context.Context) (driver.Conn, error) {
	shared, err := b.world.db.Conn(ctx)
	if err != nil {
		return nil, err
	}
	lent := borrowed{&conn{of: b.connector}, shared}
	if err := shared.Raw(func(raw any) error { lent.fullConn = raw.(*conn).fullConn; return nil }); err != nil {
		return nil, errors.Join(err, shared.Close())
	}
	return lent, nil
}

type borrowed struct {
	*conn

	shared *sql.Conn
}

func (b borrowed) Close() error { return b.shared.Close() }

// openStores sets the inbox and the outbox through which operators and producers work, and returns those of
// the bus. They are the same unless the process has its own pool.
func (p *process) openStores(inboxOpts []inbox.Option, outboxOpts []outbox.Option) (in *inbox.Inbox, box *outbox.Outbox) {
	w := p.world
	open := func(db *sql.DB) (*inbox.Inbox, *outbox.Outbox) {
		in, inboxErr := inbox.New(db, inboxOpts...)
		box, err := outbox.New(db, p.relayTransport(), outboxOpts...)
		if err = errors.Join(inboxErr, err); err != nil {
			w.must(fmt.Errorf("%s: %w", p.name, err))
		}
		return in, box
	}
	if p.inbox, p.outbox = open(w.db); p.db == w.db {
		return p.inbox, p.outbox
	}
	return open(p.db)
}
