package bustest

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"regexp"
	"sync"
	"sync/atomic"
	"time"

	"github.com/seambus/seambus/event"
)

// openSQLite returns a database in memory. The kit counts its commits.
func (k *Kit) openSQLite(ctx context.Context) (db *sql.DB, remove func() error, err error) {
	name := "file:/" + event.NewID() + "?vfs=memdb&_pragma=busy_timeout(10000)&_txlock=immediate"
	keep, err := sql.Open("sqlite", name) // an open connection keeps the database in memory
	if err != nil {
		return nil, nil, err
	}
	c := &countingConnector{driver: keep.Driver(), name: name, needsArgs: k.cfg.file != nil}
	db = sql.OpenDB(c)
	db.SetMaxOpenConns(1)
	k.hints.connectors.Store(db, c)
	return db, keep.Close, keep.PingContext(ctx)
}

type countingConnector struct {
	driver    driver.Driver
	name      string
	commits   atomic.Int64
	counting  atomic.Bool // false if the driver does not report commits
	needsArgs bool        // see argsConn
}

func (c *countingConnector) Driver() driver.Driver { return c.driver }

func (c *countingConnector) Connect(context.Context) (driver.Conn, error) {
	conn, err := c.driver.Open(c.name)
	if err == nil {
		c.counting.Store(onCommit(conn, func() { c.commits.Add(1) }))
	}
	if full, ok := conn.(sqliteConn); ok && c.needsArgs {
		return &argsConn{full}, err
	}
	return conn, err
}

// sqliteConn has the methods of modernc.org/sqlite that database/sql calls.
type sqliteConn interface {
	driver.Conn
	driver.ConnBeginTx
	driver.ConnPrepareContext
	driver.ExecerContext
	driver.QueryerContext
	driver.Pinger
	driver.SessionResetter
	driver.Validator
}

// argsConn refuses a Record whose transaction has put the arguments into the statement's text. That
// works with the placeholders of SQLite, but not with those of PostgreSQL.
type argsConn struct{ sqliteConn }

var recordStatement = regexp.MustCompile(`^INSERT INTO \w*outbox(_scheduled)? \([^)]*, created_at\)\s+VALUES`)

func (c *argsConn) ExecContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Result, error) {
	if len(args) == 0 && recordStatement.MatchString(query) {
		return nil, errors.New("bustest: the transaction drops the statement's arguments, as bun.Tx does, which fails on PostgreSQL: pass the *sql.Tx inside it")
	}
	return c.sqliteConn.ExecContext(ctx, query, args)
}

// hints implements quiet.Hints.
type hints struct {
	connectors sync.Map     // by *sql.DB
	wakeAt     atomic.Int64 // when the sleep of Advance ends, in seconds since 1970
}

func (h *hints) Commits(db *sql.DB) (n int64, known bool) {
	found, known := h.connectors.Load(db)
	if !known {
		return 0, false
	}
	c := found.(*countingConnector)
	return c.commits.Load(), c.counting.Load()
}

func (h *hints) Asleep() time.Duration { return time.Until(time.Unix(h.wakeAt.Load(), 0)) }
