package bustest

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"sync"
	"sync/atomic"
	"time"

	"modernc.org/sqlite"

	"github.com/seambus/seambus/event"
)

// openSQLite returns a database in memory. The kit counts its commits.
func (k *Kit) openSQLite(ctx context.Context) (db *sql.DB, remove func() error, err error) {
	name := "file:/" + event.NewID() + "?vfs=memdb&_pragma=busy_timeout(10000)&_txlock=immediate"
	keep, err := sql.Open("sqlite", name) // an open connection keeps the database in memory
	if err != nil {
		return nil, nil, err
	}
	c := &countingConnector{driver: keep.Driver(), name: name}
	db = sql.OpenDB(c)
	db.SetMaxOpenConns(1)
	k.hints.connectors.Store(db, c)
	return db, keep.Close, keep.PingContext(ctx)
}

type countingConnector struct {
	driver  driver.Driver
	name    string
	commits atomic.Int64
}

func (c *countingConnector) Driver() driver.Driver { return c.driver }

func (c *countingConnector) Connect(context.Context) (driver.Conn, error) {
	conn, err := c.driver.Open(c.name)
	if hooks, ok := conn.(sqlite.HookRegisterer); ok {
		hooks.RegisterCommitHook(func() int32 {
			c.commits.Add(1)
			return 0 // allows the commit
		})
	}
	return conn, err
}

// hints implements quiet.Hints.
type hints struct {
	connectors sync.Map     // by *sql.DB
	wakeAt     atomic.Int64 // when the sleep of Advance ends, in seconds since 1970
}

func (h *hints) Commits(db *sql.DB) (n int64, known bool) {
	c, known := h.connectors.Load(db)
	if !known {
		return 0, false
	}
	return c.(*countingConnector).commits.Load(), true
}

func (h *hints) Asleep() time.Duration { return time.Until(time.Unix(h.wakeAt.Load(), 0)) }
