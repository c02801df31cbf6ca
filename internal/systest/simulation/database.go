package simulation

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"hash/crc32"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/seambus/seambus/internal/await"
	"github.com/seambus/seambus/internal/dialect"
	"github.com/seambus/seambus/internal/dialect/dialecttest"
)

// openDatabase creates all tables, and opens the pool that the processes share.
func (w *world) openDatabase(d dialecttest.Database) {
	d.DSN = strings.Replace(d.DSN, "synchronous(NORMAL)", "synchronous(OFF)", 1)
	if w.plan.pauses%2 == 1 { // MySQL's driver then prepares each statement, as it does by default
		d.DSN = strings.Replace(d.DSN, "interpolateParams=true", "interpolateParams=false", 1)
	}
	plain := d.Migrated(w.tb, "outbox", "inbox")
	serial := map[dialect.Name]string{dialect.SQLite: "integer", dialect.Postgres: "serial", dialect.MySQL: "integer AUTO_INCREMENT"}[d.Name]
	_, err := plain.ExecContext(w.ctx, `CREATE TABLE effects (n `+serial+` PRIMARY KEY, written bigint, grp text, id text)`)
	w.must(err)
	if w.serializable = d.Name == dialect.Postgres && w.plan.has("serializable"); w.serializable {
		d.DSN += "&default_transaction_isolation=serializable"
		_, err = plain.ExecContext(w.ctx, `CREATE TABLE counters (grp text, n integer)`)
		w.must(err)
	}
	c := &connector{world: w, driver: plain.Driver(), random: rand.New(rand.NewPCG(w.plan.pauses, 0))}
	c.open = func() (driver.Conn, error) { return c.driver.Open(d.DSN) }
	if d.Name == dialect.Postgres && w.plan.pauses%2 == 1 {
		pipelined := d.Pipelined(w.tb)
		c.open = func() (driver.Conn, error) { return pipelined.Connect(context.Background()) }
	}
	w.db = sql.OpenDB(c)
	w.plain = plain
	if w.db.SetMaxIdleConns(16); w.virtual {
		w.db.SetMaxOpenConns(1) // virtual time would stand still while SQLite waits for a lock
	}
}

// conflict reports whether err is a serialization failure that the database's owner has asked for.
func (w *world) conflict(err error) bool {
	e, ok := errors.AsType[*pgconn.PgError](err)
	return ok && w.serializable && e.Code == "40001"
}

// quietKey marks the contexts in which the simulation itself reads. They have no pauses.
type quietKey struct{}

// connector opens connections that pause at random, and refuse the statements of dead processes.
type connector struct {
	world  *world
	driver driver.Driver
	open   func() (driver.Conn, error)

	mu     sync.Mutex
	random *rand.Rand
}

func (c *connector) Driver() driver.Driver { return c.driver }

func (c *connector) Connect(context.Context) (driver.Conn, error) {
	var inner driver.Conn
	var err error
	await.Until(func() bool { // other tests use the same server
		inner, err = c.open()
		return dialect.TroubleOf(err) != dialect.Crowded
	})
	if err != nil {
		return nil, err
	}
	return &conn{inner.(fullConn), c}, nil
}

// pause returns how long a statement waits. In each plan a few statements are often slow: a race
// needs one place to wait while several other transactions pass.
func (c *connector) pause(text string) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	slow := (uint64(crc32.ChecksumIEEE([]byte(text)))+c.world.plan.pauses)%8 == 0
	switch n := c.random.IntN(100); {
	case n < 1, slow && n < 30:
		return time.Duration(c.random.Int64N(int64(120 * time.Millisecond)))
	case n < 15:
		return time.Duration(c.random.Int64N(int64(4 * time.Millisecond)))
	}
	return 0
}

// send runs one statement. It must not pause in virtual time: database/sql holds a mutex, and a
// goroutine that waits for a mutex stops the clock.
func send[T any](ctx context.Context, c *connector, text string, run func() (T, error)) (v T, err error) {
	w := c.world
	if !w.virtual && !w.calm.Load() && ctx.Value(quietKey{}) == nil {
		await.Work(c.pause(text) + w.renewalPause(text))
	}
	p, _ := ctx.Value(processKey{}).(*process)
	if p != nil && p.dead.Load() {
		return v, errDead
	}
	if v, err = run(); err != nil && p != nil && !errors.Is(err, driver.ErrSkip) {
		w.disturbf("%s: %.50q fails: %v", p.name, text, err)
	}
	return v, err
}

// fullConn is what the connections of all three drivers implement.
type fullConn interface {
	driver.Conn
	driver.ConnBeginTx
	driver.ConnPrepareContext
	driver.ExecerContext
	driver.QueryerContext
	driver.SessionResetter
}

type conn struct {
	fullConn

	of *connector
}

func (c *conn) IsValid() bool {
	v, ok := c.fullConn.(driver.Validator)
	return !ok || v.IsValid()
}

func (c *conn) CheckNamedValue(v *driver.NamedValue) error {
	if checker, ok := c.fullConn.(driver.NamedValueChecker); ok {
		return checker.CheckNamedValue(v)
	}
	return driver.ErrSkip
}

func (c *conn) ExecContext(ctx context.Context, text string, args []driver.NamedValue) (driver.Result, error) {
	return send(ctx, c.of, text, func() (driver.Result, error) { return c.fullConn.ExecContext(ctx, text, args) })
}

func (c *conn) QueryContext(ctx context.Context, text string, args []driver.NamedValue) (driver.Rows, error) {
	return send(ctx, c.of, text, func() (driver.Rows, error) { return c.fullConn.QueryContext(ctx, text, args) })
}

func (c *conn) PrepareContext(ctx context.Context, text string) (driver.Stmt, error) {
	inner, err := c.fullConn.PrepareContext(ctx, text)
	if err != nil {
		return nil, err
	}
	return &statement{inner, c.of, text}, nil
}

func (c *conn) BeginTx(ctx context.Context, opts driver.TxOptions) (driver.Tx, error) {
	inner, err := send(ctx, c.of, "BEGIN", func() (driver.Tx, error) { return c.fullConn.BeginTx(ctx, opts) })
	if err != nil {
		return nil, err
	}
	return &transaction{inner, c.of, ctx}, nil
}

type statement struct {
	driver.Stmt

	of   *connector
	text string
}

func (s *statement) ExecContext(ctx context.Context, args []driver.NamedValue) (driver.Result, error) {
	return send(ctx, s.of, s.text, func() (driver.Result, error) { return s.Stmt.(driver.StmtExecContext).ExecContext(ctx, args) })
}

func (s *statement) QueryContext(ctx context.Context, args []driver.NamedValue) (driver.Rows, error) {
	return send(ctx, s.of, s.text, func() (driver.Rows, error) { return s.Stmt.(driver.StmtQueryContext).QueryContext(ctx, args) })
}

type transaction struct {
	driver.Tx

	of  *connector
	ctx context.Context
}

func (t *transaction) Commit() error {
	_, err := send(t.ctx, t.of, "COMMIT", func() (bool, error) { return true, t.Tx.Commit() })
	if errors.Is(err, errDead) {
		return errors.Join(err, t.Rollback())
	}
	if err == nil { // the answer may be late too
		_, err = send(t.ctx, t.of, "answer to COMMIT", func() (bool, error) { return true, nil })
	}
	return err
}
