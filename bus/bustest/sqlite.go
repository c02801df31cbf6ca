package bustest

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"sync"
	"sync/atomic"
	"time"

	"github.com/seambus/seambus/event"
)

// openSQLite returns a database in memory. The kit counts its commits.
func (h *hints) openSQLite(ctx context.Context) (db *sql.DB, remove func() error, err error) {
	name := "file:/" + event.NewID() + "?vfs=memdb&_pragma=busy_timeout(10000)&_txlock=immediate"
	keep, err := sql.Open("sqlite", name) // an open connection keeps the database in memory
	if err != nil {
		return nil, nil, err
	}
	c := &countingConnector{driver: keep.Driver(), name: name}
	db = sql.OpenDB(c)
	db.SetMaxOpenConns(1)
	h.connectors.Store(db, c)
	return db, keep.Close, keep.PingContext(ctx)
}

type countingConnector struct {
	driver   driver.Driver
	name     string
	commits  atomic.Int64
	counting atomic.Bool // false if the driver does not report commits
}

func (c *countingConnector) Driver() driver.Driver { return c.driver }

func (c *countingConnector) Connect(context.Context) (driver.Conn, error) {
	conn, err := c.driver.Open(c.name)
	if err == nil {
		c.counting.Store(onCommit(conn, func() { c.commits.Add(1) }))
	}
	return conn, err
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
