package simulation

import (
	"cmp"
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/systest/model"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// openDatabase creates all tables, and opens the pool that the processes share.
func (w *world) openDatabase(d dialecttest.Database) {
	d.DSN = strings.Replace(d.DSN, "synchronous(NORMAL)", "synchronous(OFF)", 1)
	if w.plan.pauses%2 == 1 { // MySQL's driver then prepares each statement, as it does by default
		d.DSN = strings.Replace(d.DSN, "interpolateParams=true", "interpolateParams=false", 1)
	}
	sets := []string{dialect.SetOutbox, dialect.SetInbox}
	if w.plan.has("schedules") {
		sets = append(sets, dialect.SetRecurring)
	}
	if w.plan.has("watchers") {
		sets = append(sets, dialect.SetWatch)
	}
	if w.plan.has("sql") {
		sets = append(sets, dialect.SetLog)
	}
	plain := d.Migrated(w.tb, sets...)
	serial := map[dialect.Name]string{dialect.SQLite: "integer", dialect.Postgres: "serial", dialect.MySQL: "integer AUTO_INCREMENT"}[d.Name]
	_, err := plain.ExecContext(w.ctx, `CREATE TABLE effects (n `+serial+` PRIMARY KEY, written bigint, grp text, id text)`)
	w.must(err)
	if d.Name != dialect.SQLite {
		_, err = plain.ExecContext(w.ctx, `CREATE TABLE things AS SELECT 0 AS n`)
		w.must(err)
	}
	if w.serializable = d.Name == dialect.Postgres && w.plan.has("serializable"); w.serializable {
		d.DSN += "&default_transaction_isolation=serializable"
		_, err = plain.ExecContext(w.ctx, `CREATE TABLE counters (grp text, n integer)`)
		w.must(err)
	}
	w.plain, w.dsn = plain, d.DSN
	if d.Name == dialect.Postgres && w.plan.has("pgxpool") {
		w.openPool()
		return
	}
	w.db = sql.OpenDB(&connector{world: w, driver: plain.Driver(), dsn: d.DSN})
	w.closeDB = w.db.Close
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

// user is the sender of a statement.
type user struct {
	process *process // nil for producers and operators
	attempt *attempt // nil outside an attempt
	quiet   bool
}

// userOf returns who sends a statement. owner is the process that the pool belongs to, or nil.
func userOf(ctx context.Context, owner *process) *user {
	p, _ := ctx.Value(processKey{}).(*process)
	return &user{process: cmp.Or(owner, p), attempt: attemptIn(ctx), quiet: ctx.Value(quietKey{}) != nil}
}

func (u *user) dead() bool { return u.process != nil && u.process.dead.Load() }

// failed notes a failure in a process as a disturbance. u may be nil.
func (u *user) failed(what string, err error) {
	if u != nil && u.process != nil {
		u.process.world.disturb(model.Disturbance{What: fmt.Sprintf("%s: %s fails: %v", u.process.name, what, err), Connection: true})
	}
}

// answerToCommit has pauses like the text of a statement.
const answerToCommit = "answer to COMMIT"

// pauseFor lets a statement wait. It must not pause in virtual time: database/sql holds a mutex, and a
// goroutine that waits for a mutex stops the clock.
func (w *world) pauseFor(u *user, text string) {
	if !w.virtual && !w.calm.Load() && !u.quiet {
		await.Work(w.pauses.draw(text) + w.renewalPause(text))
	}
}

// pauses are the random waits of statements.
type pauses struct {
	seed uint64

	mu     sync.Mutex
	random *rand.Rand
}

func newPauses(seed uint64) *pauses {
	return &pauses{seed: seed, random: rand.New(rand.NewPCG(seed, 0))}
}

// draw returns how long a statement waits. In each plan a few statements are often slow: a race
// needs one place to wait while several other transactions pass.
func (p *pauses) draw(text string) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	slow := (uint64(crc32.ChecksumIEEE([]byte(text)))+p.seed)%8 == 0
	switch n := p.random.IntN(100); {
	case n < 1, slow && n < 30:
		return time.Duration(p.random.Int64N(int64(120 * time.Millisecond)))
	case n < 15:
		return time.Duration(p.random.Int64N(int64(4 * time.Millisecond)))
	}
	return 0
}

// connector opens connections that pause at random, and refuse the statements of dead processes.
type connector struct {
	world   *world
	process *process // nil if all processes share the pool
	driver  driver.Driver
	dsn     string
}

func (c *connector) Driver() driver.Driver { return c.driver }

func (c *connector) Connect(ctx context.Context) (driver.Conn, error) {
	var opened *conn
	var err error
	await.Until(func() bool { // other tests use the same server
		opened, err = c.connect(ctx)
		return dialect.TroubleOf(err) != dialect.Crowded
	})
	if err != nil {
		return nil, err
	}
	return opened, nil
}

func (c *connector) connect(ctx context.Context) (*conn, error) {
	if c.process != nil {
		return c.connectOver(ctx, c.process.network)
	}
	inner, err := dialecttest.Connect(ctx, c.driver, c.dsn)
	if err != nil {
		return nil, err
	}
	return &conn{fullConn: inner.(fullConn), of: c}, nil
}

// send runs one statement.
func send[T any](ctx context.Context, c *connector, text string, run func() (T, error)) (v T, err error) {
	u := userOf(ctx, c.process)
	if c.world.pauseFor(u, text); u.dead() {
		return v, errDead
	}
	if text != answerToCommit && u.breaks() {
		return v, errBroken
	}
	if v, err = run(); err != nil && !errors.Is(err, driver.ErrSkip) {
		u.failed(fmt.Sprintf("%.50q", text), err)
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

	of   *connector
	wire *wire // nil unless a process owns the pool
}

func (c *conn) ResetSession(ctx context.Context) error {
	c.wire.lend()
	return c.fullConn.ResetSession(ctx)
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
	if c.of.world.virtual && text == "ROLLBACK" { // SQLite also ends the transaction of a dead process
		return c.fullConn.ExecContext(ctx, text, args)
	}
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
	if errors.Is(err, errDead) || errors.Is(err, errBroken) {
		return errors.Join(err, t.Rollback())
	}
	if err == nil { // the answer may be late too
		_, err = send(t.ctx, t.of, answerToCommit, func() (bool, error) { return true, nil })
	}
	return err
}
